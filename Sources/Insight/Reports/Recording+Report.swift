import Foundation
import WarrenBasics
import WarrenDiagnosis
import WarrenDrillModel
import WarrenManagementModel
import WarrenMonitor
import WarrenRecording

extension Recording {
    /// The incident as Markdown: outages, messages, timeline, peaks, and what was not measured.
    /// - Parameter utcOffset: How far the reader's clock is ahead of UTC.
    package func report(utcOffset: Duration) -> String {
        Report(recording: self, offset: utcOffset, last: past.state(at: past.moments.count - 1))
            .text
    }
}

private struct Report {
    let recording: Recording
    let offset: Duration

    let last: MonitorState

    private var moments: [Moment] { recording.past.moments }
    private var log: ClusterLog { last.clusterLog }
    private var clients: ClusterTimeline.Clients? { last.probe?.counts ?? log.clients }

    var text: String {
        // The first answers may have taken long.
        let start = min(
            last.wallClock + moments[0].state.time / .seconds(1),
            log.isPolled ? log.events.first.map { log.wallClock(at: $0.at) } ?? .infinity : .infinity)
        let end = last.wallClock + last.time / .seconds(1)
        let day = Date(timeIntervalSince1970: start + offset / .seconds(1)).formatted(.iso8601.year().month().day())
        let zone = offset == .zero ? "UTC" : "UTC\(offset < .zero ? "" : "+")\((offset / .seconds(3_600)).formatted())"
        let timeline = recording.events.filter { !$0.subject.hasPrefix(ProbeReading.prefix) }.sorted {
            $0.time < $1.time
        }.map { [clock($0.time), $0.subject, $0.text] }
        let (nodes, queues) = (nodes, queues)
        let scope =
            "\(last.capabilities?.productTitle ?? "The broker") was watched on \(day) from \(clock(start)) to \(clock(end)) \(zone)."
        return [
            "# Incident on \(escaped(recording.broker))",
            ([scope] + summary(nodes, queues)).map { "- " + escaped($0) }.joined(separator: "\n"),
            "## Nodes",
            table(
                ["Node", "State", "From", "For", "Evidence"],
                nodes.map { [$0.node, $0.state, $0.from, $0.length, $0.evidence] }),
            "## Queues",
            table(
                ["Queue", "Failure", "Without a leader or node", "Without confirms"], queues,
                otherwise: log.queues.isEmpty
                    ? "Not known: no queue was watched." : "No watched queue was seen to fail."),
            "## Messages", messages,
            "## Timeline", table(["Time", "Subject", "What happened"], timeline),
            "## Peaks", table(["Metric", "Peak", "At"], peaks),
            "## Not measured", gaps.map { "- " + $0 }.joined(separator: "\n"),
        ].joined(separator: "\n\n")
    }

    /// At most four lines, for a ticket.
    private func summary(_ nodes: [Absence], _ queues: [[String]]) -> [String] {
        let unseen = log.unobserved.reduce(0) { $0 + $1.least }
        let waited = zip(moments, moments.dropFirst()).filter { $0.0.state.cluster.isWaitingForUnknownNode }
            .reduce(0) { $0 + ($1.1.state.time - $1.0.state.time) / .milliseconds(1) }
        let absences = absences(nodes)
        let affected = queues.compactMap(\.first).distinctNames
        let alarms = recording.events.filter { $0.kind == .alarm }
        let alarm = alarms.first { $0.level != .good }.map { alarm in
            let end = alarms.first { $0.level == .good && $0.subject == alarm.subject }.map { " to " + clock($0.time) }
            return "From \(clock(alarm.time))\(end ?? ""), \(alarm.subject): \(alarm.text)."
        }
        // A problem of a queue that is older than the recording is no part of the incident.
        let lasting = Verdict(last.problems).alarms.map(\.problem).filter { $0.kind.isOfCluster || $0.isBeginKnown }
        let lines: [[String?]] = [
            [
                (absences.isEmpty ? "No node was seen to fail" : listed(absences)) + ".",
                absences.isEmpty && waited >= 1_000
                    ? "For \(FailoverWords.span(waited)), the broker waited for an unidentified node."
                    : nil,
                unseen > 0 ? "For \(FailoverWords.span(unseen)), nothing was observed." : nil,
            ],
            [
                alarm,
                affected.isEmpty
                    ? nil
                    : "Of the watched queues, \(affected.listed) \(affected.count == 1 ? "was" : "were") affected.",
            ],
            [
                clients.map {
                    "Of \($0.confirmed.counting("confirmed test message")), "
                        + ($0.lost == 0 ? "none was" : $0.lost == 1 ? "1 was" : "\($0.lost.grouped) were") + " lost."
                },
                log.events.first { $0.kind == .split }.map { "From \(clock(logged: $0.at)) there was a split brain." },
                restartedApart.map {
                    "\($0) restarted after it was cut off. On RabbitMQ 3 this discards data held only on its side, such as "
                        + "messages of mirrored queues."
                },
            ],
            [lasting.isEmpty ? nil : "At the end: \(listed(lasting.map { String($0.sentence.dropLast()) }))."],
        ]
        return lines.map { $0.compactMap { $0 }.joined(separator: " ") }.filter { !$0.isEmpty }
    }

    private func listed(_ parts: [String]) -> String {
        parts.prefix(3).joined(separator: "; ") + (parts.count > 3 ? "; and \((parts.count - 3).grouped) more" : "")
    }

    /// What happened to each node. The moments in which it passed from one state to another are left to the table.
    private func absences(_ nodes: [Absence]) -> [String] {
        let known = nodes.filter(\.isKnown)
        let absences = known.map(\.node).distinctNames.map { name in
            let all = known.filter { $0.node == name }
            let long = all.filter(\.isLong)
            let shown = long.isEmpty ? [all[0]] : Array(long.prefix(3))
            return "\(name) was \(shown[0].state) from \(shown[0].from) for \(shown[0].length)"
                + shown.dropFirst().map { ", later \($0.state) for \($0.length)" }.joined()
        }
        let verbs: [ClusterTimeline.Event.Kind: String] = [
            .restarted: "restarted", .removed: "was removed", .joined: "joined",
        ]
        return absences
            + log.events.compactMap { event in
                verbs[event.kind].map { "\(event.node) \($0) by \(clock(logged: event.at))" }
            }
    }

    /// A node of RabbitMQ 3 that has restarted after a partition, by itself or not. It then takes the other side's data.
    private var restartedApart: String? {
        guard let broker = last.capabilities, broker.product == .rabbitMQ, broker.mirrorsQueues else { return nil }
        return log.nodes.first { node in
            let states = log.periods(ofNode: node.name).map(\.state)
            return node.isServing && zip(states, states.dropFirst()).contains { $0 == .cutOff && $1 == .down }
        }?.name
    }

    private func clock(_ seconds: Double) -> String { LocalClock(offset: offset).time(seconds, decimals: 1) }
    private func clock(_ time: Duration) -> String { clock(last.wallClock + time / .seconds(1)) }

    private func clock(logged time: Double) -> String { clock(log.wallClock(at: time)) }

    private func escaped(_ text: String) -> String {
        text.visible.map { "\\|<[*`".contains($0) ? "\\\($0)" : String($0) }.joined()
    }

    private func table(_ heads: [String], _ rows: [[String]], otherwise: String = "Nothing.") -> String {
        guard !rows.isEmpty else { return otherwise }
        let filled = heads.indices.filter { column in rows.contains { !$0[column].isEmpty } }
        return ([heads, heads.map { _ in "---" }] + rows)
            .map { row in "| " + filled.map { escaped(row[$0]) }.joined(separator: " | ") + " |" }
            .joined(separator: "\n")
    }

    /// A time in which a node or a link was not well, in words.
    private struct Absence {
        let node, state, from, length, evidence: String
        let isKnown, isLong: Bool
    }

    private var nodes: [Absence] {
        let names = Set(log.nodes.map(\.name)).union(log.events.filter { $0.kind == .removed }.map(\.node))
        let gaps = Set(log.unobserved.map(\.from))
        // A start takes a moment, and a time that was not observed has a line of its own.
        func isNotable(_ period: ClusterLog.Period) -> Bool {
            if period.state == .unknown { return !gaps.contains(period.from) && period.least >= 5_000 }
            return period.state != .starting || period.least >= 1_000
        }
        let ofNodes = names.sorted().flatMap { name in log.periods(ofNode: name).filter(isNotable).map { (name, $0) } }
        let ofLinks = log.linkPeriods.map {
            ("The link " + ($0.begin.link ?? []).sorted().joined(separator: " – "), $0)
        }
        return (ofNodes + ofLinks).sorted { $0.1.from < $1.1.from }.map { name, period in
            let isSlow = if case .link(_, _, .slow)? = period.begin.fault { true } else { false }
            return Absence(
                node: name, state: period.state?.rawValue ?? (isSlow ? "slow" : "cut"), from: begin(of: period),
                length: length(of: period), evidence: period.begin.isInjected ? "injected" : period.begin.text,
                isKnown: period.state != .unknown, isLong: period.least >= 3_000)
        }
    }

    private func begin(of period: ClusterLog.Period) -> String {
        let isVague = period.isBeginUnknown || period.state != .unknown && period.from - period.begin.earliest > 3_000
        return (isVague ? "before " : "") + clock(logged: period.from)
    }

    private func length(of period: ClusterLog.Period) -> String {
        let least = period.state == .unknown ? (period.end?.at ?? log.now) - period.from : period.least
        let end = period.end == nil && log.now - period.until < 12_000 ? ", to the end" : ""
        guard log.isPolled, period.state != .unknown else { return FailoverWords.span(least) + end }
        guard least >= 100 || period.most != nil else { return "an unknown time" }
        let back = log.events.first {
            period.most == nil && period.state != nil && period.begin.queue == nil && $0.at > period.from
                && $0.node == period.begin.node && $0.state == .running
        }.map { " (back by \(clock(logged: $0.at)))" }
        return FailoverWords.length(least: least, most: period.most) + (back ?? end)
    }

    /// What each failure did to each watched queue. A timeline keeps a minute of confirms, so each has its own state.
    private var queues: [[String]] {
        guard !log.isPolled else {
            let periods = log.knownQueues.filter { !$0.id.name.hasPrefix(ProbeReading.prefix) }.flatMap { queue in
                log.periods(of: queue).map { (queue.id.name, $0) }
            }
            return periods.sorted { $0.1.from < $1.1.from }.map { name, period in
                [name, "\(begin(of: period)) on \(period.begin.node)", length(of: period), "not measured"]
            }
        }
        let incidents = last.clusterLog.incidents
        return incidents.enumerated().flatMap { number, incident -> [[String]] in
            let next = incidents.dropFirst(number + 1).first?.earliest ?? .infinity
            let until = min(next, incident.at + 50_000)
            let place = max(
                moments.lastIndex { $0.timeline.now < until } ?? 0,
                moments.firstIndex { $0.timeline.now >= incident.at } ?? 0)
            let timeline = FailoverTimeline(recording.past.state(at: place).clusterLog, width: 1, incident: incident)
            let failure =
                "\(clock(last.clusterLog.wallClock(at: incident.at))) \(incident.cause.subject) \(incident.verb(nil))"
            // The outages of the probe's queues are measured, and stand with its messages.
            return timeline.queues.filter { !$0.id.name.hasPrefix(ProbeReading.prefix) }.filter {
                $0.leaderlessTime != nil || $0.outage.gap != nil || $0.wasDown
            }.map { queue in
                let down = FailoverWords.downTime(queue, precision: timeline.precision)
                return [
                    queue.id.name, failure,
                    queue.leaderlessTime != nil ? FailoverWords.leadership(queue) : down ?? Figures.notProvided,
                    queue.isMeasured ? FailoverWords.outage(queue) : "not measured",
                ]
            }
        }
    }

    private var messages: String {
        guard let clients else { return "Not counted: no probe ran." }
        let counts =
            "Of Warren's own messages, \(clients.confirmed.grouped) were confirmed, \(clients.lost.grouped) "
            + "lost and \(clients.duplicated.grouped) delivered twice."
        guard let probe = last.probe else { return counts }
        let lines = probe.nodes.map { ("through " + $0.name, $0) } + probe.queues.map { ("in " + $0.name, $0) }
        let rows = lines.flatMap { name, line in
            line.outages.map { outage in
                let length = FailoverWords.span((outage.to ?? probe.end) - outage.from)
                return [
                    name, clock(Duration(recorded: outage.from)), length + (outage.to == nil ? ", to the end" : ""),
                ]
            }
        }
        let overdue = probe.awaited > 0 ? " \(probe.awaited.grouped) were still overdue at the end." : ""
        return counts + overdue + "\n\n"
            + table(["No confirm", "From", "For"], rows, otherwise: "The probe measured no outage.")
    }

    private var peaks: [[String]] {
        let figures: [(String, (MonitorState) -> Int?, (Int) -> String)] = [
            ("Messages ready", { $0.overview.value?.queueTotals.messagesReady?.value }, { $0.grouped }),
            ("Unacknowledged", { $0.overview.value?.queueTotals.messagesUnacknowledged?.value }, { $0.grouped }),
            ("Connections", { $0.overview.value?.objectTotals.connections }, { $0.grouped }),
            ("Memory of one node", { $0.nodes.value?.compactMap(\.memUsed).max() }, { Figures.bytes($0) }),
        ]
        return figures.compactMap { name, read, write in
            moments.compactMap { moment in read(moment.state).map { ($0, moment.state.time) } }.max { $0.0 < $1.0 }
                .map { [name, write($0), clock($1)] }
        }
    }

    private var gaps: [String] {
        var gaps = ["What became of the applications' own messages: only their publishers and consumers know."]
        if let total = last.queues.value?.totalCount, total > last.watched.count {
            gaps.append("The leaders of \((total - last.watched.count).grouped) queues that were not watched.")
        }
        if log.hasDroppedEvents { gaps.append("Durations of the oldest failures: only the timeline has all events.") }
        if last.areStatisticsOff { gaps.append("Rates and memory: the broker's statistics are off.") }
        gaps += log.unobserved.map {
            "Anything from \(clock(logged: $0.from)) to \(clock(logged: $0.until)): "
                + "no node answered, or the console was not running."
        }
        var since: Duration?
        for (place, moment) in moments.enumerated() {
            let isOld = moment.state.status != .live || moment.state.cluster.hasHangingLists
            if isOld, since == nil { since = moment.state.queues.sampledAt ?? moment.state.time }
            guard !isOld || place == moments.count - 1, let start = since.take(),
                moment.state.time - start > .seconds(10)
            else { continue }
            gaps.append("Rates and lists from \(clock(start)) to \(clock(moment.state.time)): none were reported.")
        }
        if recording.isCutOff { gaps.append("Anything after \(clock(last.time)): the file is truncated.") }
        return gaps
    }
}
