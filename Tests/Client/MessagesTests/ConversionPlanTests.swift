import Foundation
import Testing
import WarrenManagementModel
import WarrenTopology

@testable import WarrenMessagesModel

private func policy(_ name: String, _ pattern: String, priority: Int = 0, _ definition: [String: JSONValue])
    -> PolicyInfo
{
    PolicyInfo(vhost: "/", name: name, pattern: pattern, priority: priority, definition: definition)
}

/// The plan for the queue "jobs" on RabbitMQ 3.13, which is bound to an exchange of a type.
private func plan(_ fields: String = "", fedBy type: String = "topic", policies: [PolicyInfo] = []) throws
    -> ConversionPlan
{
    let broker = EndpointCapabilities(product: .rabbitMQ, version: "3.13.7", hasPolicies: true)
    var queue = try JSONDecoder().decode(QueueInfo.self, from: Data(#"{\#(fields) "vhost": "/", "name": "jobs"}"#.utf8))
    queue.policy = PolicyIndex(policies, on: broker).choice(for: queue).policy
    var exchange = ExchangeInfo(vhost: "/", name: "shop")
    exchange.type = type
    let topology = VhostTopology(
        vhost: "/", on: broker, queues: [queue], exchanges: [exchange],
        bindings: [BindingInfo(vhost: "/", source: "shop", destination: "jobs", routingKey: "1")], policies: policies)
    return try ConversionPlan(ConversionNames(queue.id), in: topology, policies: policies, on: broker)
}

@Suite("the plan of a conversion to a quorum queue")
struct ConversionPlanTests {
    private func refusal(_ make: () throws -> ConversionPlan) -> String {
        #expect(throws: EndpointError.self, performing: make)?.reason ?? ""
    }

    @Test("it refuses what cannot work, and says why")
    func refusals() {
        #expect(refusal { try plan(#""exclusive": true,"#) } == "a quorum queue cannot be exclusive")
        #expect(refusal { try plan(#""auto_delete": true,"#) } == "a quorum queue cannot be auto-delete")
        #expect(
            refusal { try plan(fedBy: "x-consistent-hash") }.hasPrefix(
                "it is fed by shop, an exchange of type x-consistent-hash"))
        for setting in ["message-ttl", "expires", "max-length", "delivery-limit", "federation-upstream-set"] {
            #expect(
                refusal { try plan(policies: [policy("all", ".*", [setting: 1])]) }.contains(
                    "warren.convert.jobs \(setting)=1"))
        }
    }

    @Test("a policy with ha-mode does not reach the temporary queue, and its other settings are carried over")
    func carried() throws {
        let mirroring = policy(
            "ha", ".*", priority: 3, ["ha-mode": "all", "max-length": 9, "overflow": "reject-publish-dlx"])
        let new = try #require(try plan(policies: [mirroring]).record.policy)
        #expect(new.definition == ["max-length": 9, "overflow": "reject-publish", "delivery-limit": 1_000_000_000])
        #expect(new.priority == 4 && new.pattern == "^jobs$" && new.appliesTo == "quorum_queues")
    }

    // Seen with RabbitMQ 4.3.6: the copy of such a binding matches other messages.
    @Test(
        "a binding that the management API alters is not moved",
        arguments: [JSONValue.string("undefined"), "Not UTF-8, base64 is: /wE="])
    func alteredBinding(value: JSONValue) {
        var binding = BindingInfo(vhost: "/", source: "shop", destination: "jobs", routingKey: "")
        #expect(binding.obstacleToConversion(exchangeType: "headers") == nil)
        binding.arguments = ["v": value]
        #expect(binding.obstacleToConversion(exchangeType: "headers") != nil)
    }

    @Test(
        "it warns that refused messages are no longer dead-lettered, if they were",
        arguments: ["reject-publish-dlx", "reject-publish"])
    func refusedDeadLetters(overflow: String) throws {
        let warnings = try plan(#""arguments": {"x-max-length": 9, "x-overflow": "\#(overflow)"},"#).warnings
        let isWarned = warnings.contains { $0.hasSuffix("but no longer dead-letters them.") }
        #expect(isWarned == (overflow == "reject-publish-dlx"))
    }

    @Test("the limits of an operator policy that no quorum queue can have are carried over too")
    func operatorPolicy() throws {
        var limits = policy("limits", ".*", ["ha-mode": "all", "max-length": 9])
        limits.isOperator = true
        #expect(
            try plan(policies: [limits]).record.policy?.definition == [
                "max-length": 9, "delivery-limit": 1_000_000_000,
            ])
    }

    @Test("it gets no delivery limit that would drop messages, unless a policy asks for one")
    func deliveryLimit() throws {
        #expect(try plan().record.policy?.definition == ["delivery-limit": 1_000_000_000])
        #expect(
            try plan(policies: [policy("few", "^jobs", ["delivery-limit": 5])]).lines.contains {
                $0.hasPrefix("A message is dropped when its delivery has failed more than 5")
            })
    }

    @Test("its policy keeps a lower policy from adding a TTL")
    func ownPolicy() throws {
        let mirroring = policy("ha", ".*", priority: 1, ["ha-mode": "all"])
        let expiring = policy("ttl", "^jobs", ["message-ttl": 5])
        #expect(
            try plan(policies: [mirroring, expiring]).record.policy?.definition == ["delivery-limit": 1_000_000_000])
    }

    // Seen with RabbitMQ 3.13.7 and 4.3.6: a quorum queue with x-max-priority or x-queue-mode is refused (406).
    @Test("it tells clients what to change in their declarations")
    func declaration() throws {
        let text = try plan(
            #""durable": false, "arguments": {"x-max-priority": 5, "x-queue-mode": "lazy", "x-message-ttl": 9},"#
        ).lines.joined(separator: " ")
        #expect(text.contains("as durable, with x-queue-type=quorum and without x-max-priority, x-queue-mode."))
        #expect(
            text.contains("has no priorities") && text.contains("message-ttl=9") && text.contains("TTLs start again"))
    }
}
