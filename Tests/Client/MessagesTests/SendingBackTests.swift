import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenBasics
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenMessages
@testable import WarrenMessagesModel

private let dead = QueueID(vhost: "/", name: "dead")

extension ConnectedBroker {
    /// `billing` takes `order.*` from `shop`, and dead-letters by key through `dlx` to `dead`.
    fileprivate func declareShop(dlx: String = "topic") async throws {
        for (name, type) in [("shop", "topic"), ("dlx", dlx)] {
            try await channel.call(ExchangeDeclare(exchange: name, type: type))
        }
        try await declare("billing", ["x-dead-letter-exchange": .string("dlx")])
        try await declare("dead")
        try await bind("billing", to: "shop", "order.*")
        try await bind("dead", to: "dlx", dlx == "topic" ? "order.*" : "order.paid")
    }

    /// Reads the messages of `dead` and sends them back, as the console and the command do.
    fileprivate func sendBack() async throws -> MoveTally {
        let (hold, messages) = try await hold(dead)
        let order = MoveOrder(from: dead, to: .origin).listing(messages, waiting: hold.hold?.waiting ?? 0)
        let tally = try await hold.move(order, at: endpoint) { _ in }
        await hold.close()
        return tally
    }

    /// What the dialog would say about sending all messages of `dead` back.
    fileprivate func noticeOfSendingBack() async throws -> MoveNotice {
        let (hold, messages) = try await hold(dead)
        let plan = try await MovePlan.read(
            MoveOrder(from: dead, to: .origin).listing(messages, waiting: 0), at: endpoint)
        await hold.close()
        return MoveNotice(plan)
    }
}

@Suite("A message keeps its routing key, and reaches only its queue")
struct SendingBackTests {
    @Test(
        "it goes through its own exchange unless that feeds another queue too, and is a dead letter again",
        arguments: [false, true])
    func rejectedAgain(isShared: Bool) async throws {
        try await withConnectedBroker { broker in
            try await broker.declareShop()
            try await broker.declare("audit")
            if isShared { try await broker.bind("audit", to: "shop", "#") }
            try await broker.publish(to: "shop", key: "order.paid")
            try await broker.rejectAll("billing")
            let notice = try await broker.noticeOfSendingBack()
            #expect(notice.destinations == ["1 to billing"])
            #expect(notice.warnings.isEmpty && notice.harms.isEmpty)
            #expect(notice.details.contains { $0.hasPrefix("The exchange of 1 message changes") } == isShared)
            #expect(try await broker.sendBack().moved == 1)
            let back = try await broker.rejectAll("billing")
            #expect(back.map(\.routingKey) == ["order.paid"] && back[0].exchange == (isShared ? "" : "shop"))
            #expect(try await broker.ready("dead") == 1)
            #expect(try await broker.ready("audit") == (isShared ? 1 : 0))
        }
    }

    @Test(
        "a conversion takes a message whose exchange also feeds the temporary queue, but not if it feeds a third queue",
        arguments: [false, true])
    func boundTemporaryQueue(isShared: Bool) async throws {
        try await withConnectedBroker { broker in
            let billing = QueueID(vhost: "/", name: "billing")
            let temporary = ConversionNames(billing).temporary.name
            try await broker.declareShop()
            try await broker.publish(to: "shop", key: "order.paid")
            let message = try #require(try await broker.rejectAll("billing").first)
            try await broker.channel.call(ExchangeDeclare(exchange: temporary, type: "fanout"))
            try await broker.declare(temporary)
            try await broker.bind(temporary, to: temporary, "")
            try await broker.bind(temporary, to: "shop", "order.*")
            try await broker.declare("audit")
            if isShared { try await broker.bind("audit", to: "shop", "#") }
            var order = MoveOrder(from: billing, to: .exchange(temporary))
            order.conversionLeg = .out
            var router = MoveRouter(try await MovePlan.read(order, at: broker.endpoint))
            switch router.decide(message) {
            case .goes(let placement): #expect(!isShared && placement.exchange == temporary)
            case .stays(let reason): #expect(isShared && reason == .readdressing)
            }
        }
    }

    @Test("a purged message comes back from its file with a key that is not UTF-8")
    func restored() async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            let billing = QueueID(vhost: "/", name: "billing")
            let key = Array("order.".utf8) + [0xFF, 0xFE]
            try await broker.declareShop()
            try await broker.publish(to: "shop", key: key)
            _ = try await broker.move(MoveOrder(from: billing, to: .file(folder.path + "/copy")))
            let file = RestoreFile(path: folder.path + "/copy", notes: folder.path)
            _ = try await broker.move(MoveOrder(from: billing, source: .file(file), to: .queue("billing")))
            #expect(try await broker.rejectAll("billing").map(\.key) == [key])
            _ = try await broker.move(MoveOrder(from: dead, to: .exchange("shop")))
            #expect(try await broker.rejectAll("billing").map(\.key) == [key])
        }
    }

    @Test("where the key names another queue and the new key would have no dead-letter route, the message stays")
    func noSafeWay() async throws {
        try await withConnectedBroker { broker in
            try await broker.declareShop()
            try await broker.declare("order.paid")
            try await broker.bind("order.paid", to: "shop", "#")
            try await broker.publish(to: "shop", key: "order.paid")
            try await broker.rejectAll("billing")
            #expect(
                try await broker.noticeOfSendingBack().harms.map(\.headline) == [
                    "1 message would be dropped if rejected."
                ])
            #expect(try await broker.sendBack().staying == [.deadLetterRoute: 1])
            #expect(try await [broker.ready("dead"), broker.ready("order.paid")] == [1, 1])
        }
    }

    @Test("a key from CC still routes the dead letter after a save and a restore", arguments: [false, true])
    func carbonCopy(isShared: Bool) async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            let billing = QueueID(vhost: "/", name: "billing")
            try await broker.declareShop()
            try await broker.declare("audit")
            if isShared { try await broker.bind("audit", to: "shop", "main") }
            try await broker.publish(to: "shop", key: "main", headers: ["CC": .array([.string("order.paid")])])
            _ = try await broker.move(MoveOrder(from: billing, to: .file(folder.path + "/copy")))
            let file = RestoreFile(path: folder.path + "/copy", notes: folder.path)
            _ = try await broker.move(MoveOrder(from: billing, source: .file(file), to: .queue("billing")))
            try await broker.rejectAll("billing")
            #expect(try await [broker.ready("dead"), broker.ready("audit")] == [1, isShared ? 1 : 0])
        }
    }

    @Test("a framework's message has no recorded key, and the notice says if the new one has no dead-letter route")
    func unknownKey() async throws {
        try await withConnectedBroker { broker in
            try await broker.declareShop()
            try await broker.publish(to: "dlx", key: "order.x", headers: ["NServiceBus.FailedQ": .string("billing")])
            let notice = try await broker.noticeOfSendingBack()
            #expect(notice.destinations == ["1 to billing"])
            #expect(notice.warnings.first?.hasPrefix("A rejection would drop 1 message.") == true)
            try await broker.bind("dead", to: "dlx", "billing")
            #expect(try await broker.noticeOfSendingBack().warnings == [])
        }
    }

    @Test("a copy can be restored even if its keys cannot be kept, after a warning")
    func restoredWithoutRoute() async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            let billing = QueueID(vhost: "/", name: "billing")
            try await broker.declareShop()
            try await broker.declare("order.paid")
            try await broker.bind("order.paid", to: "shop", "#")
            try await broker.publish(to: "shop", key: "order.paid")
            _ = try await broker.move(MoveOrder(from: billing, to: .file(folder.path + "/copy")))
            let file = RestoreFile(path: folder.path + "/copy", notes: folder.path)
            var order = MoveOrder(from: billing, source: .file(file), to: .queue("billing"))
            let notice = MoveNotice(try await MovePlan.read(order, at: broker.endpoint))
            #expect(notice.harms.map(\.option) == ["--allow-readdressing"])
            #expect(try await broker.move(order).staying == [.deadLetterRoute: 1])
            order.accepted = [.lostRoutes]
            #expect(try await broker.move(order).moved == 1)
        }
    }

    @Test("without a copy, a message stays whose own TTL or earlier deaths would cost it at a target that looks safe")
    func unannounced() async throws {
        try await withConnectedBroker { broker in
            func leading(to queue: String, ttl: Int32? = nil) -> FieldTable {
                var arguments: FieldTable = [
                    "x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string(queue),
                ]
                arguments["x-message-ttl"] = ttl.map(FieldValue.int32)
                return arguments
            }
            for name in ["plain", "grave"] { try await broker.declare(name) }
            try await broker.declare("dead", leading(to: "grave"))
            try await broker.declare("later", leading(to: "plain", ttl: 60_000))
            try await broker.publish(1, to: "dead") { _ in BasicProperties(expiration: "600000") }
            #expect(try await broker.move(MoveOrder(from: dead, to: .queue("plain"))).staying == [.unannouncedRisk: 1])
            let death: FieldTable = ["queue": .string("plain"), "reason": .string("expired")]
            try await broker.publish(1, to: "grave") { _ in
                BasicProperties(headers: ["x-death": .array([.table(death)])])
            }
            let cycle = MoveOrder(from: QueueID(vhost: "/", name: "grave"), to: .queue("later"))
            #expect(try await broker.move(cycle).staying == [.unannouncedRisk: 1])
        }
    }

    @Test("the extra key in BCC is not used where it would make a second dead letter")
    func secondDeadLetter() async throws {
        try await withConnectedBroker { broker in
            try await broker.declareShop(dlx: "direct")
            for queue in ["audit", "named"] { try await broker.declare(queue) }
            try await broker.bind("audit", to: "shop", "#")
            try await broker.bind("named", to: "dlx", "billing")
            try await broker.publish(to: "shop", key: "order.paid")
            try await broker.rejectAll("billing")
            #expect(try await broker.noticeOfSendingBack().warnings.first?.contains("go to different queues") == true)
            _ = try await broker.sendBack()
            try await broker.rejectAll("billing")
            #expect(try await [broker.ready("dead"), broker.ready("named")] == [0, 1])
        }
    }

    @Test("a delayed job goes back to the queue that rejected it, with its deaths in one other header")
    func delayedJob() async throws {
        try await withConnectedBroker { broker in
            func passing(to queue: String) -> FieldTable {
                ["x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string(queue)]
            }
            var delay = passing(to: "jobs")
            delay["x-message-ttl"] = .int32(0)
            for (name, arguments) in [("delay", delay), ("jobs", passing(to: "dead")), ("dead", [:]), ("attic", [:])] {
                try await broker.declare(name, arguments)
            }
            try await broker.publish(2, to: "delay")
            try await broker.rejectAll("jobs")
            _ = try await broker.move(MoveOrder(from: dead, to: .queue("attic"), count: 1))
            #expect(try await broker.sendBack().destinations == ["jobs": 1])
            let back = try await broker.drain("jobs")[0].properties
            let moved = try await broker.drain("attic")[0].properties
            #expect(back?.headers?.pairs.map(\.name) == ["x-previous-deaths"])
            guard case .table(let deaths)? = back?.headers?["x-previous-deaths"] else {
                throw EndpointError.malformed("")
            }
            #expect(deaths.pairs.map(\.name) == moved?.headers?.pairs.map(\.name) && deaths["x-death"] != nil)
        }
    }

    private static let spring: FieldTable = [
        "x-original-exchange": .string("shop"), "x-original-routingKey": .string("order.paid"),
    ]

    @Test(
        "the headers of a framework must lead to exactly one queue of the same virtual host",
        arguments: [
            (["NServiceBus.FailedQ": .string("billing")], true), (["rbs2-source-queue": .string("billing")], true),
            (["MT-Fault-InputAddress": .string("rabbitmq://mq/billing")], true),
            (["MT-Fault-InputAddress": .string("rabbitmq://mq:5672/%2F/other?bind=true&queue=billing")], true),
            (spring, true), (["x-original-exchange": .string(""), "x-original-routingKey": .string("billing")], true),
            (["MT-Fault-InputAddress": .string("rabbitmq://mq/prod/billing")], false),
            (["NServiceBus.FailedQ": .string("missing")], false), (["NServiceBus.FailedQ": .string("dead")], false),
            (["NServiceBus.FailedQ": .string("billing"), "rbs2-source-queue": .string("audit")], false),
            (["x-original-exchange": .string("shop"), "x-original-routingKey": .string("order.shared")], false),
            (["x-original-exchange": .string("shop")], false),
        ] as [(FieldTable, Bool)])
    func frameworks(headers: FieldTable, goes: Bool) async throws {
        try await withConnectedBroker { broker in
            try await broker.declareShop()
            try await broker.declare("audit")
            try await broker.bind("audit", to: "shop", "order.shared")
            try await broker.publish(1, to: "dead") { _ in BasicProperties(headers: headers) }
            #expect(try await broker.sendBack().staying == (goes ? [:] : [.noOrigin: 1]))
            #expect(
                try await [broker.ready("billing"), broker.ready("audit"), broker.ready("dead")]
                    == (goes ? [1, 0, 0] : [0, 0, 1]))
        }
    }

    @Test("the failure is the latest one of a consumer, then a framework's, then the latest death")
    func definition() {
        func origin(_ deaths: [(reason: String, queue: String)], _ others: FieldTable = [:]) -> String? {
            var message = ReadMessage(exchange: "", key: [], body: [], receivedAt: 0)
            message.properties.headers = others
            message.properties.headers?["x-death"] = .array(
                deaths.map { .table(["reason": .string($0.reason), "queue": .string($0.queue)]) })
            return message.value(named: "origin")
        }
        #expect(origin([("expired", "retry"), ("delivery_limit", "b"), ("rejected", "a")]) == "b")
        #expect(origin([("expired", "delay-level-03")], ["NServiceBus.FailedQ": .string("Sales")]) == "Sales")
        #expect(origin([("maxlen", "b"), ("expired", "a")]) == "b")
        #expect(origin([], Self.spring) == "shop/order.paid" && origin([]) == nil)
        #expect(
            origin([("expired", "delay_messages__1000_retry")]) == nil
                && origin([("expired", "celery_delayed_0")]) == nil)
        #expect(origin([("rejected", "default.DQ")]) == "default.DQ", "the body is not Dramatiq's")
        #expect(origin([("maxlen", "delay_exports")]) == "delay_exports")
    }

    // The body has the fields that Dramatiq 2.2.1 writes, in their order.
    @Test("a failed task of Dramatiq or Celery names its task, and its error where it has one")
    func tasks() {
        func dramatiq(_ options: String) -> ReadMessage {
            let body =
                #"{"queue_name":"default.DQ","actor_name":"process_order","args":[4],"kwargs":{},"options":{\#(options)}}"#
            return ReadMessage(exchange: "", key: [], body: Array(body.utf8), receivedAt: 0)
        }
        let traceback =
            #"Traceback (most recent call last):\n  File \"job.py\", line 9\n    raise error\nOSError: no database\nretry later\n"#
        let failed = dramatiq(#""retries":2,"traceback":"\#(traceback)""#)
        #expect(failed.task == "process_order" && failed.error == "OSError: no database")
        #expect(failed.failure?.originName == "default")
        #expect(dramatiq(#""eta":1"#).failure == nil, "a task that was only scheduled has not failed")
        #expect(dramatiq(#""cut"#).task == nil)

        var celery = ReadMessage(exchange: "", key: [], body: Array("[[4], {}, {}]".utf8), receivedAt: 0)
        celery.properties.headers = ["task": .string("shop.process_order")]
        #expect(celery.task == "shop.process_order" && celery.error == nil)
    }

    @Test(
        "a move takes only the messages that were ready at its start, even if they fail again at once",
        arguments: ["", "m"])
    func ends(filter: String) async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("dead")
            try await broker.declare(
                "jobs",
                ["x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string("dead")])
            try await broker.publish(10, to: "dead")
            broker.channel.onLoop { channel in channel.onDelivery = { channel.reject($0.tag, requeue: false) } }
            try await broker.channel.call(BasicConsume(queue: "jobs"))
            let order = MoveOrder(from: dead, to: .queue("jobs"), selection: try MessageSelection(parsing: filter))
            #expect(try await broker.move(order).moved == 10)
            try await eventually("all ten dead letters") { try await broker.ready("dead") == 10 ? true : nil }
            broker.channel.onLoop { $0.onDelivery = nil }
        }
    }

    @Test("the queue of a tail is no place for a message")
    func tail() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("dead")
            try await broker.publish(3, to: "dead")
            let order = TailOrder(exchange: ObjectID(vhost: "/", name: "amq.topic"), takesUnroutable: true)
            let tail = try await broker.mover.begin(.tail(order), at: broker.endpoint)
            let tally = try await broker.move(MoveOrder(from: dead, to: .exchange("amq.topic")))
            await tail.close()
            #expect(tally.moved == 0 && tally.staying == [.unroutable: 3])
            #expect(try await broker.ready("dead") == 3)
        }
    }

    @Test("a message that shows another protocol leaves its queue only if the lost fields are accepted")
    func otherProtocol() async throws {
        try await withConnectedBroker { broker in
            for queue in ["dead", "attic"] { try await broker.declare(queue) }
            try await broker.publish(2, to: "dead") { BasicProperties(type: $0 == 0 ? "amqp-1.0" : "order") }
            var order = MoveOrder(from: dead, to: .queue("attic"))
            #expect(try await broker.move(order).staying == [.otherProtocol: 1])
            let (hold, messages) = try await broker.hold(dead)
            let plan = try await MovePlan.read(order.listing(messages, waiting: 0), at: broker.endpoint)
            await hold.close()
            #expect(
                MoveNotice(plan).harms.map(\.option) == ["--allow-conversion"])
            order.accepted = [.lostFields]
            #expect(try await broker.move(order).moved == 1)
        }
    }
}
