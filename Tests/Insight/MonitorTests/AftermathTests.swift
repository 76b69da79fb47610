import Testing
import WarrenCluster
import WarrenManagementModel

@testable import WarrenDiagnosis
@testable import WarrenMonitor

/// Node b fails after 60 s, and is back after 70 s. The lists are read every 10 s.
@Suite struct AftermathTests {
    /// Who uses the broker, and which nodes lead its six queues.
    private struct Scene {
        var clients = ["checkout", "worker", "worker"]
        /// What the diagnosis misses on the first queue.
        var missing: [Activity.Kind] = []
        var leaders = ["a", "b", "c", "a", "b", "c"]

        var absences: [Absence] {
            let failure = Disruption(event: .nodeFailure("b"), began: 60, ended: 61)
            return missing.map {
                Absence(
                    queue: QueueID(vhost: "/", name: "q0"), kind: $0, disruption: failure, stoppedAt: 60, clients: [])
            }
        }

        var readings: [Reading] {
            let queues = leaders.enumerated().map { QueueInfo.placed("q\($0)", .quorum, on: [$1]) }
            let connections = clients.enumerated().map { place, name in
                var connection = ConnectionInfo(name: "socket \(place)")
                connection.clientProperties = ["connection_name": .string(name)]
                return connection
            }
            return [.queues(queues), .connections(connections)]
        }
    }

    private func text(at end: Int, _ change: (inout Scene, _ time: Int) -> Void) -> String? {
        var watch = AftermathWatch()
        var state = MonitorState(endpoints: [])
        let events: [ClusterTimeline.Event] = [
            .init(at: 60_500, kind: .nodeDown, node: "b"), .init(at: 70_000, kind: .nodeServing, node: "b"),
        ]
        for time in stride(from: 0, through: end, by: 10) {
            let now = Double(time)
            let nodes = ["a", "b", "c"].map { ClusterTimeline.Node(name: $0, state: .running) }
            state.clusterLog.merge(
                ClusterTimeline(
                    now: Milliseconds(seconds: now), wallClock: now, nodes: nodes,
                    events: events.filter { $0.at.inSeconds <= now }))
            var scene = Scene()
            change(&scene, time)
            for reading in scene.readings { watch.record(reading, at: now) }
            state.aftermath = watch.evaluate(state, absences: scene.absences, at: now)
        }
        return state.aftermath.text
    }

    @Test("it names the clients, the consumers and the publishing that have not returned")
    func missing() {
        let text = text(at: 100) { scene, time in
            if time > 60 { scene = Scene(clients: ["worker"], missing: [.consumers, .traffic]) }
        }
        #expect(
            text
                == "checkout and worker have not reconnected. Consumers are missing on q0. Publishing to q0 has not resumed."
        )
    }

    @Test(
        "it says nothing while clients may still be reconnecting, and nothing long afterwards", arguments: [70, 1_000])
    func outsideItsTime(end: Int) {
        #expect(text(at: end) { scene, time in if time > 60 { scene.clients = [] } } == nil)
    }

    @Test(
        "a client that has come back and leaves later is not put down to the incident"
    )
    func laterChanges() {
        let text = text(at: 200) { scene, time in
            if time > 120 { scene.clients = [] }
        }
        #expect(text == "All clients are back (3 connections).")
    }

    @Test("a client that had only just connected is neither missed nor counted as back")
    func newcomer() {
        #expect(text(at: 100) { scene, time in if time == 60 { scene.clients.append("cron") } } == nil)
    }

    @Test("it advises rebalancing only if the incident has crowded the leaders", arguments: [true, false])
    func leaders(wereEven: Bool) {
        let text = text(at: 100) { scene, time in
            if time > 60 || !wereEven { scene.leaders = ["a", "a", "a", "a", "a", "c"] }
        }
        #expect(
            text
                == (wereEven
                    ? "a leads 5 of 6 quorum queues: rebalance the leaders." : "All clients are back (3 connections)."))
    }
}
