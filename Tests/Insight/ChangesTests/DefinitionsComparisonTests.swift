import Foundation
import Testing
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenChanges

/// One topology as three brokers export it, trimmed.
private let exports = [
    """
    {"rabbit_version": "4.3.6", "global_parameters": [{"name": "cluster_tags", "value": []}],
     "vhosts": [{"limits": {}, "metadata": {"description": "", "tags": [], "default_queue_type": "classic"}, "name": "v"}],
     "users": [{"limits": {}, "name": "u", "password_hash": "UBzl", "tags": ["monitoring", "policymaker"]}],
     "exchanges": [{"arguments": {}, "auto_delete": false, "durable": true, "name": "x", "type": "topic", "vhost": "v"}],
     "queues": [{"arguments": {"x-max-length": 5, "x-queue-type": "classic"}, "name": "q", "type": "classic", "vhost": "v"}],
     "parameters": [{"component": "federation-upstream", "name": "up", "value": {"uri": "amqp://u:s3cret@h"}, "vhost": "v"}]}
    """,
    """
    {"rabbit_version": "3.10.8", "global_parameters": [{"name": "internal_cluster_id", "value": "rabbitmq-cluster-id-5b9"}],
     "vhosts": [{"name": "v"}],
     "users": [{"name": "u", "password_hash": "Z3dC", "tags": "policymaker,monitoring", "limits": {}}],
     "exchanges": [{"name": "x", "vhost": "v", "type": "topic", "durable": true, "internal": false, "arguments": {}}],
     "queues": [{"name": "q", "vhost": "v", "durable": true, "auto_delete": false, "arguments": {"x-max-length": 5}}],
     "parameters": [{"value": {"uri": "amqp://u:s3cret@h"}, "vhost": "v", "component": "federation-upstream", "name": "up"}]}
    """,
    """
    {"lavinmq_version": "2.9.1", "global_parameters": [],
     "vhosts": [{"name": "v", "dir": "c009", "tracing": false, "tags": [], "description": "", "cluster_state": {}}],
     "users": [{"name": "u", "password_hash": "CnKX", "tags": ["monitoring", "policymaker"]}],
     "exchanges": [{"name": "", "vhost": "v", "type": "direct"}, {"name": "amq.topic", "vhost": "v", "type": "topic"},
                   {"name": "x", "vhost": "v", "type": "topic", "durable": true, "internal": false, "arguments": {}}],
     "queues": [{"name": "q", "vhost": "v", "durable": true, "auto_delete": false, "arguments": {"x-max-length": 5}}],
     "parameters": [{"name": "up", "component": "federation-upstream", "vhost": "v", "value": {"uri": "amqp://u:s3cret@h"}}]}
    """,
]

private func source(_ json: String) throws -> DefinitionsSource {
    DefinitionsSource(
        name: "file", definitions: try JSONDecoder().decode(BrokerDefinitions.self, from: Data(json.utf8)))
}

private func compare(
    _ json: String, with here: String = exports[0], on product: EndpointCapabilities.Product = .rabbitMQ,
    vhost: String? = nil, takesPasswords: Bool = false
) throws -> DefinitionsComparison {
    var broker = try source(here)
    for (place, queue) in (broker.definitions.queues ?? []).enumerated() where queue.queueType == nil {
        broker.definitions.queues?[place].type = "classic"
    }
    return try DefinitionsComparison(
        DefinitionsComparison.Request(source: try source(json), vhost: vhost, takesPasswords: takesPasswords), broker,
        broker: EndpointCapabilities(product: product, version: "4.3.6"))
}

@Suite("comparing definitions")
struct DefinitionsComparisonTests {
    @Test("the same topology has no differences between brokers", arguments: exports, exports)
    func equal(one: String, other: String) throws {
        let comparison = try compare(one, with: other)
        #expect(comparison.differences.map(\.line) == [] && comparison.equalCount == 5)
    }

    @Test("a file whose user has no password leaves the stored one, unless passwords are taken")
    func keepsPassword() throws {
        let file = #"{"users": [{"name": "u", "tags": ["management"]}]}"#
        guard case .setting(.user(let sent))? = try compare(file).differences.first?.item.content else {
            Issue.record("the tags do not differ")
            return
        }
        #expect(sent.passwordHash == "UBzl")
        #expect(try !compare(file, takesPasswords: true).lines.joined().contains("without a password"))
        let emptyHash = #"{"users": [{"name": "u", "password_hash": "", "tags": []}]}"#
        #expect(try compare(emptyHash, takesPasswords: true).lines.joined().contains("without a password"))
    }

    @Test("a file in which only some items name their vhost is refused, and not poured into one vhost")
    func mixedVhosts() {
        let reason = "some items in file have no vhost; add one to each"
        #expect(throws: EndpointError.notBegun("the comparison", reason: reason)) {
            try compare(#"{"queues": [{"name": "a", "vhost": "other"}, {"name": "b"}]}"#, vhost: "v")
        }
    }

    @Test("each difference says what an import does, and shows no password")
    func lines() throws {
        let comparison = try compare(
            """
            {"queues": [{"name": "q", "vhost": "v", "arguments": {"x-max-length": "5"}}, {"name": "new", "vhost": "v"}],
             "exchanges": [], "bindings": [{"vhost": "v", "source": "y", "destination": "q", "destination_type": "queue"}],
             "parameters": [{"component": "federation-upstream", "name": "up", "vhost": "v", "value": {"uri": "amqp://u:other@h"}}]}
            """)
        #expect(
            comparison.differences.map(\.line) == [
                "+ queue new in v: type=classic",
                "~ parameter federation-upstream up in v: uri: amqp://u:***@h → a different password",
                "! queue q in v: x-max-length: 5 → \"5\" (an existing queue cannot be changed; delete it first)",
                "! binding y → q in v (exchange y would be missing)", "= exchange x in v: type=topic",
            ])
    }

    @Test("a user whose tags change keeps the broker's hash, unless passwords are asked for")
    func hashes() throws {
        let file = #"{"users": [{"name": "u", "password_hash": "AAAA", "tags": "management"}]}"#
        for (takesPasswords, hash) in [(false, "UBzl"), (true, "AAAA")] {
            let comparison = try compare(file, takesPasswords: takesPasswords)
            let user = UserInfo(name: "u", passwordHash: hash, tags: ["management"])
            #expect(comparison.differences.map(\.item.content) == [.setting(.user(user))])
            #expect(!comparison.lines.joined().contains("AAAA") && !comparison.lines.joined().contains("UBzl"))
        }
    }

    @Test("a classic queue stays classic in a vhost whose default is quorum, and a queue without a type follows it")
    func defaultType() throws {
        let comparison = try compare(
            """
            {"vhosts": [{"name": "v", "default_queue_type": "quorum"}],
             "queues": [{"name": "a", "vhost": "v", "type": "classic"}, {"name": "b", "vhost": "v"}]}
            """)
        let types = comparison.differences.filter(\.isSent).compactMap {
            if case .queue(let queue) = $0.item.content { queue.arguments["x-queue-type"] } else { nil }
        }
        #expect(types == ["classic", "quorum"])
    }

    @Test("what a broker does not have is not sent, and neither are the bindings that need it")
    func lacking() throws {
        let comparison = try compare(
            """
            {"queues": [{"name": "s", "vhost": "v", "arguments": {"x-queue-type": "stream"}}],
             "bindings": [{"vhost": "v", "source": "x", "destination": "s", "destination_type": "queue"}]}
            """, on: .warren)
        #expect(comparison.sentCount == 0 && comparison.blockedCount == 2)
    }

    @Test("the file of one vhost goes into the vhost that is chosen")
    func oneVhost() throws {
        let file = #"{"queues": [{"name": "q", "arguments": {"x-max-length": 5}}]}"#
        #expect(try compare(file, vhost: "v").isEqual)
        #expect(throws: EndpointError.self) { try compare(file) }
    }

    @Test("an export overwrites no file, and a wrong file is refused with the place and without its text")
    func files() throws {
        let path = FileManager.default.temporaryDirectory.appending(path: "warren-test-\(UUID()).json").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        try source(exports[0]).write(file: path)
        #expect(throws: EndpointError.self) { try source(exports[1]).write(file: path) }
        #expect(try DefinitionsSource.read(file: path).definitions == source(exports[0]).definitions)
        for (text, reason) in [
            (#"{"users": [{"name": 1}]}"#, "users.0.name: this value is invalid (\(path))"),
            (#"{"password": "s3cret""#, "the file is not JSON: it ends too early (\(path))"),
            ("{}", "\(path) has no list of queues, users or other definitions"),
        ] {
            try text.write(toFile: path, atomically: false, encoding: .utf8)
            #expect(throws: EndpointError.notBegun("the comparison", reason: reason)) {
                try DefinitionsSource.read(file: path)
            }
        }
    }

}
