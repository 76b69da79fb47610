import Testing
import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

@Suite("Mirrors that join while the control plane reads messages")
struct MirrorReadingTests {
    @Test("they are in sync only when they have what is read and put back, and keep it when the leader fails")
    func putBack() throws {
        let cluster = try TestCluster()
        let client = try cluster.client(1)
        #expect(cluster.ask(client, QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        for _ in 0..<2 { client.publish([UInt8](repeating: 1, count: 200_000), to: "m", 1) }
        cluster.run(20)
        let node = try cluster.node(1)
        let reading = ClassicFetch(
            try #require(cluster.queue("m", on: 1).classic), count: 3, mode: .requeue, truncate: nil)
        #expect(!reading.fetchSome(in: node), "two large messages fill the slice")
        try cluster.mirror(["ha-mode": .string("all"), "ha-sync-mode": .string("automatic")])
        #expect(cluster.run { (try? cluster.unsynchronised("m", on: 1)) == [2, 3] })
        cluster.run(300)
        #expect(try cluster.inSync("m", on: 1) == [])
        #expect(reading.fetchSome(in: node) && reading.messages.count == 2)
        #expect(cluster.run { (try? cluster.inSync("m", on: 1)) == [2, 3] })
        cluster.crash(1)
        #expect(cluster.run(3_000) { cluster.mirrorLeader(of: "m") == 2 })
        #expect(try cluster.queue("m", on: 2).storedReadyCount == 2)
    }
}
