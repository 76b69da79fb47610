import Testing
import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

@Suite("Keys by which queues are sorted")
struct SortKeyTests {
    @Test("a queue's key agrees with its description, for every field and on every node")
    func sameAsDescription() throws {
        let cluster = try TestCluster()
        let client = try cluster.client(1)
        let queues: [(String, FieldTable)] = [("classic", [:]), ("quorum", ["x-queue-type": .string("quorum")])]
        #expect(cluster.ask(client, BasicQos(prefetchCount: 2)) == "basic.qos-ok")
        for (name, arguments) in queues {
            #expect(
                cluster.ask(client, QueueDeclare(queue: name, durable: true, arguments: arguments))
                    == "queue.declare-ok")
            #expect(cluster.ask(client, BasicConsume(queue: name, consumerTag: name)) == "basic.consume-ok")
        }
        // Traffic over several readings of the counters, so that all figures and rates differ from each other.
        for _ in 1...30 {
            for (name, _) in queues {
                for _ in 1...5 { client.publish("m", to: "", key: name, persistent: true, 1) }
                client.send(BasicGet(queue: name, noAck: true), 1)
            }
            cluster.run(100)
            for delivery in client.deliveries { client.send(BasicAck(deliveryTag: delivery.deliveryTag), 1) }
            client.forgetFrames()
        }
        cluster.run(50)
        let home = try cluster.node(1).figures(of: cluster.queue("classic", on: 1))
        let numbers = QueueSortField.allCases.compactMap { $0.number(of: home) }
        #expect(Set(numbers).count == 8, "\(numbers)")

        let up = cluster.numbers.map { "warren\($0)@localhost" }
        for number in cluster.numbers {
            let node = try cluster.node(number)
            for queue in node.topology.queues.all {
                for field in QueueSortField.allCases {
                    #expect(node.sortKey(of: queue, by: field, up: up) == QueueSortKey(node.info(of: queue), by: field))
                }
            }
        }
        let withoutHome = try cluster.node(2).sortKey(
            of: cluster.queue("classic", on: 2), by: .state, up: Array(up.dropFirst()))
        #expect(withoutHome == QueueSortKey(home.id, text: "down"))
    }
}
