import Foundation
import WarrenChanges
import WarrenConsoleApp
import WarrenDrills
import WarrenManagementModel
import WarrenPOSIX
import WarrenPanelKit
import WarrenRecording
import WarrenTerminal

/// Runs the interactive console on a broker until the user quits. Without a terminal, it prints a snapshot instead.
struct ConsoleSession {
    /// The broker that the console shows first.
    let broker: ConsoleBroker
    let display: DisplayOptions

    /// The screen size at which a snapshot is drawn, unless `--size` gives another.
    static let snapshotSize = Size(columns: 120, rows: 40)

    func run() async throws {
        guard Screen.isAvailable else {
            if display.recording.file != nil {
                throw Failure("--record requires a terminal; without one, use 'warren watch --record'", .usage)
            }
            print(try await snapshot(at: Self.snapshotSize, panel: .queues).text)
            return
        }
        if display.recording.file == StandardStream.name {
            throw Failure(
                "--record cannot use standard output, which is the screen; use 'warren watch --record -'", .usage)
        }
        let environment = ProcessInfo.processInfo.environment
        let log = ActionLog.standard(environment: environment)
        var contexts = KnownContexts(display)
        let firstBroker = contexts.add(first: broker)
        let recordingWriter = try display.recording.file.map { try RecordingWriter.create($0) }
        try await Self.onScreen { [contexts] in
            var options = ConsoleOptions(actionLog: log)
            options.otherBrokers = { other throws(EndpointError) in try await other.definitions() }
            options.drills = ScratchCluster()
            options.recording = recordingWriter
            options.onUnseenWarning = Main.warn
            return try ConsoleRunner(broker: firstBroker, options: options, open: contexts.open).run()
        }
    }

    /// Runs a console. Throws `Interrupted` if a signal ends it.
    static func onScreen(_ console: @escaping @Sendable () throws -> ConsoleRunner.End) async throws {
        switch try await onItsOwnThread(console) {
        case .quit:
            break
        case .signal(let number):
            // `Main` exits with 128 + signal number, the convention of shells.
            throw Interrupted(signal: number)
        }
    }

    /// Runs work before the screen opens, such as starting the embedded broker or reading a password.
    ///
    /// `Main` has blocked the signals that the screen handles. They are unblocked while the work runs, so that ctrl-c
    /// can end the process if the work hangs. Pass true as `isEphemeral` to keep them blocked, because an ephemeral
    /// cluster has to remove its temporary directory before the process ends.
    static func beforeScreen<Value>(isEphemeral: Bool, _ work: () async throws -> Value) async throws -> Value {
        guard Screen.isAvailable, !isEphemeral else { return try await work() }
        let workEnded = DispatchSemaphore(value: 0)
        // Signal masks are per thread, so one extra thread with unblocked signals is enough to receive them.
        async let signalsBlockedAgain: Void = withCheckedContinuation { continuation in
            Thread.detachNewThread {
                Screen.unblockSignals()
                workEnded.wait()
                Screen.blockSignals()
                continuation.resume()
            }
        }
        let outcome = await Result(work)
        workEnded.signal()
        await signalsBlockedAgain
        return try outcome.get()
    }

    /// Reads the broker once and draws one panel. If `diagnoses` is false, the header counts no problems. An unknown
    /// `--vhost` is a usage error.
    func snapshot(at size: Size, panel: PanelID, diagnoses: Bool = true) async throws -> Snapshot {
        do {
            return try await Snapshot.capture(
                from: broker.endpoints, settings: broker.settings, size: size, panel: panel, diagnoses: diagnoses)
        } catch {
            guard case .notFound = error, broker.settings.queues.vhost != nil else { throw error.failure }
            throw Failure("--vhost: \(error.message)", .usage)
        }
    }

    /// Runs the console on its own thread, because the screen blocks it: the threads of Swift's tasks must not be
    /// blocked.
    static func onItsOwnThread<Value: Sendable>(
        isLastScreen: Bool = true, _ work: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            let thread = Thread {
                continuation.resume(with: Result { try work() })
                guard isLastScreen else { return }
                // Keep this thread alive with signals unblocked, so that a signal can end the process if the shutdown
                // hangs.
                Screen.unblockSignals()
                while true { pause() }
            }
            let mebibyte = 1 << 20
            thread.stackSize = 8 * mebibyte
            thread.start()
        }
    }
}

/// The program ended because of a signal, after a complete shutdown.
struct Interrupted: Error {
    let signal: Int32
}
