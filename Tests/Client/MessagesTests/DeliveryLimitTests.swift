import Testing
import WarrenAMQP
import WarrenBasics
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTestSupport
import WarrenTopology

@testable import WarrenMessages

@Suite("A look removes no message for its delivery limit")
struct DeliveryLimitTests {
    private let old = QueueID(vhost: "/", name: "old")

    /// Declares a quorum queue of three messages, in which a policy allows no return.
    private func declareWithPolicy(on broker: ConnectedBroker, isOperator: Bool = false) async throws {
        var policy = PolicyInfo(
            vhost: "/", name: "strict", pattern: "^old$", appliesTo: "queues", priority: 7,
            definition: ["delivery-limit": 0, "max-length": 100])
        policy.isOperator = isOperator
        if isOperator {
            try await broker.endpoint.set([.operatorPolicy(policy)])
        } else {
            try await broker.endpoint.setPolicy(policy)
        }
        try await broker.declare("old", ["x-queue-type": .string("quorum")])
        try await broker.publish(3, to: "old")
    }

    private func readingPolicies(on broker: ConnectedBroker) async throws -> [PolicyInfo] {
        try await broker.endpoint.policies(vhost: "/").filter { ReadingPolicy.isName($0.name) }
    }

    @Test("a policy with the keys of the one in force lifts the limit while the messages are held")
    func lifted() async throws {
        try await withConnectedBroker { broker in
            try await declareWithPolicy(on: broker)
            let (hold, messages) = try await broker.hold(old)
            let policy = try #require(try await readingPolicies(on: broker).first)
            #expect(policy.definition == ["delivery-limit": 1_000_000_000, "max-length": 100] && policy.priority == 8)
            await hold.close()
            #expect(messages.count == 3 && hold.hold?.atRisk == nil && hold.hold?.returning == ReturnOutcome())
            #expect(try await readingPolicies(on: broker) == [])
            #expect(try await broker.drain("old").map(\.body) == ["m0", "m1", "m2"])
        }
    }

    @Test("of two readers each has its own policy, and the first to end leaves its own and says so")
    func twoReaders() async throws {
        try await withConnectedBroker { broker in
            try await declareWithPolicy(on: broker)
            let first = try await broker.hold(old, count: 2).hold
            let second = try await broker.hold(old).hold
            #expect(try await readingPolicies(on: broker).count == 2)
            await first.close()
            await second.close()
            #expect(try await readingPolicies(on: broker).map(\.name) == [first.hold?.returning.remainingPolicy])
            #expect(try await broker.ready("old") == 3)
        }
    }

    @Test("under an operator policy, the first message goes to the end of the queue and no other is read")
    func notLifted() async throws {
        try await withConnectedBroker { broker in
            try await declareWithPolicy(on: broker, isOperator: true)
            let hold = try await broker.hold(old).hold
            await hold.close()
            #expect(hold.hold?.stopReason?.hasSuffix("the operator policy strict sets it") == true)
            #expect(hold.hold?.returning.republished == 1 && hold.hold?.atRisk == nil)
            #expect(try await broker.drain("old").map(\.body) == ["m1", "m2", "m0"])
        }
    }

    @Test("a copy that accepts the risk reads on, and publishes all messages again in their order")
    func accepted() async throws {
        try await withConnectedBroker { broker in
            try await declareWithPolicy(on: broker, isOperator: true)
            try await broker.declare("new")
            var order = MoveOrder(from: old, to: .queue("new"), keeps: true)
            order.accepted = [.lostMessages]
            let tally = try await broker.move(order)
            #expect(tally.moved == 3 && tally.returning.republished == 3 && tally.isComplete)
            #expect(try await broker.drain("old").map(\.body) == ["m0", "m1", "m2"])
        }
    }
}
