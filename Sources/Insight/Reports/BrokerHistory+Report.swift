import WarrenBasics
package import WarrenManagementModel
import WarrenMonitor
package import WarrenRecording

extension BrokerHistory {
    /// The report covers this many seconds, unless the user names its start.
    private static let defaultReportTime: Double = 12 * 3_600
    private static let maxReportedEvents = 50_000

    /// What has happened, as Markdown: an incident report for each time in which one run watched without a break, and
    /// the events in between.
    ///
    /// - Parameters:
    ///   - since: The time of day at which the report begins, in seconds since midnight, on the last day that had it.
    ///   - until: The time of day at which it ends.
    ///   - now: Seconds since 1970.
    /// - Throws: If nothing was recorded in that time.
    package func report(on clock: LocalClock, since: Int?, until: Int?, now: Double) throws(RecordingError) -> String {
        let end = until.map { clock.lastMoment(showing: $0, before: now) } ?? now
        let start = since.map { clock.lastMoment(showing: $0, before: end) } ?? end - Self.defaultReportTime
        let events = events(from: start, until: now, limit: Self.maxReportedEvents, on: clock)
        var sections: [String] = []
        var reportedUntil = start
        func addEvents(until time: Double) {
            // The event of a gap has the time of its start, which is the last second that was watched.
            let between = events.filter { $0.time >= reportedUntil && $0.time < time }
            if !between.isEmpty { sections.append(Self.section(of: between, on: clock)) }
        }
        for stretch in stretches(in: start...end) {
            let past = stretch.read()
            guard past.moments.contains(where: { stretch.times.contains($0.state.wallTime) }) else { continue }
            addEvents(until: stretch.times.lowerBound)
            let ownEvents = events.filter { $0.time < stretch.times.upperBound }
            let recording = Recording(of: broker, past: past, events: ownEvents)
            sections.append(try recording.report(utcOffset: clock.offset, times: stretch.times))
            reportedUntil = stretch.times.upperBound
        }
        addEvents(until: end)
        if !sections.isEmpty { return sections.joined(separator: "\n\n") }
        let period = "from \(clock.dayAndTime(start)) to \(clock.dayAndTime(end))"
        let runCount = runCount(in: start...end)
        guard runCount > 0 else { throw RecordingError(description: "the history of \(broker) has nothing \(period)") }
        return """
            # History of \(broker.markdownEscaped)

            It was not watched \(period), except by \(runCount.counting("short run")), which logged no event.
            """
    }

    private static func section(of events: [LoggedEvent], on clock: LocalClock) -> String {
        let rows = events.map { [clock.dayAndTime($0.time), $0.subject, $0.text].map(\.markdownEscaped) }
        let table = PlainTable.markdown(["Time", "Subject", "What happened"], rows)
        return "# Not watched continuously\n\n" + table.joined(separator: "\n")
    }
}
