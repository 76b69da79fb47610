import Dispatch
package import Logging
import Synchronization
package import WarrenEngine

/// The log of the brokers' events, one line each. The first of several equal events is written at once, the others are
/// counted and reported later.
///
/// Any client can cause most of these events, so at most a hundred different events are written in ten seconds. Lines
/// are written on a separate queue, so a slow reader of the log cannot block a broker.
package final class EventLog: Sendable {
    /// How long repeats of an event are only counted, before their number is written.
    private static let summaryInterval = DispatchTimeInterval.seconds(10)
    /// The maximum number of different events that are written in one `summaryInterval`. Further events are only
    /// counted.
    private static let maxLines = 100

    private struct NodeEvent: Hashable {
        let event: BrokerEvent
        let node: String
    }

    private struct Counts {
        /// How often each event was repeated since it was written.
        var repeats: [NodeEvent: Int] = [:]
        /// How many events were not written because `maxLines` had been reached.
        var unwrittenEvents = 0
    }

    /// The refused clients, of which the log above has only a summary.
    package let refusals = RefusalLog()
    private let logger: Logger
    private let queue = DispatchQueue(label: "warren.log")
    private let counts = Mutex(Counts())

    package init(_ logger: Logger) { self.logger = logger }

    /// Logs an event of a node, or only counts it if it is a repeat or if too many events have been written. The counts
    /// are written at the end of the summary interval.
    package func record(_ event: BrokerEvent, of node: String) {
        guard logger.logLevel <= event.level.loggerLevel else { return }
        let nodeEvent = NodeEvent(event: event, node: node)
        let (startsInterval, mustWrite) = count(nodeEvent)
        if mustWrite { queue.async { self.write(nodeEvent) } }
        if startsInterval { queue.asyncAfter(deadline: .now() + Self.summaryInterval) { self.writeCounts() } }
    }

    /// Counts an event. Returns whether it is the first of a summary interval, and whether it must be written now.
    private func count(_ nodeEvent: NodeEvent) -> (startsInterval: Bool, mustWrite: Bool) {
        counts.withLock { counts in
            let startsInterval = counts.repeats.isEmpty && counts.unwrittenEvents == 0
            if let count = counts.repeats[nodeEvent] {
                counts.repeats[nodeEvent] = count + 1
                return (startsInterval, false)
            }
            guard counts.repeats.count < Self.maxLines else {
                counts.unwrittenEvents += 1
                return (startsInterval, false)
            }
            // This is its first occurrence in the interval, so it has no repeats yet.
            counts.repeats[nodeEvent] = 0
            return (startsInterval, true)
        }
    }

    /// Writes a line regardless of the limit on events. Use this only for lines that no client can cause.
    package func writeAlways(_ level: Logger.Level, _ text: String) {
        queue.async { self.logger.log(level: level, "\(text)") }
    }

    /// Writes how many repeats and left-out events have been counted so far, and waits until all lines are written.
    package func finish() { queue.sync { writeCounts() } }

    private func write(_ nodeEvent: NodeEvent, suffix: String = "") {
        logger.log(level: nodeEvent.event.level.loggerLevel, "\(nodeEvent.node): \(nodeEvent.event.text)\(suffix)")
    }

    /// Ends the summary interval: writes how often each event was repeated, the most frequent first, and how many
    /// events were left out. Then counting starts afresh.
    private func writeCounts() {
        let counts = counts.withLock { counts in
            defer { counts = Counts() }
            return counts
        }
        for (nodeEvent, repeats) in counts.repeats.sorted(by: { $0.value > $1.value }) where repeats > 0 {
            write(nodeEvent, suffix: repeats == 1 ? " (once more)" : " (\(repeats) more times)")
        }
        if counts.unwrittenEvents > 0 {
            logger.warning("\(counts.unwrittenEvents) other events are not written: there are too many")
        }
    }
}

extension BrokerEvent.Level {
    fileprivate var loggerLevel: Logger.Level {
        switch self {
        case .info: .info
        case .warning: .warning
        case .error: .error
        }
    }
}
