import Testing
import WarrenManagementModel

@testable import WarrenDiagnosis

struct RefusedPublisherTests {
    private let limit: Fields = ["x-max-length": 500, "x-overflow": "reject-publish"]

    @Test("a full queue names the channel that gets nacks, and not the one that is confirmed")
    func namesChannels() throws {
        let watch = try Watch(minutes: 4) { scene in
            let time = scene.time
            let confirms: Fields = ["confirm": true, "messages_unconfirmed": 0]
            scene.consumed("orders", limit, ready: 500, unacked: 10, acked: time * 2, unread: time * 8)
            scene.channel("shop", ["publish": time * 10, "confirm": time * 2], more: confirms)
            scene.channel("mail", ["publish": time, "confirm": time], more: confirms)
        }
        let problem = try #require(watch.verdict.alarms.flatMap(\.problems).first { $0.kind == .queueFull })
        #expect(problem.cause.clients.map(\.channel) == ["shop (1)"])
    }

    @Test(
        "it explains new connections only beside a library that reconnects after a nack",
        arguments: [("py-amqp", 1), ("AMQPLib", 2)])
    func explainsReconnections(product: String, causes: Int) throws {
        let watch = try Watch(minutes: 6) { scene in
            let time = scene.time
            scene.consumed("orders", limit, ready: 500, unacked: 10, acked: time * 2, unread: time * 8)
            scene.connection("service", more: ["client_properties": .object(["product": .string(product)])])
            scene.vhostCounts = ["publish": time * 10]
            scene.overview["churn_rates"] = .object(["connection_created": .integer(time * 8)])
        }
        #expect(watch.verdict.alarms.flatMap(\.problems).contains { $0.kind == .connectionChurn })
        #expect(watch.alarms.count == causes, "\(watch.alarms)")
    }
}
