import WarrenBasics
import WarrenManagementModel
package import WarrenRecording

/// What has happened in a period, with one row for each problem, incident and notable change. It is made from the events
/// alone, so it cannot disagree with the timeline.
package struct Digest: Sendable {
    package struct Row: Sendable, Encodable {
        package enum Kind: String, Sendable, Encodable { case problem, incident, change }

        package let kind: Kind
        package internal(set) var level: LoggedEvent.Level
        /// Seconds since 1970.
        package internal(set) var start: Double
        var end: Spell.End
        /// A time at which the console shows it.
        package let moment: Double
        package internal(set) var headline, place, figure: String
        /// Whether the incident above it has left it behind.
        package internal(set) var isEffect = false
        var lost = 0
        /// How many problems it stands for.
        var count = 1

        private enum CodingKeys: CodingKey { case kind, level, start, headline, place, figure }
    }

    /// Outages that begin within this time of each other are one incident.
    private static let incidentSpread = 90.0
    /// An effect may begin or end this much later than its cause.
    private static let effectDelay = 120.0
    /// An effect may seem to begin this much earlier than its cause.
    private static let effectLead = 20.0
    /// Changes of one kind are one row while less than this time passes between them.
    private static let changeSpread = 60.0
    /// From this many on, the like effects of an incident are one row.
    private static let minBulk = 4

    /// In the order in which they began.
    package private(set) var rows: [Row] = []
    /// The names of the queues that were unavailable.
    private(set) var failedQueues: [(name: String, time: ClosedRange<Double>)] = []
    /// The seconds that were not watched, and the text about the events that were left out.
    let unwatchedTime: Double
    let omission: String?
    /// When the period begins; nil without any event.
    let start: Double?

    /// - Parameters:
    ///   - open: An event for each problem that is open at the end of `period`.
    ///   - watchedSince: The first time at which the broker was observed, which may be long before the first event.
    init(
        _ events: [LoggedEvent], open: [LoggedEvent], in period: ClosedRange<Double> = -.infinity ... .infinity,
        watchedSince: Double? = nil
    ) {
        let events = events.filter { $0.time <= period.upperBound }.sorted { $0.time < $1.time }.map(\.withTopic)
        let recent = events.filter { $0.topic?.until ?? $0.time >= period.lowerBound }
        start = [events.first?.time, watchedSince].compactMap { $0 }.min().map { max($0, period.lowerBound) }
        omission = recent.last { $0.topic?.scope == .omission }?.text
        unwatchedTime = recent.compactMap(\.topic).filter { $0.scope == .gap }.reduce(0) {
            $0 + min($1.until ?? $1.since, period.upperBound) - max($1.since, period.lowerBound)
        }

        let spells = Spell.all(in: events, open: open).filter { $0.lastTime >= period.lowerBound }
        let outages = spells.filter { $0.topic.scope != .problem }
        failedQueues = outages.filter { $0.topic.scope == .queueOutage }.map {
            ($0.event.subject, $0.start...max($0.start, $0.lastTime))
        }
        let incidents = Self.chains(outages, apart: Self.incidentSpread, time: \.start).map(Row.init(incident:))
        var problems = Self.problems(in: spells)
        var blocks = Self.changes(in: recent).map { [$0] }
        for incident in incidents {
            let aftermath =
                incident.start - Self.effectLead...max(incident.start, incident.lastTime) + Self.effectDelay
            func isEffect(_ spells: [Spell]) -> Bool {
                spells[0].topic.isAftermath == true && aftermath.contains(spells[0].start)
            }
            blocks.append([incident] + Self.effects(problems.filter(isEffect)))
            problems.removeAll(where: isEffect)
        }
        blocks += problems.map { [Row(problem: $0)] }
        rows = blocks.sorted { $0[0].start < $1[0].start }.flatMap { $0 }
    }

    /// The spells of each problem. One that only accompanied its cause is left out, unless it lost messages.
    private static func problems(in spells: [Spell]) -> [[Spell]] {
        let byKey = Dictionary(grouping: spells, by: \.topic.key)
        // The diagnosis does not find the cause of an effect each time that it comes back.
        let alike = spells.filter { $0.topic.scope == .problem }.grouped { [$0.topic.key, $0.topic.headline] }
        let ownSpells = alike.flatMap { effects in
            let keys = Set(effects.compactMap(\.cause)).subtracting([effects[0].topic.key])
            let times = keys.flatMap { byKey[$0] ?? [] }.map { $0.start...max($0.start, $0.lastTime + effectDelay) }
            return effects.filter { effect in
                let end = effect.lastTime
                return effect.lost > 0 || !times.contains { $0.contains(end) }
            }
        }
        return ownSpells.sorted { $0.start < $1.start }.grouped(by: \.topic.key)
    }

    private static func effects(_ problems: [[Spell]]) -> [Row] {
        problems.grouped { $0[0].topic.headline }.flatMap { alike -> [Row] in
            var rows = alike.count < minBulk ? alike.map(Row.init(problem:)) : [Row(bulk: alike)]
            for index in rows.indices { rows[index].isEffect = true }
            return rows
        }
    }

    /// What the user did in Warren is not listed again as a change that Warren has noticed.
    private static func changes(in events: [LoggedEvent]) -> [Row] {
        let changes = events.filter { $0.topic?.scope == .change }
        let actionTimes = Dictionary(grouping: changes.filter { $0.kind == .action }, by: \.subject).mapValues {
            $0.map(\.time)
        }
        func followsAction(_ change: LoggedEvent) -> Bool {
            change.kind == .change
                && actionTimes[change.subject, default: []].contains { abs(change.time - $0) <= effectDelay }
        }
        let bulks = changes.grouped(by: \.topic?.key).flatMap { chains($0, apart: changeSpread, time: \.time) }
        return bulks.filter { bulk in !bulk.allSatisfy { $0.topic?.count != nil || followsAction($0) } }.map(
            Row.init(changes:))
    }

    /// Splits items, which are in the order of their times, wherever more than `gap` lies between two.
    private static func chains<Item>(_ items: [Item], apart gap: Double, time: (Item) -> Double) -> [[Item]] {
        var chains: [[Item]] = []
        for item in items {
            if let last = chains.last?.last, time(item) - time(last) <= gap {
                chains[chains.count - 1].append(item)
            } else {
                chains.append([item])
            }
        }
        return chains
    }
}

extension Array {
    /// The elements that have the same key, in the order in which each key first occurs.
    fileprivate func grouped<Key: Hashable>(by key: (Element) -> Key) -> [[Element]] {
        let groups = Dictionary(grouping: self, by: key)
        return map(key).uniqued().compactMap { groups[$0] }
    }
}
