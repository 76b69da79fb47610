import Foundation
import Testing
import WarrenManagementModel
import WarrenMonitor
import WarrenTestSupport

@testable import WarrenChanges

/// What the dialogs say on topologies that `SideEffectPropertyTests` cannot build or judge: plugins, missing figures,
/// and harm that shows later.
struct SideEffectTests {
    /// A RabbitMQ with one vhost.
    private struct Broker: Inspecting, Forwarding, Configuring {
        let address = "http://mq.example:15672"
        var queueList: [QueueInfo] = []
        /// What the statistics still say of a queue, where that differs from the list without them.
        var lateStatistics: [QueueInfo] = []
        var exchangeList: [ExchangeInfo] = []
        var bindingList: [BindingInfo] = []
        var policyList: [PolicyInfo] = []
        /// Nil with the statistics switched off.
        var consumerList: [ConsumerInfo]? = []
        var connectionList: [ConnectionInfo] = decoded(#"[{"name":"client","vhost":"/"}]"#)
        /// The shovels and the upstreams. Every shovel is running.
        var parameters: [ParameterInfo] = []
        /// Nil without the plugin that lists them.
        var links: [FederationLink]? = []
        var mayReadPlugins = true
        var mayListAllBindings = true

        func runtimeParameters(vhost: String?) throws(EndpointError) -> [ParameterInfo] {
            guard mayReadPlugins else { throw .forbidden("the list", tagNeeded: "monitoring") }
            return parameters
        }
        func shovelReports() throws(EndpointError) -> [ShovelInfo] { try shovels() }
        func shovels() throws(EndpointError) -> [ShovelInfo] {
            let defined = try runtimeParameters(vhost: nil).filter { $0.component == "shovel" }
            // As RabbitMQ 4.3.6 reports a local shovel.
            let reports: [ShovelInfo] = defined.flatMap {
                decoded(#"[{"vhost":"/","name":"\#($0.name)","state":"running","src_uri":"","dest_uri":""}]"#)
                    as [ShovelInfo]
            }
            return ShovelInfo.list(reports: reports, parameters: defined)
        }
        func federationLinks() throws(EndpointError) -> [FederationLink] {
            guard let links else { throw .refused("the list", reason: "a plugin is missing") }
            return links
        }
        func settings(_ kinds: [Setting.Kind], vhost: String?, name: String?) -> [Setting] { [] }
        func definitions(vhost: String?) -> BrokerDefinitions { BrokerDefinitions() }

        // A prediction must change nothing.
        func restartShovel(_ id: ObjectID) { Issue.record() }
        func restart(_ link: FederationLink) { Issue.record() }
        func set(_ settings: [Setting]) { Issue.record() }
        func clear(_ ids: [Setting.ID]) { Issue.record() }
        func add(_ definitions: BrokerDefinitions, vhost: String?) { Issue.record() }

        func predicts(_ changes: BrokerOperation...) async throws -> String {
            try await SideEffects.read(changes, at: self).sentences.joined(separator: " ")
        }

        func capabilities() -> EndpointCapabilities {
            EndpointCapabilities(product: .rabbitMQ, version: "4.3.6", hasPolicies: true)
        }
        func overview() -> Overview { Overview() }
        func nodes() -> [NodeInfo] { [] }
        func queues(_ request: QueuePageRequest) -> Page<QueueInfo> { Page(whole: queueList) }
        func queue(vhost: String, name: String) throws(EndpointError) -> QueueInfo {
            guard let queue = (lateStatistics + queueList).first(where: { $0.name == name }) else {
                throw .notFound(name)
            }
            return queue
        }
        func exchanges(_ request: ListRequest) -> Page<ExchangeInfo> {
            request.page(of: exchangeList, name: \.name, vhost: \.vhost)
        }
        func bindings(_ scope: BindingScope) -> [BindingInfo] {
            #expect(mayListAllBindings || scope != .all(vhost: "/"))
            return bindingList.filter {
                [.all(vhost: "/"), .fromExchange($0.sourceID), $0.destinationScope].contains(scope)
            }
        }
        func connections(_ request: ListRequest) -> Page<ConnectionInfo> { Page(whole: connectionList) }
        func channels(_ request: ListRequest) -> Page<ChannelInfo> { Page(whole: []) }
        func channel(name: String) throws(EndpointError) -> ChannelInfo { throw .notFound(name) }
        func consumers(vhost: String?) throws(EndpointError) -> [ConsumerInfo] {
            guard let consumerList else { throw .refused("the list of consumers", reason: "statistics are disabled") }
            return consumerList
        }
        func vhosts() -> [VhostInfo] { [] }
        func policies(vhost: String?) -> [PolicyInfo] { policyList }

        /// The sentences that the confirmation of a change has for its side effects.
        func says(_ order: ChangeOrder) async throws -> [String] {
            try await order.readConsequences(PlanSource(self)).get().effects.sentences
        }
    }

    @Test("a policy's confirmation counts the queues that it will apply to")
    func policyReach() async throws {
        var broker = Broker(queueList: ["a.1", "a.2", "a.3", "b"].map { queue($0) })
        broker.policyList = [
            PolicyInfo(vhost: "/", name: "top", pattern: "3", appliesTo: "queues", priority: 9, definition: ["x": 1])
        ]
        let policy = PolicyInfo(
            vhost: "/", name: "p", pattern: "^a", appliesTo: "queues", definition: ["max-length": 9])
        let radius = try await ChangeOrder.setPolicy(policy).readConsequences(PlanSource(broker)).get()
        #expect(radius.describe("now") == ["Applies max-length=9 to 2 queues (now)."])
    }

    @Test("declaring a queue reads only the bindings that its dead letters follow", arguments: [false, true])
    func fewBindings(isBound: Bool) async throws {
        var broker = Broker(queueList: [queue("failed")], exchangeList: [exchange("dlx"), exchange("inner")])
        broker.bindingList = [
            BindingInfo(vhost: "/", source: "dlx", destination: "inner", destinationType: .exchange, routingKey: "")
        ]
        if isBound {
            broker.bindingList.append(BindingInfo(vhost: "/", source: "inner", destination: "failed", routingKey: ""))
        }
        broker.mayListAllBindings = false
        let settings = QueueSettings(arguments: ["x-dead-letter-exchange": "dlx"])
        #expect(try await broker.predicts(.declareQueue(id("new"), settings)).contains("has no binding") == !isBound)
    }

    /// `test_flow.py` has recorded the lists on RabbitMQ 4.3.6, where that stop did delete the queue.
    @Test("stopping the node of its only consumer deletes an auto-delete queue on another node")
    func stoppedNode() async throws {
        struct Lists: Decodable {
            let queues: [QueueInfo]
            let connections: [ConnectionInfo]
            let consumers: [ConsumerInfo]
        }
        let file = Repository.root.appending(path: "Tests/Insight/MonitorTests/Answers/flow/auto-delete-lists.json")
        let lists = try JSONDecoder().decode(Lists.self, from: Data(contentsOf: file))
        let broker = Broker(queueList: lists.queues, consumerList: lists.consumers, connectionList: lists.connections)
        var deletedByNode: [[String]] = []
        for node in Set(lists.connections.compactMap(\.node)).sorted() {
            var reader = SideEffectReader(endpoint: broker)
            deletedByNode.append(try await reader.closedClients(of: node).deletedQueues.map(\.name))
        }
        #expect(deletedByNode == [["feed"], []])
    }

    private func id(_ name: String) -> ObjectID { ObjectID(vhost: "/", name: name) }

    private func queue(_ name: String, ready: Int = 20, _ change: (inout QueueInfo) -> Void = { _ in }) -> QueueInfo {
        var queue = QueueInfo(vhost: "/", name: name)
        queue.type = .classic
        queue.durable = true
        queue.state = "running"
        queue.node = "rabbit@mq-1"
        queue.messages = ready
        queue.messagesReady = ready
        queue.messagesUnacknowledged = 0
        queue.consumers = 0
        change(&queue)
        return queue
    }

    private func exchange(_ name: String, _ type: String = "fanout", autoDelete: Bool = false) -> ExchangeInfo {
        var exchange = ExchangeInfo(vhost: "/", name: name)
        exchange.type = type
        exchange.autoDelete = autoDelete
        return exchange
    }

    private func deletion(_ name: String) -> ChangeOrder { .deleteQueue(id(name), ifEmpty: false, ifUnused: false) }

    private func policy(named name: String = "cap", priority: Int = 0, _ definition: [String: JSONValue]) -> PolicyInfo
    {
        PolicyInfo(vhost: "/", name: name, pattern: "^jobs", priority: priority, definition: definition)
    }

    /// Measured on 3.13.7 and 4.3.6: docs/findings/unrelated-policy-deletes-dead-letters.sh.
    @Test("each way of ending at-least-once dead-lettering counts the waiting dead letters")
    func waitingDeadLetters() async throws {
        let settings: [String: JSONValue] = [
            "dead-letter-exchange": "gone", "dead-letter-strategy": "at-least-once", "overflow": "reject-publish",
        ]
        let jobs = queue("jobs") {
            $0.type = .quorum
            $0.messages = 70
        }
        let broker = Broker(queueList: [jobs], policyList: [policy(settings)])
        func adding(_ more: [String: JSONValue]) -> BrokerOperation {
            .setPolicy(policy(settings.merging(more) { $1 }))
        }
        let endings = [
            adding(["dead-letter-strategy": "at-most-once"]), adding(["overflow": "drop-head"]),
            .clearPolicy(id("cap"), isOperator: false),
            .setPolicy(policy(named: "other", priority: 1, ["delivery-limit": 50])),
        ]
        for ending in endings { #expect(try await broker.predicts(ending).hasPrefix("Deletes 50 messages waiting")) }
        #expect(try await broker.predicts(adding(["delivery-limit": 50])).contains("Deletes") == false)
    }

    @Test("dead letters are followed into a target that drops them, also those that were waiting")
    func lossesInTarget() async throws {
        let target = queue("dead", ready: 0) { $0.arguments = ["x-max-length": 5, "x-message-ttl": 1_000] }
        var broker = Broker(queueList: [queue("jobs"), target])
        var settings: [String: JSONValue] = ["dead-letter-exchange": "", "dead-letter-routing-key": "dead"]
        let prediction = try await broker.predicts(.setPolicy(policy(settings)))
        #expect(prediction.contains("Messages expire after 1 second in the dead-letter queue dead."))
        #expect(prediction.contains("the dead-letter queue dead beyond a limit of 5 messages."))

        settings.merge(["dead-letter-strategy": "at-least-once", "overflow": "reject-publish"]) { $1 }
        broker.queueList[0].type = .quorum
        broker.queueList[0].messages = 70
        broker.policyList = [policy(settings.merging(["dead-letter-routing-key": "typo"]) { $1 })]
        #expect(try await broker.predicts(.setPolicy(policy(settings))).hasPrefix("A length limit drops 45 messages"))
    }

    /// Measured on 4.3.6: docs/findings/policy-lifts-stream-retention.sh.
    @Test("clearing a stream's policy brings back its smaller argument")
    func streamRetention() async throws {
        let jobs = queue("jobs", ready: 200) {
            $0.type = .stream
            $0.arguments = ["x-max-length-bytes": 20_000]
        }
        let broker = Broker(queueList: [jobs], policyList: [policy(["max-length-bytes": 1_000_000])])
        let prediction = try await broker.predicts(.clearPolicy(id("cap"), isOperator: false))
        #expect(
            prediction
                == "Streams larger than 20,000 bytes discard their oldest segments at once: jobs (up to 200 messages).")
        #expect(try await broker.predicts(.setPolicy(policy(["max-length-bytes": 2_000_000]))).isEmpty)
    }

    /// Measured on 4.3.6: an idle stream stayed one segment above its size limit, and discarded that segment when any key of
    /// its policy changed, even one that streams ignore.
    @Test("any change of a stream's policies may apply a retention limit that stays as it is")
    func unchangedStreamRetention() async throws {
        let jobs = queue("jobs", ready: 200) { $0.type = .stream }
        let limit: [String: JSONValue] = ["max-length-bytes": 20_000]
        let broker = Broker(queueList: [jobs], policyList: [policy(limit.merging(["max-age": "1h"]) { $1 })])
        let warning =
            "Segments that are already beyond a stream's retention may be discarded now instead of later: jobs."
        #expect(try await broker.predicts(.setPolicy(policy(limit))) == warning)

        var sameLimit = policy(limit)
        sameLimit.isOperator = true
        #expect(try await broker.predicts(.setPolicy(sameLimit)) == warning)

        var forOthers = sameLimit
        forOthers.pattern = "^other"
        #expect(try await broker.predicts(.setPolicy(forOthers)).isEmpty)
        #expect(try await broker.predicts(.clearPolicy(id("cap"), isOperator: false)).isEmpty)
    }

    /// Measured on 4.3.6: docs/findings/delayed-messages-push-out-ready-ones.sh.
    @Test("delayed messages count towards a new length limit")
    func delayedMessages() async throws {
        let jobs = queue("jobs", ready: 8) {
            $0.type = .quorum
            $0.messagesDelayed = 2
        }
        #expect(
            try await Broker(queueList: [jobs]).predicts(.setPolicy(policy(["max-length": 8]))).hasPrefix(
                "A length limit drops 2 messages"))
    }

    @Test("closing a connection names its exclusive queues, and those of which the broker does not name the owner")
    func exclusiveQueues() async throws {
        let broker = Broker(
            queueList: [("own", "client"), ("foreign", "other"), ("new", nil)].map { (name, owner: String?) in
                queue(name) {
                    $0.exclusive = true
                    $0.owner = owner.map(QueueFields.Owner.init(name:))
                }
            } + [queue("temporary") { $0.autoDelete = true }], consumerList: nil)
        #expect(
            try await broker.says(.closeConnection("client", reason: "")) == [
                "Also deletes 1 exclusive queue with 20 messages: own.",
                "May delete exclusive queues whose owner the broker does not report: new.",
                "May delete auto-delete queues whose consumers the broker does not report: temporary.",
                "Not checked: consumers (the broker does not list them).",
            ])
    }

    @Test("unknown consumers put a queue at risk only if it is auto-delete", arguments: [false, true])
    func unlistedConsumers(isAutoDelete: Bool) async throws {
        let broker = Broker(queueList: [queue("jobs") { $0.autoDelete = isAutoDelete }], consumerList: nil)
        let said = try await broker.predicts(.closeConnection("client"))
        #expect(said.contains("May delete auto-delete queues") == isAutoDelete)
    }

    @Test("the consumer of an exclusive queue shows who owns it", arguments: ["client", "other"])
    func ownerByConsumer(connection: String) async throws {
        var consumer = ConsumerInfo(consumerTag: "tag")
        consumer.queue = id("replies")
        consumer.channelDetails = ChannelDetails(connectionName: connection)
        let broker = Broker(queueList: [queue("replies") { $0.exclusive = true }], consumerList: [consumer])
        let said = try await broker.predicts(.closeConnection("client"))
        #expect(said == (connection == "client" ? "Also deletes 1 exclusive queue with 20 messages: replies." : ""))
    }

    @Test("a long chain of auto-delete exchanges goes with its last queue, and the undo brings it back")
    func chain() async throws {
        let names = (0..<12).map { "x\($0)" }
        let broker = Broker(
            queueList: [queue("jobs")], exchangeList: names.map { exchange($0, autoDelete: true) },
            bindingList: [BindingInfo(vhost: "/", source: "x0", destination: "jobs")]
                + zip(names, names.dropFirst()).map {
                    BindingInfo(vhost: "/", source: $1, destination: $0, destinationType: .exchange)
                })
        #expect(
            try await broker.says(deletion("jobs")).first
                == "Also deletes 12 auto-delete exchanges: x0, x1, x2, x3, x4 and 7 more.")
        #expect(
            try await deletion("jobs").readConsequences(PlanSource(broker)).get().undos.values.first?.steps.count == 25)
    }

    @Test("removing one of two bindings of a consistent-hash exchange says that the queue gets nothing more")
    func consistentHash() async throws {
        let bindings = [("jobs", "1"), ("jobs", "2"), ("other", "1")].map {
            BindingInfo(vhost: "/", source: "ring", destination: $0, routingKey: $1)
        }
        let broker = Broker(exchangeList: [exchange("ring", "x-consistent-hash")], bindingList: bindings)
        #expect(try await broker.says(.unbind(bindings[0])).first?.hasPrefix("jobs gets no more messages") == true)
        #expect(try await broker.says(.unbind(bindings[2])).allSatisfy { !$0.contains("gets no more messages") })
    }

    /// `test_plugin_exchanges.py` compares these sentences with RabbitMQ 4.3.6.
    @Test(
        "a new binding at the exchange of a plugin says what else it does, or that this is not known",
        arguments: [
            ("x-consistent-hash", "An undo does not bring them back."), ("x-modulus-hash", "An undo brings them back."),
            ("x-recent-history", "sends its last 20 messages to each new binding"),
            ("x-lvc", "The effect on routing was not checked"),
            ("x-random", nil), ("direct", nil),
        ])
    func pluginBinding(type: String, words: String?) async throws {
        func binding(_ queue: String) -> BindingInfo {
            BindingInfo(vhost: "/", source: "x", destination: queue, routingKey: "1")
        }
        let broker = Broker(
            queueList: [queue("a"), queue("b")], exchangeList: [exchange("x", type)], bindingList: [binding("a")])
        let said = try await broker.predicts(.bind(binding("b")))
        #expect(words.map(said.contains) ?? said.isEmpty, "\(said)")
        #expect(try await broker.predicts(.bind(binding("a"))).isEmpty || type == "x-lvc")
    }

    @Test("deleting or unbinding a partition names its super stream")
    func superStream() async throws {
        let binding = BindingInfo(
            vhost: "/", source: "orders", destination: "orders-0", arguments: ["x-stream-partition-order": 0])
        let broker = Broker(
            queueList: [queue("orders-0") { $0.type = "stream" }], exchangeList: [exchange("orders", "direct")],
            bindingList: [binding])
        for consoleOrder in [deletion("orders-0"), .unbind(binding), .deleteExchange(id("orders"))] {
            let first = try await broker.says(consoleOrder).first
            #expect(first?.hasPrefix("The super stream orders loses partitions: orders-0.") == true)
        }
    }

    @Test("deleting an exchange names the queues and exchanges that still send to it")
    func orphans() async throws {
        var front = exchange("front")
        front.arguments = ["alternate-exchange": "rest"]
        let broker = Broker(
            queueList: [queue("jobs") { $0.effectivePolicyDefinition = ["dead-letter-exchange": "rest"] }],
            exchangeList: [front, exchange("rest")])
        #expect(
            try await broker.says(.deleteExchange(id("rest"))) == [
                "These queues lose their dead-letter exchange, so dead letters are dropped: jobs.",
                "Exchanges lose their alternate exchange, and drop unroutable messages: front.",
            ])
    }

    @Test("deleting an exchange warns of its publishers, also if a page of other exchanges has its name in theirs")
    func publishersBehindSimilarNames() async throws {
        var events = exchange("events")
        events.publishIn = Measured(1_000, rate: 820)
        let broker = Broker(exchangeList: (0..<500).map { exchange("app-\($0).events") } + [events])
        let radius = try await ChangeOrder.deleteExchange(id("events")).readConsequences(PlanSource(broker)).get()
        #expect(radius.describe("now").contains { $0.hasPrefix("It receives 820 messages/s.") })
    }

    @Test("a publish follows the policy that holds now, while the statistics still name the former one")
    func lateStatistics() async throws {
        let free = queue("jobs") { $0.effectivePolicyDefinition = [:] }
        let full = queue("jobs") {
            $0.policy = "cap"
            $0.effectivePolicyDefinition = ["max-length": 20]
        }
        let publish = ChangeOrder.publish(id(""), OutgoingMessage(routingKey: "jobs", payload: []))
        let drop = ["A length limit drops 1 message from the head of jobs."]
        #expect(try await Broker(queueList: [free], lateStatistics: [full]).says(publish) == [])
        #expect(try await Broker(queueList: [full], lateStatistics: [free]).says(publish) == drop)
        // On RabbitMQ 4.3.6 the statistics of a queue that has just filled still say 0.
        #expect(try await Broker(queueList: [full], lateStatistics: [queue("jobs", ready: 0)]).says(publish) == drop)
        // Without statistics RabbitMQ 3.10 names neither the settings nor the operator policy.
        var limit = policy(["max-length": 20])
        limit.isOperator = true
        let old = Broker(queueList: [queue("jobs")], lateStatistics: [free], policyList: [limit])
        #expect(try await old.says(publish) == drop)
    }

    @Test("a policy says what it drops, what expires, and which policy it replaces")
    func policies() async throws {
        var broker = Broker(queueList: [queue("jobs") { $0.messageBytesReady = 2_000 }, queue("other")])
        let limit = "Messages will be dropped from the head of jobs beyond a limit of "
        let said: [([String: JSONValue], [String])] = [
            (["max-length": 20, "overflow": "drop-head"], [limit + "20 messages."]),
            (["max-length": 5], ["A length limit drops 15 messages from the head of jobs.", limit + "5 messages."]),
            (
                ["max-length-bytes": 500],
                ["A length limit drops about 15 messages from the head of jobs.", limit + "500 bytes."]
            ),
            (
                ["message-ttl": 60_000],
                [
                    "Messages expire after 1 minute in jobs.",
                    "The new TTL does not apply to the messages that are already in jobs. Newer ones stay counted behind them after they have expired, and leave when they reach the head.",
                ]
            ),
            (["expires": 60_000], ["Queues are deleted with their messages after 1 minute without use: jobs."]),
            (
                ["max-length": 5, "dead-letter-exchange": "missing"],
                [
                    "A length limit drops 15 messages from the head of jobs.",
                    limit + "5 messages.",
                    "New audit finding for queue jobs: Rejected and surplus messages are dropped: the exchange missing does not exist.",
                ]
            ),
        ]
        for (definition, sentences) in said {
            #expect(try await broker.says(.setPolicy(policy(definition))) == sentences)
        }
        broker.policyList = [policy(named: "old", ["dead-letter-exchange": "dead"])]
        #expect(
            try await broker.says(.setPolicy(policy(priority: 1, ["queue-version": 2])))
                == ["The policy old no longer applies to jobs."])
    }

    private func federated(status: String = "running", upstream: JSONValue = ["uri": "amqp://far"]) -> Broker {
        var events = exchange("events")
        events.policy = "federate"
        let link =
            #"[{"vhost":"/","upstream":"far","type":"exchange","exchange":"events","uri":"amqp://far","status":"\#(status)"}]"#
        return Broker(
            exchangeList: [events],
            policyList: [
                PolicyInfo(
                    vhost: "/", name: "federate", pattern: "^events", appliesTo: "all",
                    definition: ["federation-upstream": "far"])
            ],
            parameters: [ParameterInfo(vhost: "/", component: "federation-upstream", name: "far", value: upstream)],
            links: decoded(link))
    }

    /// Seen on RabbitMQ 4.3.6.
    @Test(
        "whatever stops an exchange's federation link deletes its backlog, unless the link is down or its upstream keeps it"
    )
    func federationBacklog() async throws {
        let broker = federated()
        var reprioritised = broker.policyList[0]
        reprioritised.priority = 1
        let limits = PolicyInfo(
            vhost: "/", name: "limits", pattern: "", appliesTo: "all", definition: ["max-length": 5])
        let changes: [BrokerOperation] = [
            .restartLink(id("exchange events from far")), .setPolicy(reprioritised),
            .clearPolicy(id("federate"), isOperator: false), .set(.operatorPolicy(limits)),
            .setParameter(
                id("far"), component: "federation-upstream",
                value: ["uri": "amqp://other", "resource-cleanup-mode": "never"]),
            .clearParameter(id("far"), component: "federation-upstream"), .deleteExchange(id("events")),
            .deleteVhost("/"),
            .setParameter(id("unused"), component: "federation-upstream-set", value: .array([])),
        ]
        var unlisted = broker
        unlisted.links = nil
        for change in changes {
            #expect(
                try await broker.predicts(change).hasPrefix(
                    "The backlog on the upstream will be deleted (an unknown number"), "\(change)")
            for safe in [federated(status: "error"), federated(upstream: ["resource-cleanup-mode": "never"])] {
                #expect(try await SideEffects.read([change], at: safe).isHarmless, "\(change)")
            }
        }
        #expect(try await unlisted.predicts(.setPolicy(reprioritised)).hasPrefix("The backlog"))
        #expect(try await broker.predicts(.setPolicy(broker.policyList[0])) == "")
        var bound = broker
        bound.bindingList = [BindingInfo(vhost: "/", source: "events", destination: "inbox")]
        #expect(try await bound.predicts(.unbind(bound.bindingList[0])).contains("will lead to no queue"))
        var unfederated = broker
        unfederated.policyList = []
        #expect(
            try await unfederated.predicts(.setPolicy(reprioritised)).hasPrefix("New audit finding for upstream far"))
    }

    private func shovel(_ fields: [String: JSONValue]) -> ParameterInfo {
        let uris: [String: JSONValue] = ["src-uri": "amqp://", "dest-uri": "amqp://"]
        return ParameterInfo(vhost: "/", component: "shovel", name: "s", value: .object(uris.merging(fields) { $1 }))
    }

    @Test("a change names the shovels that it affects, and no others")
    func shovels() async throws {
        let binding = BindingInfo(vhost: "/", source: "events", destination: "other")
        let delete = BrokerOperation.deleteQueue(id("jobs"))
        let restart = BrokerOperation.restartShovel(id("s"))
        let unconfirmed = shovel(["src-queue": "jobs", "ack-mode": "on-publish"]).value
        let cases: [([String: JSONValue], BrokerOperation, String?)] = [
            (["dest-queue": "jobs"], delete, "It will keep running and drop every message."),
            (["dest-queue": "jobs", "dest-protocol": "local"], delete, "will stop moving messages"),
            (["dest-address": "/queues/jobs", "dest-protocol": "amqp10"], delete, "will declare jobs again"),
            (
                ["dest-queue": "jobs", "dest-uri": "amqp://u:p@mq:5672/%2f"], delete,
                "queue jobs on mq:5672. If that is this broker"
            ),
            (["dest-queue": "jobs", "dest-uri": "amqp:///staging"], delete, nil),
            (["src-queue": "jobs", "src-uri": "amqp://mq"], delete, nil),
            (["src-queue": "jobs"], delete, "will declare jobs again"),
            (["dest-exchange": "events"], .unbind(binding), "keep running and drop every message"),
            (
                ["dest-exchange": "events", "dest-uri": "amqp://mq"], .deleteQueue(id("other")),
                "loses its last queue. If that is this broker"
            ),
            (["src-queue": "jobs", "src-predeclared": true], delete, "will stop moving messages"),
            (
                [:], .setParameter(id("s"), component: "shovel", value: shovel(["dest-exchange": "unbound"]).value),
                "The shovel drops every message"
            ),
            (["src-queue": "jobs"], restart, "may arrive twice"),
            (["src-queue": "jobs", "ack-mode": "no-ack"], restart, "may be lost, because the ack mode is no-ack"),
            (["src-exchange": "events"], restart, "temporary queue of the shovel s is deleted"),
            (
                ["src-queue": "jobs"], .setParameter(id("s"), component: "shovel", value: unconfirmed),
                "With the ack mode on-publish"
            ),
        ]
        for (fields, change, words) in cases {
            let broker = Broker(
                queueList: [queue("jobs"), queue("other")],
                exchangeList: [exchange("", "direct"), exchange("events"), exchange("unbound")],
                bindingList: [binding], parameters: [shovel(fields)])
            let said = try await broker.predicts(change)
            #expect(words.map { said.contains($0) } ?? said.isEmpty, "\(fields): \(said)")
        }
    }

    @Test("what the user may not read is named as not checked")
    func notChecked() async throws {
        let said = try await Broker(queueList: [queue("jobs")], mayReadPlugins: false).predicts(
            .deleteQueue(id("jobs")))
        #expect(said == "Not checked: shovels and federation links (they require the monitoring tag).")
    }

    @Test("closing a consumer with automatic acks loses its deliveries", arguments: [true, false])
    func automaticAcks(acknowledges: Bool) async throws {
        var consumer = ConsumerInfo(consumerTag: "tag")
        consumer.queue = id("jobs")
        consumer.ackRequired = acknowledges
        consumer.channelDetails = ChannelDetails(connectionName: "client")
        let said = try await Broker(queueList: [queue("jobs")], consumerList: [consumer]).predicts(
            .closeConnection("client"))
        #expect(acknowledges ? said.isEmpty : said.hasSuffix("are lost, not requeued."))
    }

    @Test("a new dead-letter queue names the policy that would empty it")
    func deadLetterPolicy() async throws {
        let work = QueueSettings(arguments: ["x-dead-letter-exchange": "", "x-dead-letter-routing-key": "jobs.dlq"])
        let broker = Broker(policyList: [policy(["message-ttl": 1_000])])
        let said = try await broker.predicts(
            .declareQueue(id("jobs.dlq"), QueueSettings()), .declareQueue(id("jobs"), work))
        #expect(said == "The policy cap also matches jobs.dlq, and will drop dead letters there: message-ttl=1000.")
        #expect(try await broker.predicts(.declareQueue(id("jobs"), QueueSettings())) == "")
        #expect(try await broker.predicts(.declareQueue(id("jobs"), work)).hasSuffix("there is no queue jobs.dlq."))
    }

    @Test("a protected queue cannot be deleted")
    func protection() async {
        let protected = queue("jobs") { $0.isProtected = true }
        await #expect(throws: EndpointError.self) { try await Broker(queueList: [protected]).says(deletion("jobs")) }
    }
}

/// Reads a JSON array; a mistake in it fails the test.
private func decoded<Item: Decodable>(_ json: String) -> [Item] {
    do {
        return try JSONDecoder().decode([Item].self, from: Data(json.utf8))
    } catch {
        Issue.record(error)
        return []
    }
}
