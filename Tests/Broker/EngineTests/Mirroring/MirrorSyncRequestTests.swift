import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Synchronising mirrors on request")
struct MirrorSyncRequestTests {
    /// A queue with three messages on node 1, and two mirrors that lack them.
    private func cluster() throws -> (TestCluster, MirrorLeader) {
        let cluster = try TestCluster()
        let client = try cluster.client(1)
        #expect(cluster.ask(client, QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        client.publish(3)
        cluster.run(20)
        try cluster.mirror(["ha-mode": .string("all")])
        cluster.run(1_000)
        #expect(try cluster.unsynchronised("m", on: 1) == [2, 3])
        return (cluster, try #require(cluster.queue("m", on: 1).mirrorLeader))
    }

    private func expectInSync(_ cluster: TestCluster) throws {
        #expect(cluster.run { (try? cluster.inSync("m", on: 1)) == [2, 3] })
        let held = try cluster.sequences("m", on: 1)
        #expect(held.count == 3)
        for mirror in [2, 3] { #expect(try cluster.sequences("m", on: mirror) == held) }
    }

    @Test("a request fills all mirrors that lack messages, and holds for no later mirror")
    func asked() throws {
        let (cluster, leader) = try cluster()
        leader.askForSync()
        try expectInSync(cluster)
        #expect(!leader.wantsSync)
    }

    @Test("after a cancellation the queue delivers again, and a later request fills the mirrors without duplicates")
    func cancelled() throws {
        let (cluster, leader) = try cluster()
        cluster.delay(2, to: 1, 100)
        leader.askForSync()
        #expect(cluster.run { leader.sync != nil })
        cluster.run(10)
        #expect(leader.isHoldingBack)
        leader.cancelSync()
        #expect(!leader.isHoldingBack)
        cluster.run(2_000)
        #expect(try cluster.unsynchronised("m", on: 1) == [2, 3])
        leader.askForSync()
        try expectInSync(cluster)
    }
}
