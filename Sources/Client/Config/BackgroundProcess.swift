import Foundation
import Subprocess
import Synchronization
import WarrenFiles

#if canImport(System)
    import System
#else
    import SystemPackage
#endif

/// One run of a command that keeps running, such as a tunnel, in its own POSIX session and process group.
package final class BackgroundProcess: Sendable {
    /// A shell script that runs the command together with a watchdog. The watchdog waits until a pipe from
    /// Warren closes, and then kills the process group. The command therefore ends even if Warren crashes or is killed.
    private static let script = """
        exec 3<&0 </dev/null
        (trap '' TERM; read line <&3; kill -TERM 0; sleep 2; kill -KILL 0) >/dev/null 2>&1 &
        exec "$@" 3<&-
        """
    /// What a pipe holds on Linux.
    private static let pieceBytes = 64 * 1024
    /// How much of the end of the output is kept.
    private static let maxOutputBytes = 4096
    /// How much of the output's last line is shown.
    private static let maxLineCharacters = 200
    /// How long to wait for the last line after the command has ended.
    private static let outputTimeout: Duration = .seconds(2)
    /// How long the commands may take to end when this process exits.
    private static let exitTimeout: Duration = .seconds(1)

    /// The process group IDs of the running commands.
    private static let groups = Mutex<Set<Int32>>([])
    /// On first use, registers an exit handler that ends the commands and waits for them. Without it, they would
    /// outlive this process for a moment, and the next run of `warren` in a script would find the port in use.
    private static let registerExitHandlerOnce: Void = { atexit { BackgroundProcess.endAll() } }()

    private let state = State()
    /// Completes when the command and its children are gone, with a text such as "ended with status 255 (…)".
    let end: Task<String, Never>

    private final class State: Sendable {
        let group = Mutex<Int32?>(nil)
        let hasEnded = Atomic(false)
    }

    /// Starts the command in the background, without its time limit. `receive` gets its output and its errors in pieces,
    /// on a thread of their own.
    package init(_ command: UserCommand, receive: @escaping @Sendable (ArraySlice<UInt8>) -> Void = { _ in }) {
        let scriptName = "warren"
        var watched = UserCommand(words: ["/bin/sh", "-c", Self.script, scriptName] + command.words, limit: .zero)
        watched.variables = command.variables
        Self.registerExitHandlerOnce
        end = Task { [state, watched] in
            defer { state.hasEnded.store(true, ordering: .relaxed) }
            do { return try await Self.run(watched, state, receive) } catch {
                return "cannot be run: \(error)".withoutControls
            }
        }
    }

    var hasEnded: Bool { state.hasEnded.load(ordering: .relaxed) }

    /// Waits for the ``end``, and kills the command if the task is cancelled.
    package func waitOrKill() async -> String {
        await withTaskCancellationHandler {
            await end.value
        } onCancel: {
            end.cancel()
            kill()
        }
    }

    /// Kills the command's process group. A negative process ID addresses a whole group.
    func kill() { state.group.withLock { if let group = $0 { Foundation.kill(-group, SIGKILL) } } }

    /// Runs the command until it ends, kills its remaining children, and returns a text that describes how it ended.
    private static func run(
        _ command: UserCommand, _ state: State, _ receive: @escaping @Sendable (ArraySlice<UInt8>) -> Void
    ) async throws -> String {
        // The watchdog reads from this pipe, and kills the command when the write end closes.
        let lifeline = try pipe()
        defer { try? lifeline.writeEnd.close() }
        let output = try pipe()
        let (lastLineStream, lastLineContinuation) = AsyncStream.makeStream(of: String.self)
        Thread.detachNewThread { lastLineContinuation.yield(readLastLine(of: output.readEnd, receive)) }

        defer { killChildren(state) }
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
    private static func readLastLine(of pipe: FileDescriptor, _ receive: (ArraySlice<UInt8>) -> Void) -> String {
        defer { try? pipe.close() }
        var outputTail = [UInt8]()
        var buffer = [UInt8](repeating: 0, count: pieceBytes)
        while let count = try? buffer.withUnsafeMutableBytes({ try pipe.read(into: $0) }), count > 0 {
            receive(buffer[..<count])
            outputTail += buffer[max(0, count - maxOutputBytes)..<count]
            outputTail.removeFirst(max(0, outputTail.count - maxOutputBytes))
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
