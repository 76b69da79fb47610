import Foundation
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenAMQPServer
import WarrenEngine
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTestSupport

@testable import WarrenChanges

@Suite("The executor compares the broker with the plan that was confirmed")
struct LastCheckTests {
    private struct Rig: BrokerClients {
        var permit = Permit()
        let broker: any Inspecting & Administering & Configuring
        let channel: ClientChannel
        let log: ActionLog

        var endpoint: any Inspecting & Administering { broker }
        var mover: (any MessageMoving)? { nil }
        var reportProgress: @Sendable (MoveOrder, MoveTally) -> Void { { _, _ in } }
        var executor: Executor { Executor(self, log: log, lockRefusal: nil) }

        func declare(_ names: String..., type: String = "classic") async throws {
            for name in names {
                try await channel.call(
                    QueueDeclare(queue: name, durable: true, arguments: ["x-queue-type": .string(type)]))
            }
        }

        func publish(_ count: Int, to name: String) async throws {
            let goal = try await ready(name) + count
            channel.onLoop { channel in
                for _ in 0..<count {
                    [UInt8]([1]).withUnsafeBytes { channel.publish(PublishTemplate(routingKey: name), body: $0) }
                }
            }
            try await eventually("the messages") { try await ready(name) == goal ? true : nil }
        }

        func ready(_ name: String) async throws -> Int {
            try await broker.queue(vhost: "/", name: name).messagesReady ?? -1
        }

        func confirmed(_ order: ChangeOrder) async throws -> ChangeOrder {
            order.confirmed(after: try await executor.plan(order))
        }
    }

    private func withRig(_ body: (Rig) async throws -> Void) async throws {
        let folder = try TemporaryFolder()
        let broker = try await RunningBroker.start(NodeConfiguration(name: "warren1@localhost", seed: 1))
        do {
            let connection = try await ClientConnection.open(try AMQPURI("amqp://\(try #require(broker.amqpAddress))"))
            let log = ActionLog(file: URL(filePath: folder.path + "/actions.jsonl"))
            try await body(Rig(broker: broker.endpoint, channel: try await connection.openChannel(), log: log))
            await connection.close()
        } catch {
            try await broker.stop()
            throw error
        }
        try await broker.stop()
    }

    private func id(_ name: String) -> QueueID { QueueID(vhost: "/", name: name) }

    @Test("one message in a queue that was seen as empty stops its deletion", arguments: ["classic", "quorum"])
    func seenAsEmpty(type: String) async throws {
        try await withRig { rig in
            try await rig.declare("jobs", type: type)
            let deletion = try await rig.confirmed(.deleteQueue(id("jobs")))
            try await rig.publish(1, to: "jobs")
            #expect(await rig.executor.carryOut(deletion).surprise?.reason == "messages have arrived in jobs")

            // The deletion itself is conditional too, for a message that arrives after the check.
            await #expect(throws: EndpointError.self) { try await deletion.run(rig).get() }
            #expect(try await rig.ready("jobs") == 1)
        }
    }

    @Test("a new consumer asks again, even after the question about a grown count")
    func newConsumer() async throws {
        try await withRig { rig in
            try await rig.declare("jobs")
            var order = ChangeOrder.deleteQueue(id("jobs"))
            order.mayAskAboutGrowth = false
            let deletion = try await rig.confirmed(order)
            try await rig.channel.call(BasicConsume(queue: "jobs"))
            #expect(await rig.executor.carryOut(deletion).surprise?.reason == "a consumer has subscribed to jobs")
        }
    }

    @Test("messages that come and go in a queue with a consumer ask again only once")
    func busyQueue() {
        var queue = QueueInfo(vhost: "/", name: "jobs")
        queue.messagesReady = 0
        queue.messagesUnacknowledged = 0
        queue.consumers = 1
        let idle = BlastRadius.deleting([queue])
        queue.messagesUnacknowledged = 1
        #expect(BlastRadius.deleting([queue]).newConsequences(since: idle) == nil)
        #expect(BlastRadius.deleting([queue]).growth(since: idle) != nil)
    }

    @Test("a queue that was to be left as it is does not join the deletion without a question")
    func leftOut() async throws {
        try await withRig { rig in
            try await rig.declare("a", "b")
            try await rig.channel.call(BasicConsume(queue: "b", consumerTag: "worker"))
            let folder = rig.log.file.deletingLastPathComponent().path
            let group = ChangeOrder.all(
                ["a", "b"].map { QueueCopy(queue: id($0), path: "\(folder)/\($0)", notes: folder).deletion })
            let confirmed = group.confirmed(after: try await group.readConsequences(PlanSource(rig.broker)).get())
            try await rig.channel.call(BasicCancel(consumerTag: "worker"))
            #expect(try await rig.executor.check(confirmed.steps[0])?.reason == "the change now includes b")
        }
    }

    @Test(
        "a count that has grown by more than a quarter asks again, but only once", arguments: [(25, false), (26, true)])
    func growth(added: Int, asksAgain: Bool) async throws {
        try await withRig { rig in
            try await rig.declare("jobs")
            try await rig.publish(100, to: "jobs")
            let purge = try await rig.confirmed(.purgeQueue(id("jobs")))
            try await rig.publish(added, to: "jobs")

            let surprise = await rig.executor.carryOut(purge).surprise
            #expect((surprise != nil) == asksAgain)
            if let surprise {
                try await rig.publish(1_000, to: "jobs")
                let again = surprise.order.confirmed(after: try #require(surprise.radius))
                #expect(await rig.executor.carryOut(again).surprise == nil)
            }
            #expect(try await rig.ready("jobs") == 0)
        }
    }

    @Test("a count that passes the limit for a typed name asks again, however little it has grown")
    func typedNameLimit() {
        let limit = BlastRadius.typedNameLimit
        #expect(Consequence.Extent(messages: limit + 1).exceeds(Consequence.Extent(messages: limit)))
        #expect(Consequence.Extent(messages: nil).exceeds(Consequence.Extent(messages: 5)))
        #expect(!Consequence.Extent(messages: 5).exceeds(Consequence.Extent(messages: nil)))
    }

    @Test("a plan that was read just now is not checked again")
    func currentPlan() async throws {
        try await withRig { rig in
            try await rig.declare("jobs")
            let order = ChangeOrder.purgeQueue(id("jobs"))
            let purge = order.confirmed(after: try await rig.executor.plan(order), isCurrent: true)
            try await rig.publish(5, to: "jobs")
            #expect(try await rig.executor.carryOut(purge).result.get() == .removed(5))
        }
    }

    @Test("a group stops before the step that has changed, and asks about the steps that are left")
    func group() async throws {
        try await withRig { rig in
            try await rig.declare("a", "b", "c")
            let steps = try await rig.confirmed(.all(["a", "b", "c"].map { .deleteQueue(id($0)) })).steps
            #expect(await rig.executor.carryOut(steps[0]).undo?.targets == [id("a")])

            try await rig.publish(1, to: "c")
            let surprise = try await eventually("the end of the first check's validity") {
                try await rig.executor.check(steps[1])
            }
            #expect(surprise.order.steps.map(\.target.name) == ["b", "c"])
            #expect(surprise.radius?.objects == ["b: 0 ready", "c: 1 ready"])
        }
    }

    @Test("a form names the change of another client that it would undo")
    func baseline() async throws {
        try await withRig { rig in
            func policy(_ definition: [String: JSONValue], priority: Int = 0) -> PolicyInfo {
                PolicyInfo(vhost: "/", name: "jobs", pattern: "^jobs$", priority: priority, definition: definition)
            }
            let original = policy(["max-length": 1_000])
            _ = try await ChangeOrder.setPolicy(original).run(rig).get()
            let edited = policy(original.definition, priority: 5)
            var order = ChangeOrder.setPolicy(edited)
            order.baseline = Baseline(edited, replacing: original)
            let confirmed = try await rig.confirmed(order)
            #expect(try await rig.executor.check(confirmed) == nil)

            _ = try await ChangeOrder.setPolicy(policy(["max-length": 1_000, "message-ttl": 5])).run(rig).get()
            #expect(
                await rig.executor.carryOut(confirmed).surprise?.radius?.warnings
                    == ["Another client has changed this policy since the form was opened. This removes message-ttl=5."]
            )
        }
    }
}
