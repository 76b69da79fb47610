import Foundation
import Synchronization
import WarrenBasics
package import WarrenConfig
package import WarrenDiagnosis
import WarrenManagementModel

/// Follows the logs of a broker's nodes, and reports the clients that keep being refused.
///
/// ```swift
/// await BrokerLog([.file("/var/log/rabbitmq/rabbit@mq-1.log")]).follow { refusals in print(refusals.clients) }
/// ```
package final class BrokerLog: Sendable {
    package enum Source: Sendable {
        /// A command that keeps printing the log. It is started again when it ends.
        case command(UserCommand)
        /// A file, which is followed through its rotation.
        case file(String)
        /// Reads the last lines of the log; nil if the broker does not offer them. An error is a reason to show.
        case recent(@Sendable () async throws -> [UInt8]?)
    }

    /// How much of a file's end is read at the start. It holds the last minutes unless the log is flooded.
    private static let backlogBytes = 16 << 20
    private static let pollInterval = Duration.seconds(5)
    private static let reportInterval = Duration.seconds(1)
    private static let firstReportInterval = Duration.milliseconds(100)
    /// The pause before a restart doubles while the command keeps ending, so that an SSH server does not ban the user.
    private static let pauses: ClosedRange<Duration> = .seconds(1)...(.seconds(30))

    private let sources: [Source]
    private let tally = Mutex(RefusalTally())
    private let streams: Mutex<[LogStream]>

    package init(_ sources: [Source]) {
        self.sources = sources
        streams = Mutex(sources.indices.map(LogStream.init))
    }

    private static var now: Double { Date.now.timeIntervalSince1970 }

    /// Reads until the task is cancelled, and reports each change. Call this only once.
    package func follow(report: @Sendable (Refusals) -> Void) async {
        await withDiscardingTaskGroup { group in
            for (index, source) in sources.enumerated() { group.addTask { await self.read(source, index) } }
            var reported: Refusals?
            while !Task.isCancelled, streams.withLock({ !$0.allSatisfy(\.isClosed) }) {
                let refusals = review()
                let hasLog =
                    sources.contains(where: \.isExpected) || streams.withLock { $0.contains(where: \.hasBegun) }
                if hasLog, exchange(&reported, with: refusals) != refusals { report(refusals) }
                try? await Task.sleep(for: refusals.isStarting ? Self.firstReportInterval : Self.reportInterval)
            }
            if reported != nil, !Task.isCancelled { report(Refusals()) }
        }
    }

    private func review() -> Refusals {
        let now = Self.now
        let streams = streams.withLock { streams in
            for index in streams.indices { streams[index].settle(at: now) }
            return streams.map { (isStarting: $0.isStarting, failure: $0.failure) }
        }
        var refusals = tally.withLock { $0.review(at: now) }
        let failures = zip(sources, streams).compactMap { $0.failure ?? $1.failure }
        refusals.failure = failures.first?.visible ?? refusals.failure
        refusals.isStarting = zip(sources, streams).contains { $0.isExpected && $1.isStarting }
        return refusals
    }

    private func read(_ source: Source, _ index: Int) async {
        switch source {
        case .command(let command): await keepRunning(command, index)
        case .file(let path):
            let words = ["tail", "-c", "\(Self.backlogBytes)", "-F", "--", path]
            await keepRunning(UserCommand(words: words, limit: .zero), index)
        case .recent(let read): await poll(read, index)
        }
    }

    private func keepRunning(_ command: UserCommand, _ index: Int) async {
        var pause = Self.pauses.lowerBound
        while !Task.isCancelled {
            let startedAt = ContinuousClock.now
            streams.withLock { $0[index].restart(at: Self.now) }
            let process = BackgroundProcess(command) { self.receive($0, index) }
            let howItEnded = await process.waitOrKill()
            streams.withLock { $0[index].end("the command that reads the log \(howItEnded)") }
            if .now - startedAt > Self.pauses.upperBound { pause = Self.pauses.lowerBound }
            try? await Task.sleep(for: pause)
            pause = min(pause * 2, Self.pauses.upperBound)
        }
    }

    private func poll(_ read: () async throws -> [UInt8]?, _ index: Int) async {
        while !Task.isCancelled {
            do {
                guard let lines = try await read() else { return streams.withLock { $0[index].isClosed = true } }
                streams.withLock { $0[index].restart(at: Self.now, isWhole: true) }
                receive(lines[...], index)
            } catch {
                // Until the broker has answered once, it is not known to offer a log.
                let reason = "the broker's log cannot be read: \((error as? EndpointError)?.message ?? "\(error)")"
                streams.withLock { if $0[index].hasBegun { $0[index].end(reason) } }
            }
            try? await Task.sleep(for: Self.pollInterval)
        }
    }

    private func receive(_ piece: Bytes, _ index: Int) {
        let now = Self.now
        let (refusals, run) = streams.withLock { ($0[index].read(piece, at: now), $0[index].run) }
        tally.withLock { for refusal in refusals { $0.add(refusal, in: run, at: now) } }
    }
}

extension BrokerLog.Source {
    /// Whether the user has named it, so that a verdict waits for it.
    fileprivate var isExpected: Bool { if case .recent = self { false } else { true } }

    /// `tail` waits for a missing file instead of ending.
    fileprivate var failure: String? {
        guard case .file(let path) = self, !FileManager.default.isReadableFile(atPath: path) else { return nil }
        return "\(path) cannot be read"
    }
}
