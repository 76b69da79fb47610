import Testing
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTopology

@testable import WarrenChanges

@Suite("An edit of a queue uses a policy where it can, and a rebuild where it must")
struct QueueEditTests {
    private let shared = policy("limits", "^ord", ["max-length": 10, "message-ttl": 60_000])

    private static func policy(
        _ name: String, _ pattern: String, priority: Int = 0, isOperator: Bool = false,
        _ definition: [String: JSONValue]
    ) -> PolicyInfo {
        var policy = PolicyInfo(
            vhost: "/", name: name, pattern: pattern, appliesTo: "queues", priority: priority, definition: definition)
        policy.isOperator = isOperator
        return policy
    }

    private func edit(
        _ texts: [QueueSetting: String], of name: String = "orders", type: QueueType = .classic,
        arguments: [String: JSONValue] = [:], under policies: [PolicyInfo] = [], editsShared: Bool = false
    ) throws -> QueueEdit {
        var queue = QueueInfo(vhost: "/", name: name)
        queue.type = type
        queue.arguments = arguments
        let broker = EndpointCapabilities(product: .rabbitMQ, version: "4.3.6", hasPolicies: true)
        var request = QueueEdit.Request(texts)
        request.editsSharedPolicy = editsShared
        return try QueueEdit(try EditableQueue(queue, among: policies, on: broker), request)
    }

    private func refusal(_ make: () throws -> QueueEdit) -> String {
        #expect(throws: QueueEdit.Problem.self, performing: make)?.text ?? ""
    }

    @Test("a queue leaves a shared policy with a copy of its keys, and without those of the operator policy")
    func detaches() throws {
        let cap = Self.policy("cap", ".*", isOperator: true, ["max-length-bytes": 999])
        let edit = try edit([.maxLength: "100,000"], under: [shared, cap])
        let copy = try #require(edit.policyChange?.new)
        #expect(copy.definition == ["max-length": 100_000, "message-ttl": 60_000])
        #expect(copy.priority == 1 && copy.isOnly(for: edit.id) && !edit.needsRebuild)
        #expect(copy.driftedKeys(from: shared).isEmpty)
        let changed = Self.policy("limits", "^ord", ["max-length": 20, "message-ttl": 1, "expires": 5])
        #expect(copy.driftedKeys(from: changed) == ["expires", "message-ttl"])
    }

    @Test("a second edit changes the copy, which remembers all the keys that are its own")
    func editsCopy() throws {
        let copy = try #require(try edit([.maxLength: "20"], under: [shared]).policyChange?.new)
        let change = try #require(try edit([.messageTTL: "none"], under: [shared, copy]).policyChange)
        #expect(change.old == copy && change.new?.definition == ["max-length": 20])
        #expect(change.new?.ownKeys == ["max-length", "message-ttl"])
    }

    @Test("a shared policy is changed on request, with a warning if a type of queue would lose it")
    func editsShared() throws {
        let edit = try edit([.deliveryLimit: "3"], type: .quorum, under: [shared], editsShared: true)
        #expect(edit.policyChange?.old == shared && edit.policyChange?.new?.pattern == "^ord")
        #expect(edit.abandonedTypes == [.classic])
    }

    @Test("a limit below an argument is set by a policy, and one above it needs a rebuild")
    func argument() throws {
        let arguments: [String: JSONValue] = ["x-max-length": 50, "x-max-priority": 3]
        #expect(try edit([.maxLength: "40"], arguments: arguments).rebuild == nil)
        let raised = try edit([.maxLength: "60"], arguments: arguments)
        #expect(
            raised.rebuild?.newArguments == ["x-max-length": 60, "x-max-priority": 3] && raised.policyChange == nil)
        let both = try edit([.maxLength: "60"], arguments: arguments, under: [shared])
        #expect(both.rebuild?.policyChange?.new?.definition["max-length"] == 60)
    }

    @Test("a queue that gets its first limit refuses new messages, unless the user chooses otherwise")
    func firstLimit() throws {
        #expect(
            try edit([.maxLength: "5"]).policyChange?.new?.definition == [
                "max-length": 5, "overflow": "reject-publish",
            ])
        #expect(try edit([.maxLength: "5", .overflow: "drop-head"]).policyChange?.new?.definition == ["max-length": 5])
    }

    @Test("a policy without a key is cleared, unless another one would then apply")
    func lastKey() throws {
        let own = Self.policy("orders", "^orders$", priority: 1, ["max-length": 5])
        #expect(try edit([.maxLength: ""], under: [own]).policyChange == PolicyChange(clearing: own))
        #expect(
            try edit([.maxLength: ""], under: [own, shared]).policyChange?.new?.definition == ["overflow": "drop-head"])
    }

    @Test("no delivery limit does not mean RabbitMQ 4's default of 20")
    func deliveryLimit() throws {
        let policy = try edit([.deliveryLimit: "none"], type: .quorum).policyChange?.new
        #expect(policy?.definition == ["delivery-limit": .integer(QueueRules.unreachableDeliveryLimit)])
    }

    @Test("a queue's name is text in the pattern, even if it looks like the comment of a copy")
    func name() throws {
        let name = "ord$(?#copy except a)"
        let own = try #require(try edit([.messageTTL: "5m"], of: name).policyChange?.new)
        #expect(own.onlyQueue?.name == name && shared.onlyQueue == nil)
        #expect(own.ownKeys == nil && own.pattern == #"^ord\$\(\?#copy except a\)$"#)
        #expect(try edit([.messageTTL: "5m"], of: name, under: [shared]).policyChange?.new?.ownKeys == ["message-ttl"])
    }

    @Test("it says why a value cannot be put into force")
    func refusals() {
        let cap = Self.policy("cap", ".*", isOperator: true, ["max-length": 50])
        #expect(
            refusal { try edit([.maxLength: "60"], under: [cap]) }.hasPrefix(
                "max-length would be 50, because of the operator policy cap"))
        #expect(
            refusal { try edit([.maxAge: "none"], type: .stream, arguments: ["x-max-age": "1D"]) }.hasSuffix(
                "a stream cannot be rebuilt"))
        #expect(refusal { try edit([.deliveryLimit: "3"]) } == "a classic queue has no delivery-limit")
        #expect(refusal { try edit([.deadLetterKey: "k"]) }.hasSuffix("requires an exchange"))
        for text in ["-1", "1,5", "1e3", "99999999999999999999"] {
            #expect(refusal { try edit([.maxLength: text]) }.hasPrefix("enter a whole number"))
            #expect(refusal { try edit([.messageTTL: text]) }.hasPrefix("enter a time"))
        }
    }
}
