import Foundation
import Subprocess
import Synchronization
import WarrenFiles
import WarrenProxy

#if canImport(System)
    import System
#else
    import SystemPackage
#endif

/// The command that forwards a local port to a context's broker, such as `ssh -N -L …`. It runs until this process
/// ends, and is started again when it dies. It has no terminal; only the last line of its output is ever shown.
package final class Tunnel: Sendable {
    /// Why a tunnel could not be opened. The description contains no control characters, so it is safe to print.
    package struct Failure: Error, Hashable, CustomStringConvertible {
        package let description: String
    }

    /// What happens to a tunnel that was open.
    package enum Event: Hashable, Sendable {
        /// It is down for this reason, and will be started again.
        case down(String)
        case openAgain
    }

    /// How long the command may take to open its port.
    private static let startLimit: Duration = .seconds(30)
    /// The shortest and the longest pause before a restart. The pause doubles while restarts fail, so that an SSH
    /// server does not ban the user for repeated failed logins.
    private static let pauses: ClosedRange<Duration> = .seconds(1)...(.seconds(60))
    /// The time between two checks whether the port is open.
    private static let portCheckInterval: Duration = .milliseconds(50)
    /// The tunnels that are open or being opened, by the names of their contexts.
    private static let tunnels = Mutex<[String: Task<Result<Tunnel, Failure>, Never>]>([:])

    private let command: UserCommand

    /// The tunnel's local ports. All of them must be free before the command starts. The tunnel counts as open once the
    /// command listens on one of the `management` ports.
    private let ports: (management: [LocalPort], all: [LocalPort])
    private let listener = Mutex<(@Sendable (Event) -> Void)?>(nil)
    /// The most recent process of the tunnel command that succeeded in opening the port. It may have ended since.
    private let currentProcess = Mutex<TunnelProcess?>(nil)

    private init(_ context: Context) {
        command = TunnelProcess.command(for: context)
        ports = context.tunnelPorts
    }

    /// Starts the tunnel of a context unless it is already running, and waits for its port to open. Returns nil if the
    /// context has no tunnel.
    ///
    /// - Throws: If a port is taken, or the command ends or opens no port in time. The next call tries again.
    package static func open(_ context: Context) async throws(Failure) -> Tunnel? {
        guard !context.tunnelCommand.isEmpty else { return nil }
        let openingTask = tunnels.withLock { tunnels in
            let task = tunnels[context.name] ?? Task { await Tunnel(context).begin() }
            tunnels[context.name] = task
            return task
        }
        let result = await openingTask.value
        if case .failure = result {
            // Forget the failed attempt, unless another caller has already started a new one.
            tunnels.withLock { if $0[context.name] == openingTask { $0[context.name] = nil } }
        }
        return try result.get()
    }

    /// Why nothing may be sent to the tunnel's ports now; nil while its command runs. Once the command has ended, any
    /// program may listen there, including a tunnel to another broker.
    @Sendable package func obstacle() -> String? {
        let isRunning = currentProcess.withLock { process in
            guard let process else { return false }
            return !process.hasEnded
        }
        return isRunning ? nil : "its tunnel is down"
    }

    /// Sets the closure that is called when the tunnel goes down or opens again. It replaces any earlier one.
    package func report(to receiver: @escaping @Sendable (Event) -> Void) { listener.withLock { $0 = receiver } }

    private func notify(_ event: Event) { listener.withLock { $0 }?(event) }

    /// Starts the command for the first time. Once its port is open, a background task restarts it whenever it ends.
    private func begin() async -> Result<Tunnel, Failure> {
        do throws(Failure) {
            let process = try await start()
            Task { await keepOpen(process) }
            return .success(self)
        } catch {
            return .failure(error)
        }
    }

    /// Restarts the command each time it ends, with a growing pause, and reports each change to the listener.
    private func keepOpen(_ firstProcess: TunnelProcess) async {
        // This is nil after a restart has failed, because there is then no process to wait for.
        var process = Optional(firstProcess)
        var pause = Self.pauses.lowerBound
        while true {
            if let runningProcess = process.take() {
                let openedAt = ContinuousClock.now
                let howItEnded = await runningProcess.end.value
                notify(.down("the tunnel command \(howItEnded)"))
                // If the tunnel stayed open for a long time, start again with the shortest pause.
                if .now - openedAt > Self.pauses.upperBound { pause = Self.pauses.lowerBound }
            }
            guard (try? await Task.sleep(for: pause)) != nil else { return }
            pause = min(pause * 2, Self.pauses.upperBound)
            do throws(Failure) {
                process = try await start()
                notify(.openAgain)
            } catch {
                notify(.down(error.description))
            }
        }
    }

    /// Starts the command and waits until one of the management ports is open.
    /// - Throws: If a port is already in use, or the command ends or opens no port within ``startLimit``.
    private func start() async throws(Failure) -> TunnelProcess {
        // If another program already listens on a port, it would receive the password, and the console would show its
        // data under this context's name.
        if let busyPort = ports.all.first(where: \.isOpen) {
            throw Failure(
                description: "the tunnel's port \(busyPort) is in use; stop the program that listens there, or choose "
                    + "another port in the context's address and tunnel_command")
        }
        let process = TunnelProcess(command)
        let deadline = ContinuousClock.now + Self.startLimit
        let portNames = ports.management.map(\.description).joined(separator: " or ")
        while !process.hasEnded {
            if ports.management.contains(where: \.isOpen) {
                currentProcess.withLock { $0 = process }
                return process
            }
            // Give up at the deadline, or if the task is cancelled during the pause.
            guard .now < deadline, (try? await Task.sleep(for: Self.portCheckInterval)) != nil else {
                process.kill()
                throw Failure(
                    description:
                        "the tunnel command has not opened \(portNames) in \(Self.startLimit.components.seconds) s, "
                        + "so it \(await process.end.value); check that it forwards this port")
            }
        }
        throw Failure(
            description: "the tunnel command \(await process.end.value); it must open \(portNames), keep running, and "
                + "not prompt for input")
    }
}

/// One run of a tunnel command, in its own POSIX session and process group.
private final class TunnelProcess: Sendable {
    /// A shell script that runs the tunnel command together with a watchdog. The watchdog waits until a pipe from
    /// Warren closes, and then kills the process group. The tunnel therefore ends even if Warren crashes or is killed.
    private static let script = """
        exec 3<&0 </dev/null
        (trap '' TERM; read line <&3; kill -TERM 0; sleep 2; kill -KILL 0) >/dev/null 2>&1 &
        exec "$@" 3<&-
        """
    /// How much of the end of the output is kept.
    private static let maxOutputBytes = 4096
    /// How much of the output's last line is shown.
    private static let maxLineCharacters = 200
    /// How long to wait for the last line after the command has ended.
    private static let outputTimeout: Duration = .seconds(2)
    /// How long the commands may take to end when this process exits.
    private static let exitTimeout: Duration = .seconds(1)

    /// The process group IDs of the running tunnel commands.
    private static let groups = Mutex<Set<Int32>>([])
    /// On first use, registers an exit handler that ends the tunnel commands and waits for them. Without it, they would
    /// outlive this process for a moment, and the next run of `warren` in a script would find the port in use.
    private static let registerExitHandlerOnce: Void = { atexit { TunnelProcess.endAll() } }()

    private let state = State()
    /// Completes when the command and its children are gone, with a text such as "ended with status 255 (…)".
    let end: Task<String, Never>

    private final class State: Sendable {
        let group = Mutex<Int32?>(nil)
        let hasEnded = Atomic(false)
    }

    /// The context's tunnel command, wrapped in the watchdog ``script``. Passwords and tokens are removed from its
    /// environment.
    static func command(for context: Context) -> UserCommand {
        let words = UserCommand.program(for: context.tunnelCommand)
        let scriptName = "warren-tunnel"
        // The time limit is unused, because only the command's `configuration` is launched.
        var command = UserCommand(words: ["/bin/sh", "-c", script, scriptName] + words, limit: .zero)
        for name in context.secretVariables { command.variables.updateValue(nil, forKey: name) }
        return command
    }

    /// Starts the command in the background.
    init(_ command: UserCommand) {
        Self.registerExitHandlerOnce
        end = Task { [state] in
            defer { state.hasEnded.store(true, ordering: .relaxed) }
            do { return try await Self.run(command, state) } catch { return "cannot be run: \(error)".withoutControls }
        }
    }

    var hasEnded: Bool { state.hasEnded.load(ordering: .relaxed) }

    /// Kills the command's process group. A negative process ID addresses a whole group.
    func kill() { state.group.withLock { if let group = $0 { Foundation.kill(-group, SIGKILL) } } }

    /// Runs the command until it ends, kills its remaining children, and returns a text that describes how it ended.
    private static func run(_ command: UserCommand, _ state: State) async throws -> String {
        // The watchdog reads from this pipe, and kills the command when the write end closes.
        let lifeline = try pipe()
        defer { try? lifeline.writeEnd.close() }
        let output = try pipe()
        let (lastLineStream, lastLineContinuation) = AsyncStream.makeStream(of: String.self)
        Thread.detachNewThread { lastLineContinuation.yield(readLastLine(of: output.readEnd)) }

        let result = try await Subprocess.run(
            command.configuration, input: .fileDescriptor(lifeline.readEnd, closeAfterSpawningProcess: true),
            output: .fileDescriptor(output.writeEnd, closeAfterSpawningProcess: true), error: .combinedWithOutput
        ) { execution in
            state.group.withLock { $0 = execution.processIdentifier.value }
            groups.withLock { _ = $0.insert(execution.processIdentifier.value) }
        }
        state.hasEnded.store(true, ordering: .relaxed)
        killChildren(state)
        // Limit the wait for the last line, because a child that has left the process group may keep the pipe open.
        Task {
            try await Task.sleep(for: outputTimeout)
            lastLineContinuation.finish()
        }
        let outputLine = await lastLineStream.first { _ in true }
        return describe(result.terminationStatus, lastLine: outputLine)
    }

    private static func describe(_ status: TerminationStatus, lastLine outputLine: String?) -> String {
        let detail = outputLine.flatMap { $0.isEmpty ? nil : " (\($0))" } ?? ""
        switch status {
        case .exited(let code): return "ended with status \(code)\(detail)"
        case .signaled(let number): return "was ended by signal \(number)\(detail)"
        }
    }

    private static func killChildren(_ state: State) {
        // Kill the whole process group, because a child of the command may still hold the port.
        if let group = state.group.withLock({ $0.take() }) {
            Foundation.kill(-group, SIGKILL)
            groups.withLock { _ = $0.remove(group) }
        }
    }

    /// Creates a pipe whose ends are closed on `exec`, so that other child processes cannot keep it open.
    private static func pipe() throws -> (readEnd: FileDescriptor, writeEnd: FileDescriptor) {
        let ends = try FileDescriptor.pipe()
        for end in [ends.readEnd, ends.writeEnd] { _ = fcntl(end.rawValue, F_SETFD, FD_CLOEXEC) }
        return ends
    }

    /// Returns the last line of the output. It keeps draining the pipe, so that the command never blocks on writing.
    private static func readLastLine(of pipe: FileDescriptor) -> String {
        defer { try? pipe.close() }
        var outputTail = [UInt8]()
        var buffer = [UInt8](repeating: 0, count: maxOutputBytes)
        while let count = try? buffer.withUnsafeMutableBytes({ try pipe.read(into: $0) }), count > 0 {
            outputTail = (outputTail + buffer[..<count]).suffix(maxOutputBytes)
        }
        let line = String(decoding: outputTail, as: UTF8.self).split(whereSeparator: \.isNewline).last ?? ""
        return String(line.prefix(maxLineCharacters)).withoutControls.trimmingCharacters(in: .whitespaces)
    }

    /// Asks the commands to end, and kills those that still run after ``exitTimeout``.
    private static func endAll() {
        let runningGroups = groups.withLock { $0 }
        for group in runningGroups { Foundation.kill(-group, SIGTERM) }
        let deadline = ContinuousClock.now + exitTimeout
        let pollMicroseconds: UInt32 = 5000
        while !groups.withLock({ $0.isEmpty }), .now < deadline { usleep(pollMicroseconds) }
        for group in groups.withLock({ $0 }) { Foundation.kill(-group, SIGKILL) }
    }
}
