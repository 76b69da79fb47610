import Testing
import WarrenDiagnosis
import WarrenManagementModel

extension Watch {
    fileprivate var uses: [String: QueueUse] {
        Dictionary(uniqueKeysWithValues: diagnosis.queueUses.map { ($0.key.name, $0.value) })
    }

    fileprivate var unused: [String] { uses.filter { ![.used, .awaitsHistory].contains($0.value) }.keys.sorted() }
}

@Suite("unused queues")
struct QueueUseTests {
    private func watch(_ build: (inout Scene) throws -> Void) throws -> Watch {
        var watch = Watch(findsQueueUses: true)
        try watch.pass(130, build)
        return watch
    }

    @Test("a queue is unused for the time in which it was seen without messages, consumers and traffic")
    func quiet() throws {
        let watch = try watch { scene in
            scene.queue("old", acked: 500)
            if scene.time >= 50 { scene.queue("new") }
            if scene.time >= 100 { scene.queue("newest") }
            scene.queue("backlog", ready: 1)
            scene.consumed("served")
            scene.queue("batch", acked: scene.time < 20 ? 0 : 40)
            scene.polled("polled", rejected: 0)
            if scene.time < 20 { scene.consumed("restarting") } else { scene.queue("restarting") }
        }
        #expect(watch.unused == ["new", "old"])
        #expect(watch.uses["old"] == .unused(for: 120) && watch.uses["new"] == .unused(for: 70))
    }

    @Test("an idle queue is not judged before its history has been read")
    func history() throws {
        var watch = Watch(findsQueueUses: true)
        try watch.pass(10) { $0.queue("idle") }
        #expect(watch.uses == ["idle": .awaitsHistory])
        #expect(watch.diagnosis.requests == [.queue(QueueID(vhost: "/", name: "idle"))])
    }

    @Test(
        "the target of a shovel is not unused, also if the shovel names a host", arguments: ["amqp://", "amqp://mq-1"])
    func shovel(uri: String) throws {
        let shovel = try ShovelInfo(fields: [
            "vhost": "/", "name": "bridge", "state": "running", "src_uri": "amqp://abroad", "src_queue": "outbox",
            "dest_uri": .string(uri), "dest_queue": "inbox",
        ])
        let watch = try watch { scene in
            scene.queue("inbox")
            scene.queue("old")
            scene.readings = [.shovels([shovel])]
        }
        #expect(watch.unused == ["old"])
    }

    @Test("no queue is unused while a node is down, or soon after it has returned")
    func failedNode() throws {
        var watch = Watch(findsQueueUses: true)
        func pass(_ seconds: Int, peer: NodeState) throws -> [String] {
            try watch.pass(seconds) {
                $0.nodes.append(NodeReport(Scene.node("mq-2"), state: peer))
                $0.queue("jobs")
            }
            return watch.unused
        }
        #expect(try pass(300, peer: .down) == [])
        #expect(try pass(100, peer: .running) == [])
        #expect(try pass(100, peer: .running) == ["jobs"])
    }

    @Test("a queue that waits for retries, dead letters, unroutable messages or an MQTT client is not unused")
    func standbys() throws {
        let manyTargets = (0..<40).map { "copy-\($0)" }
        let watch = try watch { scene in
            scene.consumed("jobs", ["x-dead-letter-exchange": "bin"])
            scene.exchange("bin", "fanout", to: manyTargets)
            for name in manyTargets { scene.queue(name) }
            scene.queue(
                "later", ["x-message-ttl": 5_000, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "jobs"])
            scene.queue("jobs_error")
            scene.exchange("shop", policy: "else")
            scene.exchange("else", "fanout", to: ["strays"])
            scene.policies = [
                try PolicyInfo(fields: [
                    "vhost": "/", "name": "else", "pattern": "^shop$", "apply-to": "exchanges", "priority": 0,
                    "definition": .object(["alternate-exchange": "else"]),
                ])
            ]
            scene.queue("strays")
            scene.queue("log", ["x-queue-type": "stream"])
            scene.queue("mqtt-subscription-sensorqos1")
            scene.queue("abandoned", ["x-dead-letter-exchange": "bin"])
        }
        #expect(watch.unused == ["abandoned"])
    }

    @Test("a queue is not unused if the dead letters of another one reach it by their own routing key")
    func defaultExchange() throws {
        let watch = try watch { scene in
            scene.consumed("work", ["x-dead-letter-exchange": ""])
            scene.exchange("shop", "direct", to: ["work"])
            scene.queue("key")
            scene.queue("old", ["x-dead-letter-exchange": ""])
        }
        #expect(watch.unused == ["old"])
    }

    @Test(
        "without the routes, an idle queue is neither used nor unused",
        arguments: [Source.bindings, .policies, .shovels])
    func unknown(source: Source) throws {
        let watch = try watch { scene in
            scene.queue("idle")
            scene.readings = [.failed(source, reason: "HTTP 403")]
        }
        #expect(watch.uses.isEmpty)
    }
}
