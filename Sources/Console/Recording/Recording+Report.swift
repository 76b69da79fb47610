import Diagnosis
import DrillModel
import Foundation
import ManagementModel
import Monitor
import Terminal

extension Recording {
    /// The incident as Markdown: outages, messages, timeline, peaks, and what was not measured.
    /// - Parameter utcOffset: How far the reader's clock is ahead of UTC.
    public func report(utcOffset: Duration) -> String {
        Report(recording: self, offset: utcOffset, last: past.state(at: past.moments.count - 1)).text
    }
}

private struct Report {
    let recording: Recording
    let offset: Duration
    let last: MonitorState

    private var moments: [Moment] { recording.past.moments }

    var text: String {
        let start = last.wallClock + moments[0].state.time / .seconds(1)
        let end = last.wallClock + last.time / .seconds(1)
        let day = Date(timeIntervalSince1970: start + offset / .seconds(1)).formatted(.iso8601.year().month().day())
        let zone = offset == .zero ? "UTC" : "UTC\(offset < .zero ? "" : "+")\((offset / .seconds(3_600)).formatted())"
        let timeline = recording.events.filter { !$0.subject.hasPrefix(ProbeReading.prefix) }.sorted {
            $0.time < $1.time
        }.map { [clock($0.time), $0.subject, $0.text] }
        let (nodes, queues) = (nodes, queues)
        let scope =
            "\(last.capabilities?.title ?? "The broker") was watched on \(day) from \(clock(start)) to \(clock(end)) \(zone)."
        return [
            "# Incident on \(escaped(recording.broker))",
            ([scope] + summary(nodes, queues)).map { "- " + escaped($0) }.joined(separator: "\n"),
            "## Nodes",
            table(["Node", "State", "From", "For"], nodes.map { [$0.node, $0.state, $0.from, $0.length] }),
            "## Queues", table(["Queue", "Failure", "Without a leader or node", "Without confirms"], queues),
            "## Messages", messages,
            "## Timeline", table(["Time", "Subject", "What happened"], timeline),
            "## Peaks", table(["Figure", "Peak", "At"], peaks),
            "## Not measured", gaps.map { "- " + $0 }.joined(separator: "\n"),
        ].joined(separator: "\n\n")
    }

    /// At most four lines, for a ticket.
    private func summary(_ nodes: [Absence], _ queues: [[String]]) -> [String] {
        func listed(_ parts: [String], separator: String) -> String {
            parts.prefix(3).joined(separator: parts.count == 2 && separator == ", " ? " and " : separator)
                + (parts.count > 3 ? "\(separator)and \((parts.count - 3).grouped) more" : "")
        }
        let absences = nodes.map { "\($0.node) was \($0.state) from \($0.from) for \($0.length)" }
        let affected = queues.compactMap(\.first).distinctNames
        let unseen = unobserved.reduce(Duration.zero) { $0 + ($1.upperBound - $1.lowerBound) }
        let lasting = Verdict(last.problems).alarms.map { String($0.problem.sentence.dropLast()) }
        return [
            (absences.isEmpty ? "No node was seen to fail" : listed(absences, separator: "; ")) + "."
                + (unseen > .zero
                    ? " For \(FailoverWords.span(unseen / .milliseconds(1))), nothing was observed." : ""),
            affected.isEmpty
                ? nil
                : "Of the watched queues, \(listed(affected, separator: ", ")) \(affected.count == 1 ? "was" : "were") affected.",
            last.recording.clients.map {
                "Of \($0.confirmed.counting("confirmed test message")), \($0.lost.grouped) \($0.lost == 1 ? "was" : "were") lost."
            },
            lasting.isEmpty ? nil : "At the end: \(listed(lasting, separator: "; ")).",
        ].compactMap { $0 }
    }

    /// The times in which no node answered the console.
    private var unobserved: [ClosedRange<Duration>] {
        var (spans, start): ([ClosedRange<Duration>], Duration?) = ([], nil)
        for (place, moment) in moments.enumerated() {
            let state = moment.state
            let pulses = state.clusterNodes.map { state.cluster.heartbeat(of: $0.name)?.answer }
            let isBlind =
                !pulses.isEmpty && pulses.allSatisfy { $0 == .silent || $0 == .refused }
                || state.status.error != nil && !pulses.contains(.answers)
            if isBlind { start = start ?? moments[max(0, place - 1)].state.time }
            guard !isBlind || place == moments.count - 1, let from = start.take(), from < state.time else { continue }
            spans.append(from...state.time)
        }
        return spans
    }

    private func clock(_ seconds: Double) -> String { String(FailoverWords.clock(seconds, offset: offset).prefix(10)) }
    private func clock(_ time: Duration) -> String { clock(last.wallClock + time / .seconds(1)) }

    private func escaped(_ text: String) -> String {
        text.visible.map { "\\|<[*`".contains($0) ? "\\\($0)" : String($0) }.joined()
    }

    private func table(_ heads: [String], _ rows: [[String]]) -> String {
        guard !rows.isEmpty else { return "Nothing." }
        return ([heads, heads.map { _ in "---" }] + rows.map { $0.map(escaped) })
            .map { "| " + $0.joined(separator: " | ") + " |" }.joined(separator: "\n")
    }

    /// A time in which a node did not run, in words.
    private struct Absence {
        let node, state, from, length: String
    }

    private var nodes: [Absence] {
        var spells: [(node: ClusterNode, from: Duration, to: Duration?)] = []
        for moment in moments {
            for node in moment.state.clusterNodes {
                let open = spells.lastIndex { $0.node.name == node.name && $0.to == nil }
                guard node.state != open.map({ spells[$0].node.state }) ?? .running else { continue }
                let time = node.since.map(Duration.init(recorded:)) ?? moment.state.time
                if let open { spells[open].to = time }
                if node.state != .running { spells.append((node, time, nil)) }
            }
        }
        // A node that thaws is apart from the others for a moment.
        return spells.filter { $0.node.state != .starting || ($0.to ?? last.time) - $0.from >= .seconds(1) }.map {
            node, from, to in
            let length = FailoverWords.span(((to ?? last.time) - from) / .milliseconds(1))
            let doubt = both(node.since, node.notBefore).map { $0 - $1 }.flatMap {
                $0 > 3_000 ? ", and up to \(FailoverWords.span($0)) before" : nil
            }
            let wasSoAtFirst = node.since == nil && from == moments[0].state.time
            return Absence(
                node: node.name, state: node.state.rawValue, from: (wasSoAtFirst ? "before " : "") + clock(from),
                length: (wasSoAtFirst ? "at least " : "") + length + (to == nil ? ", to the end" : "") + (doubt ?? ""))
        }
    }

    /// What each failure did to each watched queue. A timeline keeps a minute of confirms, so each has its own state.
    private var queues: [[String]] {
        let losses = last.recording.losses
        return losses.enumerated().flatMap { number, loss -> [[String]] in
            let next = losses.dropFirst(number + 1).first?.earliest ?? .infinity
            let until = last.recordsTimeline ? min(next, loss.at + 50_000) : next
            let place = max(
                moments.lastIndex { $0.timeline.now < until } ?? 0,
                moments.firstIndex { $0.timeline.now >= loss.at } ?? 0)
            let timeline = FailoverTimeline(recording.past.state(at: place).recording, width: 1, loss: loss)
            let failure = "\(clock(last.recording.wallClock(at: loss.at))) \(loss.cause.subject) \(loss.verb(nil))"
            // The outages of the probe's queues are measured, and stand with its messages.
            return timeline.queues.filter { !$0.id.name.hasPrefix(ProbeReading.prefix) }.filter {
                $0.leaderlessTime != nil || $0.outage.gap != nil || $0.wasDown
            }.map {
                queue in
                let down = FailoverWords.downTime(queue, precision: timeline.precision)
                return [
                    queue.id.name, failure,
                    queue.leaderlessTime != nil ? FailoverWords.leadership(queue).0 : down ?? Figures.notProvided,
                    queue.isMeasured ? FailoverWords.outage(queue, timeline).0 : "not measured",
                ]
            }
        }
    }

    private var messages: String {
        guard let clients = last.recording.clients else { return "Not counted: no probe ran." }
        let counts =
            "Of Warren's own messages \(Figures.exact(clients.confirmed)) were confirmed, \(Figures.exact(clients.lost)) "
            + "lost and \(Figures.exact(clients.duplicated)) delivered twice."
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
        let overdue = probe.awaited > 0 ? " \(Figures.exact(probe.awaited)) were still overdue at the end." : ""
        return counts + overdue + "\n\n" + table(["No confirm", "From", "For"], rows)
    }

    private var peaks: [[String]] {
        let figures: [(String, (MonitorState) -> Int?, (Int) -> String)] = [
            ("Messages ready", { $0.overview.value?.queueTotals.messagesReady?.value }, Figures.exact),
            ("Unacknowledged", { $0.overview.value?.queueTotals.messagesUnacknowledged?.value }, Figures.exact),
            ("Connections", { $0.overview.value?.objectTotals.connections }, Figures.exact),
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
            gaps.append("The leaders of \(Figures.exact(total - last.watched.count)) queues that were not watched.")
        }
        if last.areStatisticsOff { gaps.append("Rates and memory: the broker's statistics are off.") }
        gaps += unobserved.map {
            "Anything from \(clock($0.lowerBound)) to \(clock($0.upperBound)): no node answered the console."
        }
        var since: Duration?
        for (place, moment) in moments.enumerated() {
            let isOld = moment.state.status != .live || moment.state.cluster.hasHangingLists
            if isOld, since == nil { since = moment.state.queues.sampledAt ?? moment.state.time }
            guard !isOld || place == moments.count - 1, let start = since.take(),
                moment.state.time - start > .seconds(10)
            else { continue }
            gaps.append("Rates and lists from \(clock(start)) to \(clock(moment.state.time)): the broker gave none.")
        }
        if recording.isCutOff { gaps.append("Anything after \(clock(last.time)): the file is cut off.") }
        return gaps
    }
}
