import Dispatch
import Synchronization
import WarrenPOSIX

/// Turns signals into events that can be awaited, so that the program can stop cleanly. The default signals are SIGTERM
/// and SIGINT.
final class StopSignals: @unchecked Sendable {
    private let sources: [any DispatchSourceSignal]
    private let stream: AsyncStream<Int32>
    private let continuation: AsyncStream<Int32>.Continuation
    private let exitsOnSignal = Mutex(false)

    /// How long a command may take to requeue its messages or to delete its queues after a signal.
    static let cleanupTime = Duration.seconds(15)

    /// Whether the program was started with SIGHUP ignored. It is read before the first handler is installed.
    private static let isUnderNohup =
        unsafeBitCast(signal(SIGHUP, SIG_IGN), to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)

    /// Installs the handlers. From then on, these signals no longer end the process by themselves.
    init(_ numbers: [Int32] = [SIGTERM, SIGINT]) {
        let (stream, continuation) = AsyncStream.makeStream(of: Int32.self)
        self.stream = stream
        self.continuation = continuation
        sources = numbers.map { DispatchSource.makeSignalSource(signal: $0, queue: .global()) }
        for (number, source) in zip(numbers, sources) {
            source.setEventHandler { [weak self] in self?.received(number) }
            source.takeOver(number)
        }
    }

    /// Called for each signal. Passes it to ``wait()``, or ends the process if a broker is still starting.
    private func received(_ number: Int32) {
        if exitsOnSignal.withLock({ $0 }) { exit(0) }
        continuation.yield(number)
    }

    /// Runs `start`, which starts a broker. A signal during the start ends the process immediately, because a start may
    /// be slow or hang, and the journal survives an exit at any moment. For an ephemeral broker, the signal is kept for
    /// ``wait()`` instead, because that broker has no journal to read and has to remove its directory.
    func whileStarting<Value>(isEphemeral: Bool, _ start: () async throws -> Value) async rethrows -> Value {
        exitsOnSignal.withLock { $0 = !isEphemeral }
        defer { exitsOnSignal.withLock { $0 = false } }
        return try await start()
    }

    /// Runs work that cleans up when it is cancelled. The first signal cancels it. A further ctrl-c, or a cleanup that
    /// makes no progress for `patience`, ends the program immediately and prints `risk`, which says what may be left
    /// behind.
    ///
    /// - Throws: ``Interrupted`` once the work has ended after a signal, and otherwise the error of the work.
    static func run<Value: Sendable>(
        cleaningUpWithin patience: Duration, else risk: String,
        lastProgress: @escaping @Sendable () -> ContinuousClock.Instant? = { nil },
        _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        // SIGHUP arrives when the terminal is closed.
        let signals = StopSignals([SIGTERM, SIGINT] + (isUnderNohup ? [] : [SIGHUP]))
        let work = Task(operation: work)
        let signalWatcher = Task {
            guard let number = await signals.wait() else { return nil as Int32? }
            work.cancel()
            signals.limitCleanup(to: patience, afterSignal: number, risk: risk, lastProgress: lastProgress)
            return number
        }
        let result = await work.result
        signals.cancel()
        if let number = await signalWatcher.value { throw Interrupted(signal: number) }
        return try result.get()
    }

    /// Ends the program, and prints `risk`, after a further ctrl-c or once the cleanup has taken too long.
    private func limitCleanup(
        to patience: Duration, afterSignal number: Int32, risk: String,
        lastProgress: @escaping @Sendable () -> ContinuousClock.Instant?
    ) {
        @Sendable func giveUp() {
            Main.standardError("warren: the cleanup was cut short: \(risk)")
            // By the convention of shells, this status means that the signal has ended the program.
            exit(128 + number)
        }
        Task {
            // React only to a further SIGINT (ctrl-c). A repeated SIGTERM must not cut the cleanup short, because
            // programs such as timeout(1) send it twice.
            while let nextSignal = await wait() { if nextSignal == SIGINT { giveUp() } }
        }
        Task {
            // A quick cleanup ends without a message. `patience` counts from the message.
            try await Task.sleep(for: .seconds(1))
            Main.standardError("warren: cleaning up; if you press ctrl-c again, \(risk)")
            try await Task.sleep(for: patience)
            while let progress = lastProgress(), .now < progress + patience {
                try await Task.sleep(until: progress + patience)
            }
            giveUp()
        }
    }

    /// Waits for a signal and returns its number, or nil after ``cancel()``.
    @discardableResult
    func wait() async -> Int32? {
        for await number in stream { return number }
        return nil
    }

    /// Makes ``wait()`` return nil instead of waiting for further signals.
    func cancel() { continuation.finish() }

    deinit {
        for source in sources { source.cancel() }
    }
}
