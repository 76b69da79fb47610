import Testing
import WarrenAMQPServer
import WarrenEngine
import WarrenFiles
import WarrenManagementModel

@testable import WarrenManagementServer

@Suite("What the API and the embedding check, as AMQP does")
struct EntranceTests {
    /// "café" with one character for the "é", and with two.
    private let twins = ["caf\u{e9}", "cafe\u{301}"]

    @Test("a body one level too deep is refused before it is decoded; brackets in a text do not count")
    func depth() throws {
        func decoded(_ text: String) throws -> JSONValue {
            try #require(APIRequest(target: "/api/queues", body: Array(text.utf8))).json(JSONValue.self)
        }
        func nested(_ depth: Int) -> String {
            String(repeating: "[", count: depth) + #""[\"[{""# + String(repeating: "]", count: depth)
        }
        #expect(try decoded("[[],[]," + nested(JSONExtent.maxDepth - 1) + "]") != .null)
        #expect(throws: APIFailure.bad("nested more than 40 deep")) { try decoded(nested(JSONExtent.maxDepth + 1)) }
        #expect(throws: APIFailure.bad("not_json")) { try decoded("[\0]\0") }
    }

    @Test("the embedding refuses a routing key that is too long, and does not cut it to another queue's name")
    func longName() async throws {
        let broker = try await RunningBroker.start(port: nil)
        let connection = try await EmbeddedConnection.open(on: broker.loop)
        let name = String(repeating: "q", count: 255)
        try await connection.declareQueue(name)
        let text = "PRECONDITION_FAILED - names and routing keys have up to 255 bytes"
        await #expect(throws: BrokerError.refused(code: 406, text: text)) {
            try await connection.publish([1], routingKey: name + "2")
        }
        try await connection.publish([1], routingKey: name)
        await connection.close()
        try await broker.stop()
    }

    @Test("names that look alike stay apart through an import and an export")
    func importedTwins() async throws {
        let broker = try await RunningBroker.start(port: nil)
        let api = ManagementAPI(endpoint: broker.endpoint)
        func list(_ item: (_ vhost: String, _ name: String) -> String) -> String {
            "[" + twins.flatMap { vhost in twins.map { item(vhost, $0) } }.joined(separator: ",") + "]"
        }
        let vhosts = twins.map { #"{"name":"\#($0)"}"# }.joined(separator: ",")
        let queues = list { #"{"vhost":"\#($0)","name":"\#($1)","durable":true,"auto_delete":false}"# }
        let policies = list { #"{"vhost":"\#($0)","name":"\#($1)","pattern":"^$","definition":{"max-length":1}}"# }
        let body = #"{"vhosts":[\#(vhosts)],"queues":\#(queues),"policies":\#(policies)}"#
        #expect(try await api.reply(to: "POST /api/definitions", body: body).status == 204)

        let exported = try await broker.endpoint.definitions(vhost: nil)
        let all = twins.flatMap { vhost in twins.map { ObjectID(vhost: vhost, name: $0) } }.sorted()
        #expect(Set(all).count == 4)
        #expect(exported.queues?.map { ObjectID(vhost: $0.vhost ?? "", name: $0.name) } == all)
        #expect(exported.policies?.map { ObjectID(vhost: $0.vhost ?? "", name: $0.name) }.sorted() == all)
        try await broker.stop()
    }
}
