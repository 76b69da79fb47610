import Dispatch
import Synchronization
import WarrenPOSIX

/// Signals, by default SIGTERM and SIGINT, as something to wait for, so that a stop is clean.
final class StopSignals: @unchecked Sendable {
    private let sources: [any DispatchSourceSignal]
    private let stream: AsyncStream<Int32>
    private let send: AsyncStream<Int32>.Continuation
    private let isStarting = Mutex(false)

    /// From here on the signals no longer end the process by themselves.
    init(_ numbers: [Int32] = [SIGTERM, SIGINT]) {
        (stream, send) = AsyncStream.makeStream(of: Int32.self)
        sources = numbers.map { DispatchSource.makeSignalSource(signal: $0, queue: .global()) }
        for (number, source) in zip(numbers, sources) {
            signal(number, SIG_IGN)
            source.setEventHandler { [weak self] in self?.came(number) }
            source.resume()
        }
    }

    private func came(_ number: Int32) {
        if isStarting.withLock({ $0 }) { exit(0) }
        send.yield(number)
    }

    /// Starts a broker. A signal meanwhile ends the process at once: a start may take long or wait for ever, and a journal
    /// survives the end of the process at any moment. An ephemeral broker has no journal to read and a directory to remove:
    /// there the signal waits.
    func whileStarting<Value>(isEphemeral: Bool, _ start: () async throws -> Value) async rethrows -> Value {
        isStarting.withLock { $0 = !isEphemeral }
        defer { isStarting.withLock { $0 = false } }
        return try await start()
    }

    /// Runs work that cleans up when it is cancelled. The first signal cancels it, and `Interrupted` is thrown after its
    /// end. Another ctrl-c ends the program at once. So does a cleanup that takes too long; `risk` says what is left then.
    static func run<Value: Sendable>(
        cleaningUpWithin patience: Duration, else risk: String, _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        // SIGHUP is a closed terminal.
        let signals = StopSignals([SIGTERM, SIGINT, SIGHUP])
        let work = Task(operation: work)
        let watch = Task {
            guard let number = await signals.wait() else { return nil as Int32? }
            work.cancel()
            @Sendable func giveUp() {
                Main.standardError("warren: the cleanup was cut short: \(risk)")
                exit(128 + number)
            }
            Task {
                // Programs such as timeout(1) send their signal twice.
                while let next = await signals.wait() { if next == SIGINT { giveUp() } }
            }
            Task {
                try await Task.sleep(for: .seconds(1))
                Main.standardError("warren: cleaning up; if you press ctrl-c again, \(risk)")
                try await Task.sleep(for: patience)
                giveUp()
            }
            return number
        }
        let result = await work.result
        signals.cancel()
        if let number = await watch.value { throw Interrupted(signal: number) }
        return try result.get()
    }

    /// Waits for a signal and returns its number, or nil after ``cancel()``.
    @discardableResult
    func wait() async -> Int32? {
        for await number in stream { return number }
        return nil
    }

    /// Ends the waiting.
    func cancel() { send.finish() }

    deinit {
        for source in sources { source.cancel() }
    }
}
