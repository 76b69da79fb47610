import Foundation
import HTTPTypes
import Testing
import WarrenAMQPServer
import WarrenAuth
import WarrenEngine
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenManagementServer

@Suite("Definitions and users over HTTP")
struct DefinitionsTests {
    /// A broker whose user "ops" is from its configuration.
    private struct Served {
        let api: ManagementAPI

        func ask(
            _ method: HTTPRequest.Method, _ path: String, _ body: String = "", login: String = "ops:ops"
        ) async throws -> (status: Int, text: String) {
            let reply = try await api.reply(to: "\(method) /api/\(path)", body: body, login: login)
            return (reply.status, String(decoding: reply.body, as: UTF8.self))
        }

        func exported() async throws -> BrokerDefinitions {
            try JSONDecoder().decode(BrokerDefinitions.self, from: Data(try await ask(.get, "definitions").text.utf8))
        }
    }

    private func withBroker(_ body: (Served) async throws -> Void) async throws {
        let configuration = NodeConfiguration(users: Users(["ops": "ops"]), seed: 1)
        let broker = try await RunningBroker.start(configuration, port: nil)
        do {
            try await body(Served(api: ManagementAPI(endpoint: broker.endpoint)))
        } catch {
            Issue.record(error)
        }
        try await broker.stop()
    }

    private static let file = Repository.root.appending(
        path: "Tests/EndToEnd/Integration/definitions/rabbitmq-3.10.json")

    @Test("an import leaves out the user of the configuration, with its permissions")
    func fixedUser() async throws {
        try await withBroker { broker throws in
            let definitions = """
                {"users": [{"name": "ops", "password_hash": "", "tags": "administrator"}],
                 "permissions": [{"user": "ops", "vhost": "/", "configure": "", "write": "", "read": ""}]}
                """
            #expect(try await broker.ask(.post, "definitions", definitions).status == 204)
            #expect(try await broker.ask(.put, "queues/%2F/q", "{}").status == 201)
        }
    }

    @Test("what RabbitMQ 3.10 has exported comes out as it went in, and its users log in")
    func roundTrip() async throws {
        let text = try String(contentsOf: Self.file, encoding: .utf8)
        func items(_ text: String) throws -> [String: Set<JSONValue>] {
            try JSONDecoder().decode([String: JSONValue].self, from: Data(text.utf8)).compactMapValues {
                if case .array(let items) = $0 { Set(items) } else { nil }
            }
        }
        try await withBroker { served throws in
            for _ in 1...2 {
                #expect(try await served.ask(.post, "definitions", text) == (204, ""))
                #expect(try await items(served.ask(.get, "definitions").text) == items(text))
            }
            for user in ["sha256", "sha512", "md5"] {
                #expect(try await served.ask(.get, "whoami", login: "\(user):\(user)-password").status == 200)
            }
        }
    }

    @Test(
        "one mistake changes nothing, and the answer names it",
        arguments: [
            (
                #""permissions": [{"user": "bob", "vhost": "v", "configure": "", "write": "", "read": ""}]"#,
                "user 'bob'"
            ),
            (
                #""permissions": [{"user": "ann", "vhost": "v", "configure": "(", "write": "", "read": ""}]"#,
                "missing closing parenthesis"
            ),
            (#""parameters": [{"vhost": "v", "component": "shovel", "name": "s", "value": {}}]"#, "component shovel"),
            (#""policies": [{"vhost": "v", "name": "p", "pattern": "", "definition": {"a": 1}}]"#, "policy 'p'"),
            (#""exchanges": [{"vhost": "v", "name": "x", "type": "x-random"}]"#, "type 'x-random'"),
            (#""queues": [{"vhost": "none", "name": "q"}]"#, "vhost 'none'"),
            (#""queues": [{"name": "q"}]"#, "names no vhost"),
            (#""queues": [{"vhost": "v", "name": "q", "durable": 3}]"#, "durable"),
            (#""queues": [{"vhost": "v", "name": "q", "arguments": {"x-queue-type": "stream"}}]"#, "stream"),
            (
                #""bindings": [{"vhost": "v", "source": "amq.direct", "destination": "q", "destination_type": "queue"}]"#,
                "queue 'q'"
            ),
        ])
    func mistakes(item: String, named: String) async throws {
        try await withBroker { served throws in
            let before = try await served.exported()
            let body = #"{"users": [{"name": "ann", "password": "a"}], "vhosts": [{"name": "v"}], \#(item)}"#
            let (status, text) = try await served.ask(.post, "definitions", body)
            #expect(status == 400 && text.contains(named), "\(text)")
            #expect(try await served.exported() == before)
        }
    }

    @Test("more queues and bindings than one slice go in, and stay classic in a vhost whose default is quorum")
    func slices() async throws {
        let queues = (1...200).map { #"{"vhost": "v", "name": "\#($0)"}"# }
        let bindings = (1...200).map {
            #"{"vhost": "v", "source": "amq.direct", "destination": "\#($0)", "destination_type": "queue"}"#
        }
        let body = """
            {"vhosts": [{"name": "v", "metadata": {"default_queue_type": "quorum"}}],
             "queues": [\(queues.joined(separator: ","))], "bindings": [\(bindings.joined(separator: ","))]}
            """
        try await withBroker { served throws in
            #expect(try await served.ask(.post, "definitions", body).status == 204)
            let found = try await served.exported()
            #expect(found.queues?.filter(\.arguments.isEmpty).count == 200 && found.bindings?.count == 200)
            #expect(found.vhosts?.last?.defaultQueueType == "quorum")
        }
    }

    @Test("an import skips a queue that a broker has named, and its bindings")
    func serverNamed() async throws {
        let body = """
            {"queues": [{"name": "amq.gen-1"}, {"name": "amqp"}],
             "bindings": [{"source": "amq.direct", "destination": "amq.gen-1", "destination_type": "queue"}]}
            """
        try await withBroker { served throws in
            #expect(try await served.ask(.post, "definitions/%2F", body) == (204, ""))
            let found = try await served.exported()
            #expect(found.queues?.map(\.name) == ["amqp"] && found.bindings?.count == 0)
        }
    }

    @Test("only definitions hold a hash, and a user who is read and written back keeps the password")
    func secrets() async throws {
        try await withBroker { served throws in
            #expect(try await served.ask(.put, "users/ann", #"{"password": "s3cret", "tags": "management"}"#).0 == 201)
            let hash = try #require(try await served.exported().users?.first?.passwordHash)
            #expect(hash.count == 48)
            for path in ["users", "users/ann", "users/without-permissions"] {
                let text = try await served.ask(.get, path).text
                #expect(text.contains("ann") && !text.contains(hash) && !text.contains("s3cret"))
            }
            #expect(try await served.ask(.put, "users/ann", served.ask(.get, "users/ann").text).status == 204)
            #expect(try await served.ask(.get, "whoami", login: "ann:s3cret").status == 200)
            #expect(try await served.ask(.get, "definitions", login: "ann:s3cret").status == 401)
        }
    }

    @Test("the user of the configuration is listed, but is neither changed, deleted nor exported")
    func configured() async throws {
        try await withBroker { served throws in
            #expect(try await served.ask(.get, "permissions/%2F/ops").status == 200)
            #expect(try await served.ask(.put, "users/ops", #"{"password": "a", "tags": ""}"#).status == 400)
            for path in ["users/ops", "permissions/%2F/ops"] { #expect(try await served.ask(.delete, path).0 == 400) }
            #expect(try await served.exported().users == [])
            #expect(try await served.ask(.get, "whoami", login: "guest:guest").status == 401)
        }
    }

    @Test("the name of the cluster is set, and shown in the overview")
    func clusterName() async throws {
        try await withBroker { served throws in
            #expect(try await served.ask(.put, "cluster-name", #"{"name": "orders"}"#).status == 204)
            #expect(try await served.ask(.get, "cluster-name").text == #"{"name":"orders"}"#)
            #expect(try await served.ask(.get, "overview").text.contains(#""cluster_name":"orders""#))
            #expect(try await served.ask(.put, "cluster-name", #"{"name": 1}"#).status == 400)
        }
    }
}
