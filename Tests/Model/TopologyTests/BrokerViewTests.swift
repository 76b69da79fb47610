import Foundation
import Testing
import WarrenManagementModel
import WarrenTopology

struct BrokerViewTests {
    private func queue(_ name: String, to target: String? = nil, _ fields: String = "") throws -> QueueInfo {
        var queue = try JSONDecoder().decode(
            QueueInfo.self, from: Data(#"{\#(fields) "vhost": "/", "name": "\#(name)"}"#.utf8))
        if let target {
            queue.arguments.merge(["x-dead-letter-exchange": "", "x-dead-letter-routing-key": .string(target)]) { $1 }
        }
        return queue
    }

    private func view(_ queues: [QueueInfo], policies: [PolicyInfo] = [], consumers: [ConsumerInfo]? = nil)
        -> BrokerView
    {
        BrokerView(
            on: EndpointCapabilities(product: .rabbitMQ, version: "4.3.6"), queues: queues, exchanges: [], bindings: [],
            policies: policies, consumers: consumers)
    }

    @Test("a queue's role follows from its routes and its use, and only then from its name")
    func roles() throws {
        let used = #""consumers": 1, "message_stats": {"publish": 9, "ack": 9},"#
        let queues = try [
            queue("b", to: "b.kept", used), queue("b.kept"), queue("b.poison"), queue("b.backoff", to: "b"),
            queue("b.later", to: "b", #""arguments": {"x-message-ttl": 500},"#), queue("error-reports", used),
            queue("wait-list", to: "b.kept", used),
        ]
        let view = view(queues)
        #expect(
            queues.map { view[$0.id]?.evidentRole } == [
                .work, .deadLetters, .deadLetters, .delay, .delay, .work, .work,
            ])
        #expect(view[queues[1].id]?.failingSources.map(\.id.name) == ["b", "wait-list"])
    }

    @Test("the rules include those of the policy that the broker names")
    func rules() throws {
        let orders = try queue("orders", #""policy": "cap","#)
        let policy = PolicyInfo(
            vhost: "/", name: "cap", pattern: "", appliesTo: "queues", priority: 0, definition: ["max-length": 5])
        #expect(view([orders], policies: [policy])[orders.id]?.rules.maxLength == 5)
    }

    @Test(
        "deliveries are counted only if every consumer is listed on a channel",
        arguments: [(#"{"number": 1}"#, true), ("{}", false), (nil, false)])
    func countable(channel: String?, isCounted: Bool) throws {
        let orders = try queue("orders", #""consumers": 1,"#)
        let list =
            channel.map {
                #"[{"consumer_tag": "a", "queue": {"vhost": "/", "name": "orders"}, "channel_details": \#($0)}]"#
            } ?? "[]"
        let consumers = try JSONDecoder().decode([ConsumerInfo].self, from: Data(list.utf8))
        #expect(view([orders], consumers: consumers)[orders.id]?.areDeliveriesCounted == isCounted)
    }
}
