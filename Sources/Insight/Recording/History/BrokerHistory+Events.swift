import WarrenBasics
package import WarrenDiagnosis
package import WarrenManagementModel

extension BrokerHistory {
    /// A shorter time between two runs is no gap.
    private static let minGap: Seconds = 20
    /// A shorter run is a check, or a glance at the console.
    package static let minWatchTime: Seconds = 120
    /// Two runs that watch at the same time report the same event at most this far apart.
    private static let maxEventDelay: Seconds = 120

    /// The events of this time before a period are read too, because its problems may have begun then.
    private static let leadTime: Seconds = 86_400

    /// The newest events of the other runs, the oldest first, with an event for each time that no run has watched.
    ///
    /// - Parameters:
    ///   - earliest: A gap that began before this time is dated from it.
    ///   - now: When this run began to watch, in seconds since 1970.
    ///   - limit: The most events that are kept. An event says what was left out.
    package func events(from earliest: Double = -.infinity, until now: Double, limit: Int, on clock: LocalClock)
        -> [LoggedEvent]
    {
        let oldest = (earliest.isFinite ? earliest : now) - Self.leadTime
        var lines: [EventFile.Line] = []
        var unreadUntil: Double?
        for file in eventFiles + formerEventFiles.map(EventFile.init) {
            // The recent past is read whole, so that a flood of changes cannot hide a problem in it.
            if lines.count >= limit, let time = lines.first?.event.time, time < oldest {
                unreadUntil = time
                break
            }
            let isShared = formerEventFiles.contains(file.path)
            lines = file.lines.filter { isShared ? $0.broker == broker : $0.run != run } + lines
        }
        let segments = segments
        let omission = lines.trim(to: limit, event: \.event)
        let events = Self.withoutRepeats(lines.sorted { $0.event.time < $1.event.time }, segments)
        let start = unreadUntil ?? -.infinity
        let watched = segments.map(\.times).filter { $0.upperBound >= start && $0.lowerBound < now } + [now...now]
        let gaps = Self.gaps(between: watched, events: events).filter { $0.end > earliest }.map {
            UnwatchedTime(start: max($0.start, earliest), end: $0.end, looks: $0.looks).event(on: clock)
        }
        return (gaps + events + [omission].compactMap { $0 }).sorted { $0.time < $1.time }
    }

    /// Leaves out each event that another run has reported just before, while both were watching.
    private static func withoutRepeats(_ lines: [EventFile.Line], _ segments: [Segment]) -> [LoggedEvent] {
        let timesByRun = Dictionary(segments.map { ($0.run, $0.times) }) { first, second in
            first.lowerBound...max(first.upperBound, second.upperBound)
        }
        var kept: [(event: LoggedEvent, runs: [String])] = []
        var indicesBySubject: [String: [Int]] = [:]
        for line in lines {
            let event = line.event
            guard let run = line.run, let times = timesByRun[run], event.kind != .action else {
                kept.append((event, []))
                continue
            }
            let recent = indicesBySubject[event.subject, default: []].filter {
                event.time - kept[$0].event.time <= maxEventDelay
            }
            // The texts may have other figures, so they are not compared.
            let original = recent.first { index in
                let (earlier, runs) = kept[index]
                let isOfConcurrentRun = !runs.contains(run) && timesByRun[runs[0]]?.overlaps(times) == true
                let isAlike = earlier.kind == event.kind && earlier.level == event.level && earlier.vhost == event.vhost
                return isOfConcurrentRun && isAlike && earlier.topic?.key == event.topic?.key
            }
            if let original {
                kept[original].runs.append(run)
            } else {
                indicesBySubject[event.subject] = recent + [kept.count]
                kept.append((event, [run]))
            }
        }
        return withoutCountsOfNamed(kept)
    }

    /// A run names only some of many like changes, and counts the rest. Another run may have named those.
    private static func withoutCountsOfNamed(_ entries: [(event: LoggedEvent, runs: [String])]) -> [LoggedEvent] {
        let named = Dictionary(grouping: entries.filter { $0.event.topic?.count == nil }, by: \.event.topic?.key)
        return entries.compactMap { event, runs in
            guard let topic = event.topic, let count = topic.count, topic.scope == .change else { return event }
            let namedByOthers = named[topic.key, default: []].count {
                abs($0.event.time - event.time) <= maxEventDelay && !$0.runs.contains(where: runs.contains)
            }
            guard namedByOthers < count else { return nil }
            var rest = event
            rest.topic?.count = count - namedByOthers
            rest.text = (count - namedByOthers).counting("more change")
            return rest
        }
    }

    /// The gaps between some times, which are in the order of their starts. Short runs without events do not end a gap.
    private static func gaps(between watched: [ClosedRange<Double>], events: [LoggedEvent]) -> [UnwatchedTime] {
        var gaps: [UnwatchedTime] = []
        var laterEvents = events[...]
        var watchedUntil = watched[0].upperBound
        for times in watched.dropFirst() {
            defer { watchedUntil = max(watchedUntil, times.upperBound) }
            guard times.lowerBound - watchedUntil >= minGap else { continue }
            laterEvents = laterEvents.drop { $0.time < gaps.last?.end ?? -.infinity }
            let hadEvents = laterEvents.first?.time ?? .infinity < times.lowerBound
            if let last = gaps.last, watchedUntil - last.end < minWatchTime, !hadEvents {
                gaps[gaps.count - 1] = UnwatchedTime(start: last.start, end: times.lowerBound, looks: last.looks + 1)
            } else {
                gaps.append(UnwatchedTime(start: watchedUntil, end: times.lowerBound, looks: 0))
            }
        }
        return gaps
    }
}

private struct UnwatchedTime {
    let start, end: Double
    /// The short runs in between.
    let looks: Int

    func event(on clock: LocalClock) -> LoggedEvent {
        let secondsPerDay = 86_400.0
        let until = end - start < secondsPerDay ? clock.time(end) : clock.dayAndTime(end)
        let exception = looks == 0 ? "" : ", apart from \(looks.counting("short look"))"
        var event = LoggedEvent(unwatchedFrom: start, until: end)
        event.text += ", until \(until)\(exception)"
        return event
    }
}

extension LoggedEvent {
    /// The event for a gap between two times, in seconds since 1970.
    package init(unwatchedFrom start: Double, until end: Double) {
        let text = "not watched for \(Figures.wholeAge(.seconds(end - start)))"
        self.init(
            time: start, kind: .console, level: .warning, subject: "broker", text: text,
            topic: Topic(.gap, key: "gap", since: start, until: end))
    }
}
