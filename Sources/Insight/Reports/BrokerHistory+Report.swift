import WarrenBasics
package import WarrenManagementModel
import WarrenMonitor
package import WarrenRecording

extension BrokerHistory {
    /// The report covers this many seconds, unless the user names its start.
    private static let defaultReportTime: Double = 12 * 3_600
    private static let maxReportedEvents = 50_000

    /// What has happened, as Markdown: the ``Digest``, and the details of each time in which one run watched without a
    /// break.
    ///
    /// - Parameters:
    ///   - since: The time of day at which the report begins, in seconds since midnight, on the last day that had it.
    ///   - until: The time of day at which it ends.
    ///   - hasTimeline: Whether to end with every event.
    ///   - now: Seconds since 1970.
    /// - Throws: If nothing was recorded in that time.
    package func report(on clock: LocalClock, since: Int?, until: Int?, hasTimeline: Bool = false, now: Double)
        throws(RecordingError) -> String
    {
        let end = until.map { clock.lastMoment(showing: $0, before: now) } ?? now
        let start = since.map { clock.lastMoment(showing: $0, before: end) } ?? end - Self.defaultReportTime
        let events = events(from: start, until: now, limit: Self.maxReportedEvents, on: clock)
        let lastMoment = find(.lastBefore(end))
        let lastState = lastMoment.flatMap { $0.time >= start ? $0.past.moments[$0.index].state : nil }
        let stretches = stretches(in: start...end)
        let digest = Digest(
            events, open: lastState.map(ProblemEvents().open) ?? [], in: start...end,
            watchedSince: stretches.map(\.times.lowerBound).min())
        var details: [String] = []
        for stretch in stretches {
            let past = stretch.read()
            guard past.moments.contains(where: { stretch.times.contains($0.state.wallTime) }) else { continue }
            let recording = Recording(of: broker, past: past, events: [])
            details.append(try recording.details(utcOffset: clock.offset, times: stretch.times, digest: digest))
        }
        let timeline = events.filter { (start...end).contains($0.time) }
        if !stretches.isEmpty || !timeline.isEmpty {
            return digest.report(
                titled: "History of \(broker)", details: details, timeline: hasTimeline ? timeline : nil, on: clock,
                end: end)
        }
        let period = "from \(clock.dayAndTime(start)) to \(clock.dayAndTime(end))"
        let runCount = runCount(in: start...end)
        guard runCount > 0 else { throw RecordingError(description: "the history of \(broker) has nothing \(period)") }
        return """
            # History of \(broker.markdownEscaped)

            It was not watched \(period), except by \(runCount.counting("short run")), which logged no event.
            """
    }

}
