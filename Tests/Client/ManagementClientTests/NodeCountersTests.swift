import Synchronization
import Testing
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenManagementClient

/// The counters of a node, from a server that answers as RabbitMQ 4.3.6 and 3.13.7 do.
@Suite(.timeLimit(.minutes(10))) struct NodeCountersTests {
    private static let identity = #"rabbitmq_identity_info{rabbitmq_node="a@127.0.0.1",rabbitmq_cluster="c"} 1"# + "\n"
    private static let totals = """
        # TYPE rabbitmq_channels_closed_total counter
        rabbitmq_channels_closed_total 7
        rabbitmq_erlang_uptime_seconds 95.623
        rabbitmq_channel_messages_published_total 114
        \(drops("delivery_limit", "quorum", 1))
        \(drops("expired", "classic", 10, strategy: "at_most_once"))
        \(drops("expired", "classic", 20))
        \(drops("expired", "quorum", 2))
        \(drops("maxlen", "classic", 9))
        \(drops("rejected", "classic", 0))
        rabbitmq_global_messages_received_total{protocol="amqp091"} 1.0e3
        rabbitmq_global_messages_received_total{protocol="amqp10"} 55.0
        rabbitmq_global_messages_routed_total{protocol="amqp091"} 900.0
        rabbitmq_global_messages_unroutable_dropped_total{protocol="amqp091"} 30.0
        rabbitmq_global_messages_unroutable_returned_total{protocol="amqp091"} 4.0
        \(identity)
        """

    private static func drops(_ reason: String, _ type: String, _ count: Int, strategy: String = "disabled") -> String {
        "rabbitmq_global_messages_dead_lettered_\(reason)_total"
            + #"{queue_type="rabbit_\#(type)_queue",dead_letter_strategy="\#(strategy)"} \#(count).0"#
    }

    /// The exchange "shop" receives five messages between any two requests for it.
    private func counters(version: String, totals: String = totals) async throws -> [NodeCounters] {
        let published = Atomic(0)
        let node = try ScriptedServer { request in
            guard request.line.contains("/detailed?family=exchange_metrics") else { return .json(totals) }
            let count = published.add(5, ordering: .relaxed).newValue
            let lines = ["published", "confirmed"].map {
                #"rabbitmq_detailed_exchange_messages_\#($0)_total{vhost="/",exchange="shop"} "#
                    + "\($0 == "published" ? count : 1)\n"
            }
            return .json(lines.joined() + Self.identity)
        }
        let overview = """
            {"product_name": "RabbitMQ", "rabbitmq_version": "\(version)", "listeners":
             [{"node": "a@127.0.0.1", "protocol": "http/prometheus", "ip_address": "::", "port": \(node.port)}]}
            """
        let management = try ScriptedServer { _ in .json(overview) }
        defer { for server in [node, management] { server.stop() } }
        let url = try EndpointURL(management.url)
        let endpoint = try RemoteEndpoint(url, credentials: Credentials(for: url, environment: [:]))
        _ = try await endpoint.overview()
        let counters = await endpoint.nodeCounters()
        await endpoint.shutdown()
        return counters
    }

    @Test("only messages without a dead-letter exchange are drops, and only AMQP 0-9-1 publishes are compared")
    func totals() async throws {
        let node = try #require(try await counters(version: "3.13.7").first)
        #expect(node.drops == [.expired: 22, .overflowed: 9, .rejected: 0, .deliveryLimit: 1])
        #expect([node.received, node.handled, node.channelsClosed, node.uptime] == [1_000, 934, 7, 95_623])
        #expect(node.exchanges == nil)
    }

    @Test("on RabbitMQ 4, the exchanges are read before and after the totals")
    func exchanges() async throws {
        let node = try #require(try await counters(version: "4.3.6").first)
        #expect(node.exchanges == .init(published: [ObjectID(vhost: "/", name: "shop"): 10], publishedMeanwhile: 5))
    }

    @Test("a missing counter is not taken for 0", arguments: ["maxlen", "routed_total", "channels_closed"])
    func missingCounter(name: String) async throws {
        let lines = Self.totals.split(separator: "\n").filter { !$0.contains(name) }
        #expect(try await counters(version: "4.3.6", totals: lines.joined(separator: "\n") + "\n").isEmpty)
    }
}
