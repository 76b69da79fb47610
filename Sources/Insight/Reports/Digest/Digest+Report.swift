import WarrenBasics
import WarrenManagementModel
import WarrenRecording

extension Digest {
    private static let legend =
        "✖ is critical, ▲ a warning, · a change, and └ an effect of the outage above it. ? is an end that was not seen."

    /// A whole report as Markdown: the digest, the `details` of each time that was watched, and the `timeline`, if any.
    func report(titled title: String, details: [String], timeline: [LoggedEvent]?, on clock: LocalClock, end: Double)
        -> String
    {
        let cells = rows.map {
            [$0.sign, $0.times(on: clock, now: end, ongoing: "ongoing"), $0.headline, $0.place, $0.figure]
        }
        var parts = ["# " + title.markdownEscaped, sentence(on: clock, now: end).markdownEscaped]
        if !rows.isEmpty { parts += [Self.table(["", "When", "What", "Where", "Worst figure"], cells), Self.legend] }
        parts += details
        if let timeline {
            let events = timeline.filter { !$0.subject.hasPrefix(OwnObjects.probePrefix) }.sorted { $0.time < $1.time }
            let lines = events.map { [clock.dayAndTime($0.time, decimals: 1), $0.subject, $0.textWithVhost] }
            parts += ["## Timeline", Self.table(["Time", "Subject", "What happened"], lines)]
        }
        return parts.joined(separator: "\n\n")
    }

    private static func table(_ heads: [String], _ rows: [[String]]) -> String {
        PlainTable.markdown(heads, rows.map { $0.map(\.markdownEscaped) }).joined(separator: "\n")
    }
}
