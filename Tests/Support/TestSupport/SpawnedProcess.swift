internal import Foundation
internal import Synchronization

/// A process with exactly three open descriptors, and no blocked or ignored signal.
///
/// Not Foundation's `Process` (Swift 6.3). That waits for the end of a socket which the child inherits, and closes only
/// the descriptors that it has listed before the start. So a broker that starts at the same moment as a short command can
/// inherit that command's socket, and the wait for the command lasts as long as the broker runs.
final class SpawnedProcess: Sendable {
    private let id: pid_t
    /// Set when the process is reaped. From then on its id may be that of another process.
    private let status = Mutex<Int32?>(nil)

    /// Starts a command found by `PATH`, with variables beside those of this process.
    init(
        _ command: [String], environment: [String: String], input: FileHandle, output: FileHandle, errors: FileHandle
    ) throws {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        for (number, handle) in [input, output, errors].enumerated() {
            posix_spawn_file_actions_adddup2(&actions, handle.fileDescriptor, Int32(number))
        }
        try Self.closeOthers(&actions)

        // Swift's threads block signals, and a command would inherit that. Then tmux never sees SIGTERM.
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        sigemptyset(&signals)
        posix_spawnattr_setsigmask(&attributes, &signals)
        sigfillset(&signals)
        posix_spawnattr_setsigdefault(&attributes, &signals)
        posix_spawnattr_setflags(
            &attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP))

        let arguments = (["env"] + command).map { strdup($0) }
        let variables = ProcessInfo.processInfo.environment.merging(environment) { $1 }.map { strdup("\($0)=\($1)") }
        defer { for text in arguments + variables { free(text) } }
        var id: pid_t = 0
        let failure = withExtendedLifetime((input, output, errors)) {
            posix_spawn(&id, "/usr/bin/env", &actions, &attributes, arguments + [nil], variables + [nil])
        }
        guard failure == 0 else { throw POSIXError(POSIXErrorCode(rawValue: failure) ?? .EINVAL) }
        self.id = id
    }

    /// The function is in glibc since 2.34, but not in Swift's module of it.
    private static func closeOthers(_ actions: inout posix_spawn_file_actions_t) throws {
        typealias CloseFrom = @convention(c) (UnsafeMutablePointer<posix_spawn_file_actions_t>, Int32) -> Int32
        guard let found = dlsym(nil, "posix_spawn_file_actions_addclosefrom_np"),
            unsafeBitCast(found, to: CloseFrom.self)(&actions, 3) == 0
        else { throw POSIXError(.ENOSYS) }
    }

    var isRunning: Bool { reap() == nil }

    /// Sends SIGKILL, unless the process has ended.
    func kill() {
        status.withLock { if $0 == nil { Foundation.kill(id, SIGKILL) } }
    }

    /// Waits for the end. Returns the exit code, or the negated signal that ended the process.
    @discardableResult
    func wait() -> Int32 {
        while true {
            if let status = reap() { return status }
            var info = siginfo_t()
            waitid(P_PID, id_t(id), &info, WEXITED | WNOWAIT)
        }
    }

    private func reap() -> Int32? {
        status.withLock { status in
            var word: Int32 = 0
            if status == nil, waitpid(id, &word, WNOHANG) == id {
                let signal = word & 0x7F
                status = signal == 0 ? word >> 8 & 0xFF : -signal
            }
            return status
        }
    }
}
