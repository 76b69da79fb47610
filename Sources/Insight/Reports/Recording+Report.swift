import Foundation
import WarrenBasics
import WarrenCluster
import WarrenDiagnosis
import WarrenDrillModel
import WarrenManagementModel
import WarrenMonitor
package import WarrenRecording

extension Recording {
    /// The recording as Markdown: the ``Digest``, outages, messages, peaks, and what was not measured.
    ///
    /// - Parameters:
    ///   - utcOffset: How far the reader's clock is ahead of UTC.
    ///   - since: The time of day at which the report begins, in seconds since midnight. An outage that reaches into
    ///     the time of the report is given in full.
    ///   - until: The time of day at which it ends.
    ///   - hasTimeline: Whether to end with every event.
    /// - Throws: If nothing was recorded between those times.
    package func report(utcOffset: Duration, since: Int? = nil, until: Int? = nil, hasTimeline: Bool = false)
        throws(RecordingError) -> String
    {
        let clock = LocalClock(offset: utcOffset)
        // `since` and `until` have no date, so take the day that puts them closest to the middle of the recording.
        let middle = (firstTime + lastTime) / 2
        let start = since.map { clock.moment(showing: $0, near: middle) } ?? -.infinity
        let end = until.map { clock.moment(showing: $0, near: middle) } ?? .infinity
        let times = start...max(start, end)
        let lastState = past.moments.last { $0.state.wallTime <= times.upperBound }?.state
        let digest = Digest(events, open: lastState.map(ProblemEvents().open) ?? [], in: times, watchedSince: firstTime)
        return digest.report(
            titled: "Incident on \(broker)", details: [try details(utcOffset: utcOffset, times: times, digest: digest)],
            timeline: hasTimeline ? events.filter { times.contains($0.time) } : nil, on: clock,
            end: min(lastTime, times.upperBound))
    }

    private var firstTime: Double { past.moments.first?.state.wallTime ?? 0 }
    private var lastTime: Double { past.moments.last?.state.wallTime ?? 0 }

    /// What was measured, for the part of a report that follows its digest. `times` are in seconds since 1970.
    func details(utcOffset: Duration, times: ClosedRange<Double>, digest: Digest) throws(RecordingError) -> String {
        guard let firstIndex = past.moments.firstIndex(where: { times.contains($0.state.wallTime) }),
            let lastIndex = past.moments.lastIndex(where: { times.contains($0.state.wallTime) })
        else {
            let clock = LocalClock(offset: utcOffset)
            throw RecordingError(
                description: "nothing was recorded in that time; the recording is from \(clock.time(firstTime)) "
                    + "to \(clock.time(lastTime))"
            )
        }
        let state = past.state(at: lastIndex)
        return Report(
            recording: self, digest: digest, utcOffset: utcOffset, requestedTimes: times,
            moments: Array(past.moments[firstIndex...lastIndex]),
            lastState: state,
            shortNames: ShortNames(state.cluster.nodes.map(\.name))
        ).text
    }
}

/// The Markdown text of ``Recording/details(utcOffset:times:digest:)``, built section by section.
private struct Report {
    /// The summary mentions that the broker waited for a node if it waited at least this long.
    private static let minNotableWait: Milliseconds = 1_000
    /// The table of nodes lists a period in which a node was starting only if it lasted at least this long.
    private static let minNotableStart: Milliseconds = 1_000
    /// The table of nodes lists a period in which a node's state was unknown only if it lasted at least this long.
    private static let minNotableUnknown: Milliseconds = 5_000
    /// The minimum length of a node's absence for it to be named in the summary. A shorter one is usually only a
    /// transition between two states.
    private static let minLongAbsence: Milliseconds = 3_000
    /// The maximum uncertainty of a start time that is printed as exact. If the real start may be earlier by more than
    /// this, the report says "before" that time.
    private static let maxBeginError: Milliseconds = 3_000
    /// A period is described as lasting "to the end" if it was last seen within this time of the end of the report.
    private static let endTolerance: Milliseconds = 12_000
    /// The minimum time for which a period without a known end must have been observed for its length to be reported. A
    /// shorter one lasted "an unknown time".
    private static let minKnownLength: Milliseconds = 100
    /// A period without fresh rates and lists is reported under "Not measured" if it was longer than this.
    private static let minStaleTime = Duration.seconds(10)
    /// A sentence names at most this many items.
    private static let maxListed = 3

    let recording: Recording
    let digest: Digest
    let utcOffset: Duration
    /// The time range that the user asked for, in seconds since 1970. `moments` has the moments within it.
    let requestedTimes: ClosedRange<Double>
    let moments: [Moment]
    /// The full state at the last of `moments`.
    let lastState: MonitorState
    let shortNames: ShortNames

    private var log: ClusterLog { lastState.clusterLog }
    /// What became of Warren's own test messages; nil if none were counted.
    private var clients: ClusterTimeline.Clients? { lastState.probe?.counts ?? log.clients }

    private var unobserved: [ClusterLog.Period] { log.unobserved.filter(reachesIntoReport) }

    /// Whether a period ended after the start of the requested time, or still lasts. The upper limit needs no check,
    /// because the log ends with the last requested moment.
    private func reachesIntoReport(_ period: ClusterLog.Period) -> Bool {
        reachesIntoReport(until: period.end?.at ?? log.now)
    }

    /// Whether something that lasted until `end`, a time of the cluster's log, reaches into the requested time.
    private func reachesIntoReport(until end: Milliseconds) -> Bool {
        log.wallClock(at: end) >= requestedTimes.lowerBound
    }

    var text: String {
        let absences = allAbsences
        let outages = queueOutages
        let headline = longestOutage(absences, outages).map { [$0] } ?? []
        let bullets = headline + summary(absences, outages) + [scopeSentence]
        let nodeRows = absences.map { [$0.node, $0.state, $0.from, $0.length, $0.evidence] }
        let queueHeads = [
            "Queue", "Failure", "Without a leader or node", "Without confirms", "Without a delivery", "Explanation",
        ]
        let sections: [(title: String, body: String?)] = [
            ("Nodes", table(["Node", "State", "From", "For", "Evidence"], nodeRows)),
            ("Queues", table(queueHeads, outages.map(\.cells))),
            ("Messages", messagesSection),
            ("Peaks", table(["Metric", "Peak", "At"], peakRows)),
            ("Not measured", notMeasuredSentences.map { "- " + $0 }.joined(separator: "\n")),
        ]
        let opening: [String?] = [
            "## From \(LocalClock(offset: utcOffset).dayAndTime(max(requestedTimes.lowerBound, moments[0].state.wallTime)))",
            bullets.map { "- " + escaped($0) }.joined(separator: "\n"), shortNamesLegend,
        ]
        let paragraphs = opening + sections.map { title, body in body.map { "### \(title)\n\n\($0)" } }
        return paragraphs.compactMap { $0 }.joined(separator: "\n\n")
    }

    /// Says which broker was watched, and when.
    private var scopeSentence: String {
        // The first event may precede the first moment, because the broker's first answers may have been slow.
        let firstEvent = log.isPolled ? log.events.first.map { log.wallClock(at: $0.at) } : nil
        let start = max(requestedTimes.lowerBound, min(moments[0].state.wallTime, firstEvent ?? .infinity))
        let end = lastState.wallTime
        let localStart = Date(timeIntervalSince1970: start + utcOffset / .seconds(1))
        let day = localStart.formatted(.iso8601.year().month().day())
        let product = lastState.capabilities?.productTitle ?? "The broker"
        return "\(product) was watched on \(day) from \(clock(start)) to \(clock(end)) \(timeZoneName)."
    }

    /// The reader's time zone, such as "UTC", "UTC+2" or "UTC-3.5".
    private var timeZoneName: String {
        guard utcOffset != .zero else { return "UTC" }
        let hours = utcOffset / .seconds(3_600)
        return (utcOffset < .zero ? "UTC" : "UTC+") + hours.formatted()
    }

    /// Explains the short names of the nodes with an example; nil if the report uses their full names.
    private var shortNamesLegend: String? {
        guard shortNames.isPreferred, let node = log.nodes.first else { return nil }
        return "Nodes have short names here: \(escaped(node.name)) is \(escaped(node.name, keepsFullNames: true))."
    }

    /// A sentence about the longest outage that affected clients. Nil if there was none, or if an unobserved restart
    /// may have lasted longer, in which case the summary begins with the longest absence of a node.
    private func longestOutage(_ absences: [Absence], _ queues: [QueueOutage]) -> String? {
        let outages = queues.map(\.outage) + probeOutages
        guard let longest = outages.max(by: { $0.milliseconds < $1.milliseconds }) else { return nil }
        let mayMissLongerOutage = absences.contains { $0.isUnseenRestart && $0.milliseconds > longest.milliseconds }
        guard !mayMissLongerOutage else { return nil }
        return "Longest outage: \(longest.clause)."
    }

    /// The bullet points at the top of the report, short enough to paste into a ticket.
    private func summary(_ absences: [Absence], _ queues: [QueueOutage]) -> [String] {
        let lines: [[String?]] = [
            [nodesSentence(absences), unobservedSentence],
            [affectedQueuesSentence(queues)],
            [clients.map(lossSentence), splitBrainSentence, restartAfterPartitionSentence],
            [hasIncident ? lastState.aftermath.text : nil],
        ]
        return lines.map { sentences in sentences.compactMap { $0 }.joined(separator: " ") }.filter { !$0.isEmpty }
    }

    /// Says which nodes failed. If none was seen to fail, adds how long the broker waited for one.
    private func nodesSentence(_ absences: [Absence]) -> String {
        let clauses = nodeClauses(absences)
        guard clauses.isEmpty else { return listed(clauses) + "." }
        let noFailure = "No node was seen to fail."
        let waitingTime = timeWaitingForUnknownNode
        guard waitingTime >= Self.minNotableWait else { return noFailure }
        return noFailure + " " + "For \(FailoverWords.span(waitingTime)), the broker waited for an unidentified node."
    }

    private var timeWaitingForUnknownNode: Milliseconds {
        zip(moments, moments.dropFirst()).reduce(0) { total, pair in
            let (moment, nextMoment) = pair
            guard moment.state.cluster.isWaitingForUnknownNode else { return total }
            return total + Milliseconds(nextMoment.state.time - moment.state.time)
        }
    }

    private var unobservedSentence: String? {
        let unobservedTime = unobserved.reduce(0) { $0 + $1.minLength }
        return unobservedTime > 0 ? "For \(FailoverWords.span(unobservedTime)), nothing was observed." : nil
    }

    /// Whether the last incident lies in the requested time.
    private var hasIncident: Bool {
        guard let incident = log.incidents.last else { return false }
        return reachesIntoReport(until: log.repair(after: incident)?.upperBound ?? log.now)
    }

    /// The diagnosis also finds queues that are down although Failover does not list them.
    private func affectedQueuesSentence(_ queues: [QueueOutage]) -> String? {
        let reported = digest.failedQueues.filter { $0.time.overlaps(requestedTimes) }.map(\.name)
        let names = (queues.map(\.name) + reported).distinctNames
        guard !names.isEmpty else { return nil }
        return "\(names.listed) \(names.count == 1 ? "was" : "were") affected."
    }

    private var splitBrainSentence: String? {
        log.events.first { $0.kind == .split }.map { "From \(clock(logged: $0.at)) there was a split brain." }
    }

    private var restartAfterPartitionSentence: String? {
        nodeRestartedAfterPartition.map {
            "\($0) restarted after it was cut off. On RabbitMQ 3 this discards data held only on its side, such as "
                + "messages of mirrored queues."
        }
    }

    private func lossSentence(_ clients: ClusterTimeline.Clients) -> String {
        let lost =
            switch clients.lost {
            case 0: "none was"
            case 1: "1 was"
            default: "\(clients.lost.grouped) were"
            }
        return "Of \(clients.confirmed.counting("confirmed test message")), \(lost) lost."
    }

    /// Joins the first few clauses with semicolons, and says how many more there are.
    private func listed(_ parts: [String]) -> String {
        let rest = parts.count - Self.maxListed
        return parts.prefix(Self.maxListed).joined(separator: "; ") + Figures.andMore(rest, before: "; ")
    }

    /// One clause for each node that was absent, the node with the longest absence first, followed by the nodes that
    /// joined or were removed. Periods in which a node's state was unknown are left out.
    private func nodeClauses(_ absences: [Absence]) -> [String] {
        let knownAbsences = absences.filter(\.isKnown)
        let nodeNames = knownAbsences.sorted { $0.milliseconds > $1.milliseconds }.map(\.node).distinctNames
        return nodeNames.map { name in absenceClause(knownAbsences.filter { $0.node == name }) } + membershipClauses
    }

    /// Describes the absences of one node, such as "mq-1 was down from 11:02:14.0 for 6.2 s, later paused for 4.0 s,
    /// and down 2 more times". It names the first few long absences, or the first absence if none was long.
    /// `nodeAbsences` must not be empty.
    private func absenceClause(_ nodeAbsences: [Absence]) -> String {
        let longAbsences = nodeAbsences.filter(\.isLong)
        let listedAbsences = longAbsences.isEmpty ? [nodeAbsences[0]] : Array(longAbsences.prefix(Self.maxListed))
        let firstAbsence = listedAbsences[0]
        func hasFirstState(_ absence: Absence) -> Bool { absence.state == firstAbsence.state }
        let unlistedRepeats = nodeAbsences.count(where: hasFirstState) - listedAbsences.count(where: hasFirstState)
        let laterClauses = listedAbsences.dropFirst().map { ", later \($0.state) for \($0.length)" }
        let repeatsClause =
            unlistedRepeats > 0 ? ", and \(firstAbsence.state) \(unlistedRepeats.counting("more time"))" : ""
        return firstAbsence.outage.clause + laterClauses.joined() + repeatsClause
    }

    /// One clause for each node that joined the cluster or was removed from it.
    private var membershipClauses: [String] {
        let verbs: [ClusterTimeline.Event.Kind: String] = [.removed: "was removed", .joined: "joined"]
        return log.events.filter { reachesIntoReport(until: $0.at) }.compactMap { event in
            verbs[event.kind].map { "\(event.node) \($0) by \(clock(logged: event.at))" }
        }
    }

    /// The name of a RabbitMQ 3 node that restarted after a partition, automatically or not. Such a node discards its
    /// own data and takes the other side's.
    private var nodeRestartedAfterPartition: String? {
        guard let broker = lastState.capabilities, broker.has(.mnesia) else { return nil }
        return log.nodes.first { node in
            let states = log.periods(ofNode: node.name).map(\.state)
            let wentDownAfterCutOff = zip(states, states.dropFirst()).contains { $0 == .cutOff && $1 == .down }
            return node.isServing && wentDownAfterCutOff
        }?.name
    }

    /// Formats seconds since 1970 as the reader's time of day.
    private func clock(_ seconds: Double) -> String { LocalClock(offset: utcOffset).time(seconds, decimals: 1) }

    /// Formats a time of the monitor's clock as the reader's time of day.
    private func clock(_ time: Duration) -> String { clock(lastState.wallClock + time / .seconds(1)) }

    /// Formats a time of the cluster's log as the reader's time of day.
    private func clock(logged time: Milliseconds) -> String { clock(log.wallClock(at: time)) }

    /// Escapes the characters that have a meaning in Markdown. If short names are preferred, it also shortens the names
    /// of nodes, unless `keepsFullNames` is set.
    private func escaped(_ text: String, keepsFullNames: Bool = false) -> String {
        let shortensNames = shortNames.isPreferred && !keepsFullNames
        return (shortensNames ? shortNames.shorten(text) : text).markdownEscaped
    }

    /// A Markdown table without its empty columns; nil if there are no rows.
    private func table(_ heads: [String], _ rows: [[String]]) -> String? {
        guard !rows.isEmpty else { return nil }
        let nonEmptyColumns = heads.indices.filter { column in rows.contains { !$0[column].isEmpty } }
        func cells(of row: [String]) -> [String] { nonEmptyColumns.map { escaped(row[$0]) } }
        return PlainTable.markdown(cells(of: heads), rows.map(cells)).joined(separator: "\n")
    }

    /// An outage as a clause, and its length.
    private typealias Interruption = (clause: String, milliseconds: Milliseconds)

    /// A time during which a node or a link was unhealthy, as text.
    private struct Absence {
        /// The cells of its row in the table of nodes.
        let node, state, from, length, evidence: String
        /// Its start on the clock of the cluster's log, and its estimated length. Both are used for sorting.
        let begin, milliseconds: Milliseconds
        /// Whether the node's state was known during this time.
        let isKnown: Bool
        /// Whether it lasted long enough to be named in the summary.
        let isLong: Bool
        /// Whether it is a restart that only the node's uptime revealed.
        var isUnseenRestart = false

        var outage: Interruption {
            let clause =
                isUnseenRestart
                ? "\(node) restarted \(from), and was down for \(length)"
                : "\(node) was \(state) from \(from) for \(length)"
            return (clause, milliseconds)
        }
    }

    /// What a failure did to a watched queue, and its row in the table.
    private struct QueueOutage {
        let name: String
        let cells: [String]
        let outage: Interruption
    }

    /// The absences of all nodes and links, in the order in which they began.
    private var allAbsences: [Absence] {
        let linkPeriods = log.linkPeriods.map {
            (name: "The link " + ($0.begin.link ?? []).sorted().joined(separator: " – "), period: $0)
        }
        let observedAbsences = (notableNodePeriods + linkPeriods).filter { reachesIntoReport($0.period) }
            .map { absence(of: $0.name, during: $0.period) }
        return (observedAbsences + unseenRestarts).sorted { $0.begin < $1.begin }
    }

    /// The periods in which a node was unhealthy, without brief starts, which are normal, and without unobserved
    /// periods, which are listed under "Not measured".
    private var notableNodePeriods: [(name: String, period: ClusterLog.Period)] {
        let names = Set(log.nodes.map(\.name)).union(log.events.filter { $0.kind == .removed }.map(\.node))
        let unobservedStarts = Set(log.unobserved.map(\.from))
        func isNotable(_ period: ClusterLog.Period) -> Bool {
            if period.state == .unknown {
                let isListedAsNotMeasured = unobservedStarts.contains(period.from)
                return !isListedAsNotMeasured && period.minLength >= Self.minNotableUnknown
            }
            if period.state == .starting { return period.minLength >= Self.minNotableStart }
            return true
        }
        return names.sorted().flatMap { name in
            log.periods(ofNode: name).filter(isNotable).map { (name: name, period: $0) }
        }
    }

    /// Describes a period in which the node or the link called `name` was unhealthy.
    private func absence(of name: String, during period: ClusterLog.Period) -> Absence {
        let isSlow = if case .link(_, _, .slow)? = period.begin.fault { true } else { false }
        // Only the period of a node has a state. That of a link is described by its fault.
        let stateText = period.state?.rawValue ?? (isSlow ? "slow" : "cut")
        return Absence(
            node: name, state: stateText, from: startText(of: period),
            length: lengthText(of: period), evidence: period.begin.isInjected ? "injected" : period.begin.text,
            begin: period.from, milliseconds: period.likelyLength,
            isKnown: period.state != .unknown, isLong: period.minLength >= Self.minLongAbsence)
    }

    /// The restarts that only a node's uptime revealed.
    private var unseenRestarts: [Absence] {
        log.events.filter { $0.kind == .restarted && reachesIntoReport(until: $0.at) }.map { restart in
            Absence(
                node: restart.node, state: "down",
                from: "between \(clock(logged: restart.earliest)) and \(clock(logged: restart.at))",
                length: FailoverWords.length(least: 0, most: restart.at - restart.earliest),
                evidence: "its uptime shows a restart",
                begin: restart.earliest, milliseconds: restart.at - restart.earliest, isKnown: true, isLong: true,
                isUnseenRestart: true)
        }
    }

    /// The time of day at which a period began, preceded by "before" if it may have begun much earlier. A period in
    /// which the state was unknown always gets a plain time.
    private func startText(of period: ClusterLog.Period) -> String {
        let mayBeMuchEarlier = period.state != .unknown && period.from - period.begin.earliest > Self.maxBeginError
        let isVague = period.isBeginUnknown || mayBeMuchEarlier
        return (isVague ? "before " : "") + clock(logged: period.from)
    }

    /// How long a period lasted. It is a range if the period is known only from polls, and otherwise a single time. A
    /// period in which the state was unknown always gets a single time.
    private func lengthText(of period: ClusterLog.Period) -> String {
        let lastsToEnd = period.end == nil && log.now - period.until < Self.endTolerance
        let endNote = lastsToEnd ? ", to the end" : ""
        if period.state == .unknown {
            let knownAgainAt = period.end?.at ?? log.now
            return FailoverWords.span(knownAgainAt - period.from) + endNote
        }
        guard log.isPolled else { return FailoverWords.span(period.minLength) + endNote }
        let hasUsefulBound = period.minLength >= Self.minKnownLength || period.maxLength != nil
        guard hasUsefulBound else { return "an unknown time" }
        let returnEvent = eventOfReturn(after: period)
        let returnNote = returnEvent.map { " (back by \(clock(logged: $0.at)))" }
        return FailoverWords.length(least: period.minLength, most: period.maxLength) + (returnNote ?? endNote)
    }

    /// The first event that shows a node running again, for an absence whose length has no upper bound. Nil for any
    /// other period.
    private func eventOfReturn(after period: ClusterLog.Period) -> ClusterTimeline.Event? {
        let isOfQueue = period.begin.queue != nil
        let isOfLink = !isOfQueue && period.state == nil
        guard !isOfQueue, !isOfLink, period.maxLength == nil else { return nil }
        return log.events.first { $0.at > period.from && $0.node == period.begin.node && $0.state == .running }
    }

    /// What each failure did to each watched queue. A timeline keeps only a minute of confirms, so each failure is read
    /// from a state that was recorded shortly after it.
    private var queueOutages: [QueueOutage] {
        guard !log.isPolled else { return polledQueueOutages }
        let incidents = log.incidents
        return incidents.enumerated().flatMap { number, incident -> [QueueOutage] in
            let nextIncidentStart = incidents.dropFirst(number + 1).first?.earliest ?? .infinity
            // Follow an incident until the next one begins, its confirms are no longer kept, or the log ends.
            let until = min(nextIncidentStart, incident.at + Incident.repairSpan, log.now + 1)
            let repairEnd = log.repair(after: incident).map { min($0.upperBound, nextIncidentStart) } ?? until
            // Skip an incident that was over before the requested time.
            guard reachesIntoReport(until: repairEnd) else { return [] }
            let timeline = failoverTimeline(of: incident, until: until)
            // The outages of the probe's queues are reported in the section on messages.
            let userQueues = timeline.queues.filter { !$0.id.name.hasPrefix(ProbeReading.prefix) }
            let affectedQueues = userQueues.filter { $0.leaderlessTime != nil || $0.outage.gap != nil || $0.wasDown }
            return affectedQueues.map { outage(of: $0, in: incident, precision: timeline.precision) }
        }
    }

    /// The timeline of an incident, built from the last recorded moment before `until`. If that moment precedes the
    /// incident, the first moment after the incident began is used instead.
    private func failoverTimeline(of incident: Incident, until: Milliseconds) -> FailoverTimeline {
        let allMoments = recording.past.moments
        let lastIndexOfIncident = allMoments.lastIndex { $0.timeline.now < until } ?? 0
        let firstIndexOfIncident = allMoments.firstIndex { $0.timeline.now >= incident.at } ?? 0
        let index = max(lastIndexOfIncident, firstIndexOfIncident)
        // `width` is the number of cells to draw. The report draws none, so one is enough.
        return FailoverTimeline(recording.past.state(at: index).clusterLog, width: 1, incident: incident)
    }

    /// Describes what an incident did to a queue. Its outage is the gap in its confirms if there was one, and otherwise
    /// the time for which it was down or had no leader.
    private func outage(of queue: FailoverTimeline.QueueLine, in incident: Incident, precision: Milliseconds)
        -> QueueOutage
    {
        let startTime = clock(logged: incident.at)
        let downTimeText = FailoverWords.downTime(queue, precision: precision)
        let unavailableText =
            queue.leaderlessTime != nil ? FailoverWords.leadership(queue) : (downTimeText ?? Figures.notProvided)
        // The length in milliseconds is not shown. It serves to find the longest outage.
        let bounds = queue.downTime ?? queue.leaderlessTime
        let milliseconds = queue.outage.milliseconds ?? bounds?.most ?? bounds?.least ?? 0
        let trouble =
            queue.outage.gap == nil
            ? "was unavailable for \(unavailableText)" : "confirmed nothing for \(FailoverWords.outage(queue))"
        return QueueOutage(
            name: queue.id.name,
            cells: [
                queue.id.name, "\(startTime) \(incident.cause.subject) \(incident.verb(nil))", unavailableText,
                queue.isMeasured ? FailoverWords.outage(queue) : "not measured", "", "",
            ],
            outage: ("\(queue.id.name) \(trouble), from \(startTime)", milliseconds))
    }

    /// What polls found of each watched queue, the worst first. The probe's own queues are left out.
    private var polledQueueOutages: [QueueOutage] {
        let knownQueues = log.knownQueues
        let ids = (knownQueues.map(\.id) + log.flows.map(\.id)).uniqued().filter {
            !$0.name.hasPrefix(ProbeReading.prefix)
        }
        let outages = ids.flatMap { id -> [QueueOutage] in
            var pauses = log.deliveryPauses(of: id).filter { reachesIntoReport(until: $0.until) }
            let periods = knownQueues.filter { $0.id == id }.flatMap(log.periods(of:)).filter(reachesIntoReport)
            // A pause that began with the loss of the leader shares its row.
            let leaderlessRows = periods.map { period in
                let index = pauses.firstIndex { ($0.from - period.from).magnitude <= DeliveryPause.minLength }
                return outage(of: id, leaderless: period, pause: index.map { pauses.remove(at: $0) })
            }
            return leaderlessRows + pauses.map { outage(of: id.name, pause: $0) } + confinements(of: id)
        }
        return outages.sorted { $0.outage.milliseconds > $1.outage.milliseconds }
    }

    private func outage(of id: QueueID, leaderless period: ClusterLog.Period, pause: DeliveryPause?) -> QueueOutage {
        let name = id.name
        // A queue that is down takes no messages, so none is seen to wait.
        let pauseCells = pause.map(cells) ?? ["not measured", ""]
        let start = startText(of: period)
        let length = lengthText(of: period)
        var outage: Interruption = ("\(name) was unavailable from \(start) for \(length)", period.likelyLength)
        if let pause, pause.length > period.likelyLength { outage = self.outage(of: name, pause: pause).outage }
        return QueueOutage(
            name: name, cells: [name, "\(start) on \(period.begin.node)", length, ""] + pauseCells, outage: outage
        )
    }

    private func outage(of name: String, pause: DeliveryPause) -> QueueOutage {
        let start = "about " + LocalClock(offset: utcOffset).time(log.wallClock(at: pause.from))
        let clause =
            "the messages of \(name) waited for \(FailoverWords.length(of: pause)) without a delivery, from \(start)"
        return QueueOutage(
            name: name, cells: [name, start, "none seen", ""] + cells(of: pause), outage: (clause, pause.length))
    }

    /// The cells "Without a delivery" and "Explanation".
    private func cells(of pause: DeliveryPause) -> [String] {
        [
            FailoverWords.length(of: pause),
            FailoverWords.cause(of: pause, in: log, on: LocalClock(offset: utcOffset)) ?? "",
        ]
    }

    /// The times in which a queue was available only on the small side of a partition.
    private func confinements(of queue: QueueID) -> [QueueOutage] {
        log.events.filter { $0.kind == .confined && $0.isAbout(queue) }.compactMap { event in
            guard let period = log.periods(ofNode: event.node).last(where: { $0.from <= event.at }),
                reachesIntoReport(period)
            else { return nil }
            let start = startText(of: period)
            let clause =
                "\(queue.name) was available only through \(event.text) from \(start) for \(lengthText(of: period))"
            return QueueOutage(
                name: queue.name, cells: [queue.name, "\(start) on \(event.node)", "", "", "", event.words],
                outage: (clause, period.likelyLength))
        }
    }

    /// The times in which the probe got no confirms through a node.
    private var probeOutages: [Interruption] {
        guard let probe = lastState.probe else { return [] }
        var interruptions: [Interruption] = []
        for node in probe.nodes {
            for outage in node.outages {
                let end = outage.to ?? probe.end
                guard reachesIntoReport(untilProbeTime: end) else { continue }
                let length = end - outage.from
                let clause =
                    "the probe got no confirms through \(node.name) for \(FailoverWords.span(length)), "
                    + "from \(clock(Duration(recorded: outage.from)))"
                interruptions.append((clause, length))
            }
        }
        return interruptions
    }

    /// Whether an outage of the probe that lasted until `end`, on the monitor's clock, reaches into the requested time.
    private func reachesIntoReport(untilProbeTime end: Milliseconds) -> Bool {
        lastState.wallClock + end.inSeconds >= requestedTimes.lowerBound
    }

    /// Says what became of the test messages, followed by a table of the probe's outages by node and by queue.
    /// Nil if none were counted.
    private var messagesSection: String? {
        guard let clients else { return nil }
        let counts =
            "Of Warren's own messages, \(clients.confirmed.grouped) were confirmed, \(clients.lost.grouped) "
            + "lost and \(clients.duplicated.grouped) delivered twice."
        guard let probe = lastState.probe else { return counts }
        let routes = probe.nodes.map { ("through " + $0.name, $0) } + probe.queues.map { ("in " + $0.name, $0) }
        var rows: [[String]] = []
        for (label, route) in routes {
            for outage in route.outages {
                let end = outage.to ?? probe.end
                guard reachesIntoReport(untilProbeTime: end) else { continue }
                let length = FailoverWords.span(end - outage.from) + (outage.to == nil ? ", to the end" : "")
                rows.append([label, clock(Duration(recorded: outage.from)), length])
            }
        }
        let overdue = probe.awaited > 0 ? " \(probe.awaited.grouped) were still overdue at the end." : ""
        return counts + overdue + "\n\n"
            + (table(["No confirm", "From", "For"], rows) ?? "The probe measured no outage.")
    }

    /// One row for each metric that was reported: its name, its highest value, and when it had that value.
    private var peakRows: [[String]] {
        let figures: [(name: String, read: (MonitorState) -> Int?, format: (Int) -> String)] = [
            ("Messages ready", { $0.overview.value?.queueTotals.messagesReady?.value }, { $0.grouped }),
            ("Unacknowledged", { $0.overview.value?.queueTotals.messagesUnacknowledged?.value }, { $0.grouped }),
            ("Connections", { $0.overview.value?.objectTotals.connections }, { $0.grouped }),
            ("Memory of one node", { $0.nodes.value?.compactMap(\.memUsed).max() }, { Figures.bytes($0) }),
        ]
        return figures.compactMap { name, read, format -> [String]? in
            let samples = moments.compactMap { moment in read(moment.state).map { (value: $0, time: moment.state.time) }
            }
            guard let peak = samples.max(by: { $0.value < $1.value }) else { return nil }
            return [name, format(peak.value), clock(peak.time)]
        }
    }

    /// What the recording cannot tell, as one sentence for each item of the section "Not measured".
    private var notMeasuredSentences: [String] {
        var gaps = ["What became of each of the applications' messages: only their publishers and consumers know."]
        if clients == nil { gaps.append("Lost and duplicated messages: no probe ran.") }
        if log.queues.isEmpty { gaps.append("The outages of queues: none was listed in Failover.") }
        if let total = lastState.queues.value?.totalCount, total > lastState.watched.count {
            let others = (total - lastState.watched.count).counting("queue")
            gaps.append("The leaders and the traffic of \(others) that Failover did not list.")
        }
        if log.isPolled { gaps += unmeasuredFlowSentences }
        if log.hasDroppedEvents {
            gaps.append("Durations of the oldest failures: only the digest and the timeline have all.")
        }
        if lastState.areStatisticsOff { gaps.append("Rates and memory: the broker's statistics are off.") }
        let hasRequestedStart = requestedTimes.lowerBound.isFinite
        if hasRequestedStart, clients != nil {
            gaps.append("The messages of this time alone: the counts include earlier ones.")
        }
        gaps += unobserved.filter { $0.until > $0.from }.map {
            "Anything from \(clock(logged: $0.from)) to \(clock(logged: $0.until)): "
                + "no node answered, or the console was not running."
        }
        gaps += stalePeriodSentences
        let hasRequestedEnd = !requestedTimes.upperBound.isInfinite
        if recording.isCutOff, !hasRequestedEnd {
            gaps.append("Anything after \(clock(lastState.time)): the file is truncated.")
        }
        return gaps
    }

    /// What the broker's counters do not show about the watched queues.
    private var unmeasuredFlowSentences: [String] {
        let gaps = log.incidents.filter { reachesIntoReport(until: $0.at) }.compactMap { incident -> String? in
            let lines = FailoverTimeline(log, width: 1, incident: incident).queues
            let names = lines.filter { $0.flow?.isMeasured == false && !$0.wasDown }.map(\.id.name)
            return names.isEmpty
                ? nil : "Some deliveries of \(escaped(names.listed)) after \(clock(logged: incident.at))."
        }
        let limit = FailoverWords.shortestPause
        return ["The confirms of the applications' queues, and pauses of their deliveries under \(limit)."] + gaps
    }

    /// One sentence for each long period in which the broker reported no rates and lists.
    private var stalePeriodSentences: [String] {
        var sentences: [String] = []
        var staleSince: Duration?
        for (index, moment) in moments.enumerated() {
            let isStale = moment.state.status != .live || moment.state.cluster.hasHangingLists
            if isStale, staleSince == nil { staleSince = moment.state.queues.sampledAt ?? moment.state.time }
            let endsStalePeriod = !isStale || index == moments.count - 1
            guard endsStalePeriod, let start = staleSince.take(),
                moment.state.time - start > Self.minStaleTime
            else { continue }
            sentences.append("Rates and lists from \(clock(start)) to \(clock(moment.state.time)): none were reported.")
        }
        return sentences
    }
}

extension ClusterLog.Period {
    /// The midpoint between the period's shortest and longest possible length, for comparing periods.
    fileprivate var likelyLength: Milliseconds { (minLength + (maxLength ?? minLength)) * 0.5 }
}
