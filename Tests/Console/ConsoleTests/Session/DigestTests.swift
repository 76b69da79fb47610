import Foundation
import Testing
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenRecording
@testable import WarrenReports

/// The events of a night that begins at midnight. Times are seconds.
private struct Night {
    typealias Topic = LoggedEvent.Topic
    var events = [LoggedEvent(time: 0, kind: .console, level: .plain, subject: "console", text: "started watching")]
    var open: [LoggedEvent] = []

    /// Adds the events of something that lasts from one time to another, or to the end.
    mutating func add(
        _ scope: Topic.Scope, _ subject: String, _ headline: String, from: Double, to: Double?,
        in vhost: String? = "shop",
        _ change: (inout Topic) -> Void = { _ in }
    ) {
        var topic = Topic(scope, key: "\(scope) \(subject)", headline: headline, since: from)
        change(&topic)
        let level: LoggedEvent.Level = scope == .problem ? .warning : .critical
        var event = LoggedEvent(
            time: from, kind: .problem, level: level, subject: subject, text: headline, vhost: vhost, topic: topic)
        events.append(event)
        guard let to else { return open.append(event) }
        event.time = to
        event.level = .good
        event.topic?.until = to
        events.append(event)
    }

    mutating func change(_ kind: LoggedEvent.Kind, _ subject: String, _ headline: String, at time: Double) {
        let topic = Topic(.change, key: headline, headline: headline, since: time, until: time)
        events.append(
            LoggedEvent(
                time: time, kind: kind, level: .plain, subject: subject, text: headline, vhost: "shop", topic: topic))
    }

    func lines(since start: Double = -.infinity) -> [String] {
        let clock = LocalClock(offset: .zero)
        let digest = Digest(events, open: open, in: start ... .infinity)
        let rows = digest.rows.map {
            [$0.sign, $0.times(on: clock, now: 0), $0.headline, $0.place, $0.figure].joined(separator: " | ")
        }
        return [digest.sentence(on: clock, now: 0)] + rows
    }
}

@Suite("one account of the night")
struct DigestTests {
    @Test("an outage is one row with its queues, and the loss that it leaves is beneath it")
    func incident() {
        var night = Night()
        night.add(.problem, "invoices", "Consumers are too slow", from: 660, to: nil) { $0.figure = "2,601 waiting" }
        night.add(.nodeOutage, "mq-2", "Node was down", from: 600, to: 720, in: nil)
        for number in 1...5 {
            night.add(.queueOutage, "mail.\(number)", "A queue is out of service", from: 605, to: 653)
        }
        night.add(.problem, "mail", "Messages were lost", from: 730, to: 730) {
            $0.lost = 376
            $0.figure = "gone in a restart"
            $0.isAftermath = true
        }
        #expect(
            night.lines() == [
                "Since 00:00: 3 problems, 2 have ended, 1 goes on. There was 1 outage. About 376 messages were lost. Watched throughout.",
                "✖ | 00:10–00:12 | Node was down | mq-2 | 5 queues were unavailable for 48s",
                "└ | 00:12 | Messages were lost | mail in shop | 376 gone in a restart",
                "▲ | 00:11–now | Consumers are too slow | invoices in shop | 2,601 waiting",
            ])
        #expect(Digest(night.events, open: []).failedQueues.count == 5)
    }

    @Test("a problem that comes and goes is one row with its worst figure, and an effect that ends with it has none")
    func recurring() {
        var night = Night()
        for (start, backlog) in [(60.0, 10), (600, 900), (1_200, 50)] {
            night.add(.problem, "orders", "Nothing is consuming", from: start, to: start + 120) {
                $0.figure = "\(backlog) waiting"
                $0.weight = Double(backlog)
            }
        }
        night.add(.problem, "orders.dlq", "Dead letters are arriving", from: 630, to: 750) {
            $0.cause = "problem orders"
        }
        night.add(.problem, "orders.dlq", "Dead letters are arriving", from: 1_230, to: 1_300)
        #expect(
            night.lines().dropFirst() == [
                "▲ | 00:01–00:22 | Nothing is consuming | orders in shop | 900 waiting; with 2 breaks"
            ])
        #expect(night.lines(since: 1_500) == ["Since 00:25: no problem was seen. Watched throughout."])
    }

    @Test("a problem whose end nobody watched is not said to go on, or to have ended")
    func unwatchedEnd() {
        var night = Night()
        night.add(.problem, "orders", "Nothing is consuming", from: 60, to: nil)
        night.open = []
        night.events.append(LoggedEvent(unwatchedFrom: 300, until: 3_900))
        #expect(night.lines()[0] == "Since 00:00: 1 problem, whose end was not seen. Not watched for 60m.")
        #expect(night.lines()[1].hasPrefix("▲ | 00:01–? |"))
    }

    @Test("a loss that two runs have dated differently counts once, and is no effect of a later outage")
    func lossOfTwoRuns() {
        var night = Night()
        for time in [60.0, 73] {
            night.add(.problem, "mail", "Messages were lost", from: time, to: time) {
                $0.lost = 500
                $0.figure = "expired unread"
                $0.isAftermath = true
            }
        }
        night.add(.nodeOutage, "mq-2", "Node was down", from: 150, to: 170, in: nil)
        #expect(night.lines()[1] == "▲ | 00:01 | Messages were lost | mail in shop | 500 expired unread")
    }

    @Test("events that are newer than the last known state count")
    func newerEvents() {
        var night = Night()
        night.add(.problem, "orders", "Nothing is consuming", from: 60, to: 300)
        night.add(.problem, "mail", "Nothing is consuming", from: 240, to: nil)
        night.open = [night.events[1]]
        #expect(night.lines().dropFirst().map { $0.split(separator: " | ")[1] } == ["00:01–00:05", "00:04–now"])
    }

    @Test("twenty queues that are deleted with one key are one row", arguments: [true, false])
    func bulkDeletion(isByWarren: Bool) {
        var night = Night()
        for number in 1...20 {
            if isByWarren { night.change(.action, "tmp.load.\(number)", "You asked to delete the queue", at: 60) }
            night.change(.change, "tmp.load.\(number)", "Queue deleted", at: 70)
        }
        let headline = isByWarren ? "You asked to delete the queue" : "Queue deleted"
        #expect(night.lines().dropFirst() == ["· | 00:01 | \(headline) | tmp.load.* in shop | 20 of them"])
    }

    @Test("the events of version 0.6 are paired by their subjects")
    func earlierEvents() {
        var night = Night()
        night.events += [(60.0, LoggedEvent.Level.warning, "no consumer"), (300, .good, "ended: no consumer")].map {
            LoggedEvent(time: $0, kind: .problem, level: $1, subject: "orders", text: $2)
        }
        night.events.append(
            LoggedEvent(time: 60, kind: .change, level: .warning, subject: "orders", text: "consumers 1 → 0"))
        #expect(night.lines().dropFirst() == ["▲ | 00:01–00:05 | A problem | orders | no consumer"])
    }

    @Test("a flood of changes costs changes, and not the problem before it, and the digest says so")
    func flood() {
        var night = Night()
        night.add(.problem, "payments", "Messages were lost", from: 60, to: 120)
        var history = EventHistory()
        history.add(night.events)
        for number in 0..<3 * EventHistory.maxEvents {
            history.add([
                LoggedEvent(
                    time: 200 + Double(number), kind: .change, level: .plain, subject: "tenant", text: "queue declared")
            ])
        }
        let digest = history.digest(endingWith: nil)
        #expect(history.entries.count <= EventHistory.maxEvents && digest.rows.map(\.place) == ["payments in shop"])
        #expect(
            digest.omission?.hasPrefix("older events are left out") == true
                && digest.omission?.contains("no problem") == true)
    }

    @Test("the panel begins with the digest, its key leads to the timeline, and Enter goes to the moment")
    func panel() throws {
        var state = try Fixture.console(columns: 120, rows: 30)
        _ = state.update(.monitor(state.monitor), at: state.now)
        _ = state.run(line: "events")
        let alarms = state.verdict.alarms.count
        #expect(alarms > 0 && state.list.rows.count == alarms && state.flowingText.contains("\(alarms) problems"))
        _ = state.press(["t"])
        #expect(state.panel == .timeline && state.flowingText.contains("started watching"))
        _ = state.press(["t", .enter])
        #expect(state.panel != .events && state.panel != .timeline)
    }

    @Test(
        "a watcher of one vhost has no events of another, and one of all names the vhost",
        arguments: [nil, "/", "other"])
    func vhosts(vhost: String?) {
        var state = Fixture.monitor().examined
        state.vhosts.value = [VhostInfo(name: "/"), VhostInfo(name: "other")]
        var history = EventHistory(vhost: vhost)
        history.observe(state)
        let ofQueues = history.events.filter { $0.subject == "payments" }
        #expect(
            ofQueues.isEmpty == (vhost == "other") && ofQueues.allSatisfy { $0.textWithVhost.hasSuffix("(vhost /)") })
    }

    @Test("work that stays blocked holds up nobody, and what was skipped meanwhile is counted")
    func blockedOutput() async {
        let outlet = Outlet()
        let gate = DispatchSemaphore(value: 0)
        outlet.run { _ in gate.wait() }
        for _ in 0..<Outlet.maxBacklog + 6 { outlet.run { _ in } }
        #expect(!outlet.isIdle)
        gate.signal()
        outlet.finish()
        let skipped = await withCheckedContinuation { done in outlet.run { done.resume(returning: $0) } }
        #expect(skipped == 7)
    }
}
