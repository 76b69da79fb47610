import Testing
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenReports

@testable import WarrenConsoleApp

/// A watcher's notifier, which gets a state of the fixture every five seconds.
private struct Night {
    private var notifier: WatchNotifier
    private var examiner = Examiner()
    private var time = Duration.seconds(60)
    private let fixture = Fixture.monitor(queues: [
        Fixture.queue("mail", .classic, ready: 0, unacked: 0, rates: (0, 0, 0), consumers: 1)
    ])

    init(sendsEnds: Bool = false) { notifier = WatchNotifier(of: "production", sendsEnds: sendsEnds) }

    /// Returns the kinds of the notices in that time.
    mutating func pass(_ seconds: Int, _ change: (inout MonitorState) -> Void = { _ in }) -> [Notice.Kind] {
        (0..<seconds / 5).flatMap { _ in
            time += .seconds(5)
            var state = fixture
            state.time = time
            change(&state)
            examiner.examine(&state)
            let check = Check(state, muting: Muting(nil, lossyQueues: [], state), vhost: nil)
            return notifier.observe(check, state).map(\.kind)
        }
    }
}

struct WatchNotifierTests {
    private func raiseAlarm(_ state: inout MonitorState) { state.nodes.value?[0].memAlarm = true }
    private func refuse(_ state: inout MonitorState) {
        state.status = .unreachable(.timedOut("mq", after: .seconds(5)))
    }

    @Test("a problem that exists at the start is sent once, and its end only on request", arguments: [true, false])
    func existingProblem(sendsEnds: Bool) {
        var night = Night(sendsEnds: sendsEnds)
        #expect(night.pass(400, raiseAlarm) == [.problem])
        #expect(night.pass(120) == (sendsEnds ? [.ended] : []))
    }

    @Test("a check lists the problems that it has found beside the part that it could not see")
    func partlyUnknown() {
        var state = Fixture.monitor()
        state.nodes.error = .forbidden("the list of nodes", tagNeeded: "monitoring")
        var examiner = Examiner()
        examiner.examine(&state)
        let lines = Check(state, muting: Muting(nil, lossyQueues: [], state), vhost: nil).lines
        #expect(
            lines.contains { $0.contains("queue payments") } && lines.contains { $0.hasPrefix("not checked: nodes") })
    }

    @Test("a notice names the vhost if the broker has several")
    func vhost() {
        let calls = Verdict(Fixture.monitor().examined.problems).alarms.map { Bell.Call(context: nil, line: $0) }
        for hasSeveral in [true, false] {
            let lines = Notice(calls, on: "production", hasSeveralVhosts: hasSeveral)?.lines ?? []
            #expect(lines.contains { $0.hasPrefix("production: payments in /: ") } == hasSeveral)
        }
    }

    @Test("a problem that pauses for half a minute has not ended")
    func flapping() {
        var night = Night(sendsEnds: true)
        #expect(night.pass(60, raiseAlarm) + night.pass(30) + night.pass(120, raiseAlarm) == [.problem])
    }

    @Test("a verdict is sent once if it stays unknown for two minutes, and not for a short restart")
    func unknown() {
        var night = Night()
        #expect(night.pass(30) + night.pass(100, refuse) + night.pass(30) + night.pass(115, refuse) == [])
        #expect(night.pass(600, refuse) == [.unknown])
        #expect(night.pass(30) == [.known])
    }
}
