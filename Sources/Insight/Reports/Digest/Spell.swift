import WarrenRecording

/// A time for which one problem, or the outage of one node or queue, has lasted without a break.
struct Spell {
    enum End: Equatable {
        case at(Double)
        case ongoing
        /// Nothing was heard of it after this time.
        case unseen(after: Double)

        var lastTime: Double {
            switch self {
            case .at(let time), .unseen(let time): time
            case .ongoing: .infinity
            }
        }
    }

    /// Two runs that watch together date the same loss at most this far apart.
    private static let maxLossSpread = 120.0

    /// The event that describes it best, and its topic.
    private(set) var event: LoggedEvent
    private(set) var topic: LoggedEvent.Topic
    private(set) var level: LoggedEvent.Level
    private(set) var start: Double
    private(set) var end: End
    private(set) var lost: Int
    /// The key of what explains it.
    private(set) var cause: String?
    /// When it was first reported, and so is sure to be on the screen.
    let reportedAt: Double
    /// Whether no event and no gap has ended it yet.
    private var isOpen: Bool

    /// The last time at which it is known to have lasted.
    var lastTime: Double { end.lastTime }

    /// The spells of all problems and outages, in the order in which they began.
    ///
    /// - Parameters:
    ///   - events: The oldest first.
    ///   - open: An event for each problem that was open in the last known state. Some of `events` may be newer.
    static func all(in events: [LoggedEvent], open: [LoggedEvent]) -> [Spell] {
        var spells: [String: [Spell]] = [:]
        let stateTime = open.first?.time ?? .infinity
        let earlier = events.prefix { $0.time <= stateTime }
        for (index, event) in (earlier + open + events.dropFirst(earlier.count)).enumerated() {
            guard let topic = event.topic, topic.scope != .change, topic.scope != .omission else { continue }
            guard topic.scope != .gap else {
                spells = spells.mapValues { $0.map { $0.unwatched(from: topic.since) } }
                continue
            }
            let new = Spell(event, topic, isOngoing: index >= earlier.count)
            if let last = spells[topic.key]?.last, last.isContinued(by: new) {
                spells[topic.key]?.removeLast()
                spells[topic.key]?.append(last.continued(by: new))
            } else if !new.isMereEnd {
                spells[topic.key, default: []].append(new)
            }
        }
        return spells.values.joined().sorted { ($0.start, $0.topic.key) < ($1.start, $1.topic.key) }
    }

    private init(_ event: LoggedEvent, _ topic: LoggedEvent.Topic, isOngoing: Bool) {
        self.event = event
        self.topic = topic
        level = event.level == .critical ? .critical : .warning
        start = topic.since
        end = topic.until.map(End.at) ?? (isOngoing ? .ongoing : .unseen(after: event.time))
        lost = topic.lost ?? 0
        cause = topic.cause
        reportedAt = event.level == .good ? topic.since : event.time
        isOpen = topic.until == nil
    }

    /// Whether it only says that something is well, as when a queue has a new leader.
    private var isMereEnd: Bool { !isOpen && topic.headline.isEmpty }

    private func unwatched(from time: Double) -> Spell {
        var spell = self
        if isOpen { spell.end = .unseen(after: time) }
        spell.isOpen = false
        return spell
    }

    private func isContinued(by later: Spell) -> Bool {
        let spread = lost > 0 && later.lost > 0 ? Self.maxLossSpread : 0
        return isOpen || later.start <= lastTime + spread
    }

    private func continued(by later: Spell) -> Spell {
        var spell = self
        spell.start = min(start, later.start)
        spell.end = later.end
        spell.isOpen = later.isOpen
        spell.lost = max(lost, later.lost)
        spell.cause = later.cause ?? cause
        if later.level == .critical { spell.level = .critical }
        // The first word about a node is the failure, and later ones are steps of its recovery.
        let isBetter = topic.scope == .problem && later.lost >= lost && !later.topic.headline.isEmpty
        let isMilder = later.topic.headline == topic.headline && later.topic.weight ?? 0 < topic.weight ?? 0
        if isBetter, !isMilder {
            spell.event = later.event
            spell.topic = later.topic
        }
        return spell
    }
}

extension LoggedEvent {
    /// Events from before version 0.7 have no topic, and are paired by their subjects.
    var withTopic: LoggedEvent {
        var event = self
        event.topic = topic ?? guessedTopic
        return event
    }

    private var guessedTopic: Topic? {
        // Consumers come and go, and the broker is the subject of a count of changes that were left out.
        if kind == .change, level == .warning, !text.hasPrefix("consumers "), subject != "broker" {
            return Topic(.change, key: "removal", headline: "Something was removed", since: time, until: time)
        }
        let isOfProblem = (kind == .problem || kind == .alarm) && level != .plain
        let isOfNode = kind == .node && (level == .critical || level == .good)
        guard isOfProblem || isOfNode else { return nil }
        let isEnd = level == .good
        var topic =
            isOfNode
            ? Topic(.nodeOutage, key: Topic.key(ofNode: subject), since: time)
            : Topic(.problem, key: subject, since: time)
        topic.until = isEnd ? time : nil
        if !isEnd { topic.headline = isOfNode ? "Node was unavailable" : "A problem" }
        topic.figure = text
        return topic
    }
}
