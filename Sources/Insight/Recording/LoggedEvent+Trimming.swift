import WarrenBasics
import WarrenManagementModel

extension LoggedEvent {
    /// When there are too many events, those of the lowest rank go first.
    fileprivate var rank: Int {
        switch kind {
        case .change: level == .plain ? 0 : 1
        case .action, .leader: 2
        case .node, .console, .alarm, .problem: 3
        }
    }

    /// The event that stands for those that were left out, the newest of which happened at `time`.
    package init(omitting count: Int, until time: Double, hasProblems: Bool) {
        let text =
            "older events are left out for their number (\(count.grouped)\(hasProblems ? ", with problems among them" : ", but no problem"))"
        let topic = Topic(
            .omission, key: hasProblems ? "problems" : "changes", headline: text, since: time, until: time, count: count
        )
        self.init(time: time, kind: .console, level: .warning, subject: "console", text: text, topic: topic)
    }
}

extension Array {
    /// Leaves out events until at most `limit` remain: ordinary changes first, problems last, and of each the oldest.
    ///
    /// - Returns: The event that says so, in place of any earlier one; nil if none had to go.
    package mutating func trim(to limit: Int, event: (Element) -> LoggedEvent) -> LoggedEvent? {
        guard count > limit else { return nil }
        let events = map(event)
        let earlier = events.indices.filter { events[$0].topic?.scope == .omission }
        let others = events.indices.filter { events[$0].topic?.scope != .omission }
        let dropped = others.sorted { (events[$0].rank, events[$0].time) < (events[$1].rank, events[$1].time) }
            .prefix(Swift.max(0, others.count - limit))
        let gone = Set(dropped + earlier)
        self = indices.filter { !gone.contains($0) }.map { self[$0] }
        let hasProblems =
            dropped.contains { events[$0].kind == .problem } || earlier.contains { events[$0].topic?.key == "problems" }
        return LoggedEvent(
            omitting: earlier.reduce(dropped.count) { $0 &+ (events[$1].topic?.count ?? 0) },
            until: gone.map { events[$0].time }.max() ?? 0, hasProblems: hasProblems)
    }
}
