import Testing
import WarrenDiagnosis
import WarrenManagementModel

extension Watch {
    fileprivate var changes: [String] { diagnosis.log.changes.map { "\($0.name): \($0.text)" } }
}

struct ChangeTests {
    @Test("a deleted queue, a deleted policy, a new binding and a purge are one change each")
    func changes() throws {
        let watch = try Watch(minutes: 2) {
            let isBefore = $0.time < 60
            $0.queue("jobs.dlq", ready: isBefore ? 7 : 0, unread: isBefore ? 0 : 7)
            $0.exchange("shop", to: isBefore ? ["old"] : ["jobs.dlq"])
            guard isBefore else { return }
            $0.queue("old", ready: 3)
            $0.policies = [PolicyInfo(vhost: "/", name: "cap", pattern: "^x", definition: ["max-length": 5])]
        }
        #expect(
            watch.changes == [
                "cap: policy deleted; it had max-length=5",
                "jobs.dlq: about 7 messages vanished without a delivery, as in a purge",
                "jobs.dlq: bound to shop with the key key", "old: queue deleted with about 3 ready messages",
            ])
    }

    @Test("temporary queues, restarts of a worker and a backlog whose deliveries are counted late are no changes")
    func routine() throws {
        let watch = try Watch(minutes: 10) {
            $0.queue("reply.\($0.time)", more: ["exclusive": true])
            $0.exchange("replies", to: ["reply.\($0.time)"])
            $0.queue("jobs")
            if $0.time % 120 < 100 { $0.consumer("restarting", of: "jobs") }
            $0.consumed(
                "batch", ready: $0.time < 60 ? 500 : 0, acked: $0.time < 70 ? 0 : 500, unread: $0.time == 60 ? 500 : 0)
        }
        #expect(watch.changes.isEmpty)
    }

    @Test("workers that start on demand are reported once in each direction")
    func onDemand() throws {
        let watch = try Watch(minutes: 30) {
            $0.queue("jobs")
            if $0.time % 300 < 120 { $0.consumer("worker", of: "jobs") }
        }
        #expect(watch.changes == ["jobs: consumers 1 → 0", "jobs: consumers 0 → 1"])
    }

    @Test(
        "the queues of a list that fails, or of a vhost that is closed for a while, are not deleted",
        arguments: [true, false])
    func incompleteLists(fails: Bool) throws {
        var closed = try VhostInfo(fields: ["name": "/"])
        closed.isClosed = true
        let watch = try Watch(minutes: 3) {
            guard (60..<120).contains($0.time) else { return $0.queue("jobs") }
            $0.readings = [fails ? .failed(.queues, reason: "500") : .vhosts([closed])]
        }
        #expect(watch.changes.isEmpty)
    }

    @Test("a deleted vhost is one change, without those of its queues")
    func deletedVhost() throws {
        let watch = try Watch(minutes: 2) {
            let isBefore = $0.time < 60
            let shop = try VhostInfo(fields: ["name": "shop", "messages": 40])
            $0.readings = [.vhosts(isBefore ? [VhostInfo(name: "/"), shop] : [VhostInfo(name: "/")])]
            if isBefore { $0.queue("orders", ready: 40, more: ["vhost": "shop"]) }
        }
        #expect(watch.changes == ["shop: vhost deleted with about 40 messages"])
    }

    @Test("a loss cites the deletion of the dead-letter queue, and is not dated before it")
    func citation() throws {
        let watch = try Watch(minutes: 12) {
            $0.consumed(
                "jobs", ["x-dead-letter-exchange": "dead", "x-dead-letter-routing-key": "key"], acked: 9 * $0.time,
                rejected: $0.time)
            $0.exchange("dead", to: $0.time < 600 ? ["parked"] : [])
            guard $0.time < 600 else { return }
            $0.queue("parked", ready: $0.time, unread: -$0.time)
            $0.queue("unrelated")
        }
        let loss = try #require(watch.diagnosis.log.open.first { $0.kind == .deadLettersLost })
        #expect(loss.begin == 600 && loss.precedingChanges.map(\.name) == ["parked"])
    }

    @Test("a broker that comes back empty under another name is critical for an hour")
    func replaced() throws {
        func build(_ scene: inout Scene) {
            scene.overview["node"] = scene.time < 60 ? "rabbit@3f2a" : "rabbit@9c1e"
            if scene.time < 60 { scene.queue("orders") } else { scene.clusterID = "second" }
        }
        var watch = try Watch(minutes: 60, build)
        #expect(watch.alarms == ["critical node-replaced rabbit@9c1e"] && watch.changes.isEmpty)
        try watch.pass(120, build)
        #expect(watch.alarms.isEmpty)
    }

    @Test("another node behind the same load balancer is no replacement")
    func loadBalancer() throws {
        let watch = try Watch(minutes: 5) {
            $0.overview["node"] = .string("rabbit@mq-\($0.time / 60 % 3)")
            $0.queue("orders")
        }
        #expect(watch.raised.isEmpty)
    }
}
