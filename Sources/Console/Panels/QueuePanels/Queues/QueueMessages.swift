import Foundation
import WarrenBasics
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal
import WarrenTopology

/// The pane of a queue's detail that counts its messages by state, and shows a quorum queue's redelivery rules.
struct QueueMessages {
    private(set) var lines: [ObjectDetail.Line] = []

    /// Builds the lines of the pane. A small screen shows only four of them, so the figures that are not already in the
    /// queue's summary come first.
    init(_ queue: QueueInfo, _ endpoint: EndpointCapabilities?) {
        // LavinMQ accepts the type "quorum", and otherwise ignores it.
        if queue.type == .quorum, endpoint?.has(.quorumQueues) != false {
            add("delivery limit", Self.deliveryLimitText(queue, endpoint))
            if let retry = queue.delayedRetry { add("delayed retry", Self.delayedRetryText(retry)) }
        }
        if let delayedCount = queue.messagesDelayed, delayedCount > 0 {
            add(queue.delayAdjective, count: delayedCount, Self.dueText(queue))
        }
        if let deadLetterCount = queue.messagesDeadLettered, deadLetterCount > 0 {
            let note = "not yet confirmed via \(queue.deadLetterTarget)"
            add("dead letters", count: deadLetterCount, note, queue.hasDeadLetterBacklog ? .warning : .text)
        }
        add("ready", count: queue.messagesReady, "")
        if let returnedCount = queue.messagesReturned, returnedCount > 0 {
            add("  returned", count: returnedCount, "delivered before; they go first")
        }
        for (priority, count) in queue.priorities { add("  priority \(priority)", count: count, "") }
        add("unacked", count: queue.messagesUnacknowledged, "")
        if let timestamp = queue.headMessageTimestamp {
            add("head timestamp", "\(Self.dateText(timestamp) ?? "\(timestamp)"), set by its publisher")
        }
    }

    /// Adds a line with a right-aligned count and a note. The line is dimmed if the count is 0 or unknown.
    private mutating func add(_ label: String, count: Int?, _ note: String, _ role: ThemeRole = .text) {
        let figure = TextWidth.padLeft(count.map(\.grouped) ?? Figures.notProvided, 7)
        let text = note.isEmpty ? figure : "\(figure)  \(note)"
        let isZeroOrUnknown = (count ?? 0) == 0
        add(label, text, isZeroOrUnknown ? .dim : role)
    }

    private mutating func add(_ label: String, _ text: String, _ role: ThemeRole = .text) {
        lines.append(.row(TextWidth.padRight(label, 16) + text, role, nil))
    }

    private static func deliveryLimitText(_ queue: QueueInfo, _ endpoint: EndpointCapabilities?) -> String {
        guard let limit = QueueRules(queue, on: endpoint?.traits ?? .unknown).deliveryLimit else {
            return "none: a message may return forever"
        }
        let fate = queue.deadLetterExchange == nil ? "dropped" : "dead-lettered"
        return "\(limit.grouped) retries, then the message is \(fate)"
    }

    /// Turns a delayed-retry setting such as "all (min: 1000ms, max: 30000ms)" into plain words. Text in any other
    /// format is returned unchanged. The broker delays a message by the minimum times its delivery count, up to the
    /// maximum.
    private static func delayedRetryText(_ retry: String) -> String {
        if retry == "disabled" { return "off" }
        guard let match = retry.wholeMatch(of: /(\w+) \(min: (\d+)ms, max: (\d+)ms\)/),
            let (minDelay, maxDelay) = both(Int(match.2), Int(match.3))
        else { return retry }
        let delays = minDelay == maxDelay ? [minDelay] : [minDelay, maxDelay]
        let times = delays.map { Figures.age(.milliseconds($0)) }
        let triggers = [
            "all": "every return", "failed": "a failed delivery", "returned": "a return that is not a failure",
        ]
        let mode = String(match.1)
        return "\(times.joined(separator: " to ")) after \(triggers[mode] ?? mode)"
    }

    /// Says when the next delayed message is due; empty if the broker does not report that.
    private static func dueText(_ queue: QueueInfo) -> String {
        queue.nextDelayedAt.flatMap { dateText($0 / 1_000) }.map { "next due \($0)" } ?? ""
    }

    /// Formats seconds since 1970; nil after the year 9999, as when a publisher gives milliseconds.
    private static func dateText(_ seconds: Int) -> String? {
        let year10000 = 253_402_300_800
        guard (0..<year10000).contains(seconds) else { return nil }
        let isoText = Date(timeIntervalSince1970: Double(seconds)).formatted(.iso8601.dateTimeSeparator(.space))
        let textWithoutZoneLetter = isoText.dropLast()
        return "\(textWithoutZoneLetter) UTC"
    }
}

extension QueueInfo {
    /// The counts of delayed messages and dead letters for the line above the charts. Counts of 0 are omitted.
    var heldBackFigures: [(String, String)] {
        let counts = [
            (label: delayAdjective, count: self.messagesDelayed),
            (label: "dead letters", count: self.messagesDeadLettered),
        ]
        return counts.filter { ($0.count ?? 0) > 0 }.map { ($0.label, Figures.count($0.count)) }
    }

    /// How many dead letters RabbitMQ forwards at a time (`dead_letter_worker_consumer_prefetch`).
    private static let deadLetterPrefetch = 32

    /// Whether dead letters are stuck in the queue: there are more than RabbitMQ forwards at a time, or the queue's
    /// length does not change. A healthy queue may have a few in transit, but its length then keeps changing.
    var hasDeadLetterBacklog: Bool {
        guard let count = self.messagesDeadLettered, count > 0 else { return false }
        let isLengthConstant = (self.messagesDetails?.rate ?? 0) == 0
        return count > Self.deadLetterPrefetch || isLengthConstant
    }

    var deadLetterExchange: String? { QueueRules(self, on: .unknown).deadLetterExchange }

    /// Where the dead letters go, as text for the user.
    var deadLetterTarget: String {
        guard let exchange = deadLetterExchange else { return "its dead-letter exchange" }
        guard exchange.isEmpty else { return "exchange \(exchange)" }
        // The default exchange routes to the queue that the routing key names.
        return QueueRules(self, on: .unknown).deadLetterKey.map { "queue \($0)" } ?? "the default exchange"
    }

    /// How many of the queue's members are down; nil if it is not replicated, or the broker does not say.
    var membersDown: Int? {
        guard let members = self.members, let online = self.online else { return nil }
        return Set(members).subtracting(online).count
    }

    /// The ready messages by priority, the highest first.
    fileprivate var priorities: [(priority: Int, count: Int)] {
        let counts: [(priority: Int, count: Int)] = (self.messagesByPriority ?? [:]).compactMap {
            both(Int($0.key), $0.value)
        }
        return counts.sorted { $0.priority > $1.priority }
    }
}
