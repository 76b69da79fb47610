import Foundation
import WarrenBasics
package import WarrenManagementModel
import WarrenRecording

extension Digest {
    /// Such as "Since 22:00: 3 problems, 2 have ended. 376 messages were lost. Watched throughout."
    package func sentence(on clock: LocalClock, now: Double) -> String {
        let problems = rows.filter { $0.kind != .change }
        let total = problems.reduce(0) { $0 + $1.count }
        let ended = problems.filter(\.hasEnded).reduce(0) { $0 + $1.count }
        let unseen = problems.filter { !$0.hasEnded && $0.end != .ongoing }.reduce(0) { $0 + $1.count }
        let state = Self.state(total: total, ended: ended, unseen: unseen)
        let lost = problems.reduce(0) { $0 &+ $1.lost }
        let outages = problems.count { $0.kind == .incident }
        let sentences = [
            (start.map { "Since \(clock.minute($0, seenFrom: now)): \(state)" } ?? state.capitalizedFirst) + ".",
            outages > 0 ? "There \(outages == 1 ? "was" : "were") \(outages.counting("outage"))." : nil,
            lost > 0 ? "About \(lost.counting("message")) \(lost == 1 ? "was" : "were") lost." : nil,
            unwatchedTime >= 1 ? "Not watched for \(unwatchedTime.wholeAge)." : "Watched throughout.",
            omission.map { $0.capitalizedFirst + "." },
        ]
        return sentences.compactMap { $0 }.joined(separator: " ")
    }

    /// `unseen` counts the problems whose end was not watched.
    private static func state(total: Int, ended: Int, unseen: Int) -> String {
        let ongoing = total - ended - unseen
        if total == 0 { return "no problem was seen" }
        if total == 1, unseen == 1 { return "1 problem, whose end was not seen" }
        if total == 1 { return ended == 1 ? "1 problem, which has ended" : "1 problem, which goes on" }
        let clauses = [
            total.counting("problem"), ended > 0 ? "\(ended.grouped) \(ended == 1 ? "has" : "have") ended" : nil,
            ongoing > 0 ? "\(ongoing.grouped) \(ongoing == 1 ? "goes" : "go") on" : nil,
            unseen > 0 ? "the end of \(unseen.grouped) was not seen" : nil,
        ]
        return clauses.compactMap { $0 }.joined(separator: ", ")
    }
}

extension Digest.Row {
    package var hasEnded: Bool { if case .at = end { true } else { false } }
    var lastTime: Double { end.lastTime }

    package var sign: String {
        if isEffect { return "└" }
        if kind == .change { return "·" }
        return level == .critical ? "✖" : "▲"
    }

    /// Such as "03:02–03:04", "05:55–now", or "05:55–?" if its end was not watched.
    package func times(on clock: LocalClock, now: Double, ongoing: String = "now") -> String {
        let from = clock.minute(start, seenFrom: now)
        switch end {
        case .ongoing: return "\(from)–\(ongoing)"
        case .unseen: return "\(from)–?"
        case .at(let time):
            let until = clock.minute(time, seenFrom: start)
            return from.hasSuffix(until) ? from : "\(from)–\(until)"
        }
    }

    /// `spells` are those of one problem, the oldest first.
    init(problem spells: [Spell]) {
        let worst = spells.max { $0.rank < $1.rank } ?? spells[0]
        self.init(.problem, spells, worst: worst, place: worst.event.place)
        lost = spells.reduce(0) { $0 &+ $1.lost }
        if lost > 0 { figure = "\(lost.grouped) \(figure)" }
        if spells.count > 1 { figure += "; with \((spells.count - 1).counting("break"))" }
    }

    /// One row for the same problem of many objects.
    init(bulk problems: [[Spell]]) {
        self.init(problem: problems.joined().sorted { $0.lastTime < $1.lastTime })
        start = problems.map { $0[0].start }.min() ?? start
        place = Self.places(of: problems.map { $0[0].event })
        figure = (lost > 0 ? "\(lost.grouped) in " : "") + problems.count.counting("queue")
        count = problems.count
    }

    init(incident outages: [Spell]) {
        let nodes = outages.filter { $0.topic.scope == .nodeOutage }
        let queues = outages.filter { $0.topic.scope == .queueOutage }
        let subjects = [nodes, queues].first { !$0.isEmpty } ?? outages
        let worst = subjects.first { $0.level == .critical } ?? subjects[0]
        self.init(.incident, outages, worst: worst, place: Self.places(of: subjects.map(\.event)))
        level = outages.contains { $0.level == .critical } ? .critical : .warning
        let queueCount = Set(queues.map(\.topic.key)).count
        guard queueCount > 0 else {
            figure = Self.length(of: outages)
            return
        }
        if nodes.isEmpty { headline = "Queues were unavailable" }
        figure =
            "\(queueCount.counting("queue")) \(queueCount == 1 ? "was" : "were") unavailable \(Self.length(of: queues))"
    }

    /// `changes` are of one kind, the oldest first.
    init(changes: [LoggedEvent]) {
        let named = changes.filter { $0.topic?.count == nil }
        let count = changes.reduce(Set(named.map(\.subject)).count) { $0 &+ ($1.topic?.count ?? 0) }
        let first = changes[0]
        self.init(
            kind: .change, level: .plain, start: first.time, end: .at(changes[changes.count - 1].time),
            moment: first.time,
            headline: first.topic?.headline ?? "", place: Self.places(of: named),
            figure: first.kind == .change ? first.text : "")
        if changes.count > 1 { figure = count > 1 ? "\(count.grouped) of them" : "\(changes.count) times" }
    }

    private init(_ kind: Kind, _ spells: [Spell], worst: Spell, place: String) {
        let last = spells.first { $0.end == .ongoing } ?? spells.max { $0.lastTime < $1.lastTime } ?? worst
        self.init(
            kind: kind, level: worst.level, start: spells[0].start, end: last.end, moment: worst.reportedAt,
            headline: worst.topic.headline, place: place, figure: worst.topic.figure ?? "")
    }

    /// The length of the longest outage, such as "for 48s".
    private static func length(of outages: [Spell]) -> String {
        guard !outages.contains(where: { $0.end == .ongoing }) else { return "until now" }
        let longest = outages.map { $0.lastTime - $0.start }.max() ?? 0
        return longest < 1 ? "for under 1s" : "for \(longest.wholeAge)"
    }

    /// Such as "orders in shop", "mail and orders" or "tmp.load.* in shop".
    private static func places(of events: [LoggedEvent]) -> String {
        let vhosts = Set(events.map(\.vhost))
        guard vhosts.count == 1, let vhost = vhosts.first else { return events.map(\.place).distinctNames.listed }
        let names = events.map(\.subject).distinctNames
        let prefix = names.dropFirst().reduce(names[0]) { $0.commonPrefix(with: $1) }
        let minPrefixLength = 4
        let isFamily = names.count > 2 && prefix.count >= minPrefixLength
        return (isFamily ? prefix + "*" : names.listed) + (vhost.map { " in \($0)" } ?? "")
    }
}

extension Spell {
    fileprivate var rank: (Int, Int, Double) { (level == .critical ? 1 : 0, lost, topic.weight ?? 0) }
}

extension LoggedEvent {
    fileprivate var place: String { subject + (vhost.map { " in \($0)" } ?? "") }
}

extension Double {
    /// A file may have any times, so they are limited to about ten years.
    fileprivate var wholeAge: String { Figures.wholeAge(.seconds(min(max(0, rounded()), 3e8))) }
}

extension LocalClock {
    /// "03:10", with the day if the time is more than 20 hours from `other`.
    fileprivate func minute(_ time: Double, seenFrom other: Double) -> String {
        let maxDistance = 20.0 * 3_600
        let text = abs(time - other) > maxDistance ? dayAndTime(time) : self.time(time)
        return String(text.dropLast(":00".count))
    }
}
