import Foundation
import Glibc
import Synchronization

/// Runs a command that the user has named, within a time limit.
package struct Subprocess: Sendable {
    /// Why a command has failed. Never contains its output.
    package struct Failure: Error, Hashable {
        package let reason: String
    }

    /// The program, which is found by `PATH`, and its arguments.
    var words: [String]
    var environment = ProcessInfo.processInfo.environment
    var limit: Duration
    /// Whether it may ask the user at the terminal. Otherwise it has no terminal, and its error output is dropped.
    var hasTerminal = false
    /// Its standard input if it has no terminal. What exceeds the buffer of a pipe is left out.
    var input = ""
    /// Whether its standard output is returned; otherwise that is dropped.
    var isOutputKept = true
    /// Whether its error output goes to this program's, although it has no terminal.
    var showsErrors = false

    /// Runs a command that does something, and waits for its end. It has no terminal, so ctrl-c does not cut it short.
    package static func run(_ words: [String], environment: [String: String], limit: Duration) async throws(Failure) {
        let command = Subprocess(
            words: words, environment: environment, limit: limit, isOutputKept: false, showsErrors: true)
        _ = try await onNewThread { () throws(Failure) in try command.run() }
    }

    /// The running commands without a terminal. Each leads a process group. The lock is also held while a pipe is made or
    /// a command is started: otherwise a command could inherit the pipe that carries the password of another.
    private static let detached = Mutex<Set<pid_t>>([])

    /// Kills the commands without a terminal, with their children: after this process, nothing enforces their limit.
    static func killDetached() {
        detached.withLock { for leader in $0 { kill(-leader, SIGKILL) } }
    }

    /// Runs it and returns its output, at most ``YAMLFile/largestSize`` bytes. Blocks the calling thread.
    func run() throws(Failure) -> Data {
        // Signals are blocked here, those of the screen in every thread. While a command has the terminal, they must end
        // the program and the command, which may hang.
        var (none, blocked) = (sigset_t(), sigset_t())
        sigemptyset(&none)
        if hasTerminal { pthread_sigmask(SIG_SETMASK, &none, &blocked) }
        defer { if hasTerminal { pthread_sigmask(SIG_SETMASK, &blocked, nil) } }

        let deadline = ContinuousClock.now + limit
        let source = try filledPipe()
        defer { close(source) }
        let output = try Self.newPipe()
        let started = Self.detached.withLock { running in
            let started = Result { () throws(Failure) in try start(reading: source, writing: output.write) }
            if !hasTerminal, case .success(let command) = started { running.insert(command) }
            return started
        }
        close(output.write)
        let data = Self.read(output.read, until: deadline)
        // A command that never stops writing ends when the pipe is closed.
        close(output.read)
        try wait(for: started.get(), until: deadline)
        return data
    }

    private static func newPipe() throws(Failure) -> (read: Int32, write: Int32) {
        var ends: [Int32] = [0, 0]
        let failure: Int32 = detached.withLock { _ in
            guard pipe(&ends) == 0 else { return errno }
            for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
            return 0
        }
        guard failure == 0 else { throw Failure(reason: "cannot be run: \(String(cString: strerror(failure)))") }
        return (ends[0], ends[1])
    }

    /// A pipe that holds the input already, so that a command that does not read it blocks nothing.
    private func filledPipe() throws(Failure) -> Int32 {
        let ends = try Self.newPipe()
        _ = fcntl(ends.write, F_SETFL, O_NONBLOCK)
        _ = write(ends.write, input, input.utf8.count)
        close(ends.write)
        return ends.read
    }

    /// The limit holds for reading too: a process that the command has started may keep the pipe open.
    private static func read(_ descriptor: Int32, until deadline: ContinuousClock.Instant) -> Data {
        var output = Data()
        var buffer = [UInt8](repeating: 0, count: 4096)
        var source = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        while output.count < YAMLFile.largestSize {
            let left = ContinuousClock.now.duration(to: deadline) / .milliseconds(1)
            guard poll(&source, 1, Int32(min(max(0, left), 1e9))) > 0 else { break }
            let count = Glibc.read(descriptor, &buffer, buffer.count)
            guard count > 0 else { break }
            output.append(contentsOf: buffer[..<count])
        }
        return output
    }

    private func wait(for command: pid_t, until deadline: ContinuousClock.Instant) throws(Failure) {
        var status: Int32 = 0
        var isLate = false
        while waitpid(command, &status, WNOHANG) == 0 {
            isLate = ContinuousClock.now >= deadline
            if isLate { kill(hasTerminal ? command : -command, SIGKILL) }
            usleep(5_000)
        }
        Self.detached.withLock { _ = $0.remove(command) }
        if isLate { throw Failure(reason: "it did not end within \(Figures.age(limit))") }
        // The lowest seven bits are the signal that ended the command, the next eight its exit status (wait(2)). Shells
        // add 128 to a signal.
        let code = status & 0x7F == 0 ? status >> 8 & 0xFF : 128 + status & 0x7F
        guard code == 0 else { throw Failure(reason: "ended with status \(code)") }
    }

    /// The open files that a command would inherit besides its three streams, such as the screen's copy of the terminal.
    private static func inheritedFiles() -> [Int32] {
        let open = (try? FileManager.default.contentsOfDirectory(atPath: "/dev/fd")) ?? []
        return open.compactMap { Int32($0) }.filter { $0 > STDERR_FILENO && fcntl($0, F_GETFD) & FD_CLOEXEC == 0 }
    }

    /// `POSIX_SPAWN_SETSID`, which the C library declares only with `_GNU_SOURCE`.
    private static let newSession: Int32 = 0x80

    /// With the terminal, a command stays in the process group of this program: another group may not read from the
    /// terminal. Without, it gets a session of its own, where `/dev/tty` cannot be opened.
    private func start(reading input: Int32, writing output: Int32) throws(Failure) -> pid_t {
        var (actions, attributes) = (posix_spawn_file_actions_t(), posix_spawnattr_t())
        posix_spawn_file_actions_init(&actions)
        posix_spawnattr_init(&attributes)
        defer {
            posix_spawn_file_actions_destroy(&actions)
            posix_spawnattr_destroy(&attributes)
        }
        func drop(_ stream: Int32) { posix_spawn_file_actions_addopen(&actions, stream, "/dev/null", O_WRONLY, 0) }
        if isOutputKept {
            posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO)
        } else {
            drop(STDOUT_FILENO)
        }
        var environment = environment
        if !hasTerminal {
            posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO)
            if !showsErrors { drop(STDERR_FILENO) }
            for file in Self.inheritedFiles() { posix_spawn_file_actions_addclose(&actions, file) }
            // GnuPG's agent would open the terminal by this name, and ask for a passphrase over the screen.
            environment["GPG_TTY"] = nil
            var (none, all) = (sigset_t(), sigset_t())
            sigemptyset(&none)
            sigfillset(&all)
            posix_spawnattr_setsigmask(&attributes, &none)
            posix_spawnattr_setsigdefault(&attributes, &all)
            posix_spawnattr_setflags(
                &attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | Self.newSession))
        }

        func copies(_ texts: [String]) -> [UnsafeMutablePointer<CChar>?] { texts.map { strdup($0) } + [nil] }
        let (arguments, variables) = (copies(words), copies(environment.map { "\($0.key)=\($0.value)" }))
        defer { for text in arguments + variables { free(text) } }
        var command: pid_t = 0
        let failure = posix_spawnp(&command, words.first ?? "", &actions, &attributes, arguments, variables)
        guard failure == 0 else { throw Failure(reason: "cannot be run: \(String(cString: strerror(failure)))") }
        return command
    }
}

/// Does work that blocks on a thread of its own: the threads of Swift's tasks must not be blocked.
func onNewThread<Value: Sendable, Failure: Error>(
    _ work: @escaping @Sendable () throws(Failure) -> Value
) async throws(Failure) -> Value {
    let result: Result<Value, Failure> = await withCheckedContinuation { continuation in
        Thread.detachNewThread { continuation.resume(returning: Result(catching: work)) }
    }
    return try result.get()
}
