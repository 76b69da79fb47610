import Testing
import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

extension TestCluster {
    /// Sets a policy for queues whose names begin with "m".
    func mirror(_ definition: FieldTable) throws {
        try change(running[0], .setPolicy(virtualHost: "/", Policy(name: "ha", pattern: "^m", definition: definition)))
    }

    /// Sets a policy that places the queues on these nodes.
    func mirror(on nodes: [Int]) throws {
        try mirror([
            "ha-mode": .string("nodes"), "ha-params": .array(nodes.map { .string("warren\($0)@localhost") }),
        ])
    }

    /// Proposes a mirror of "m" as its leader, through any node.
    func promote(_ next: Int, through number: Int) throws {
        let queue = try queue("m", on: number)
        let epoch = try #require(queue.mirroring?.epoch)
        let home = try #require(try node(next).cluster).home
        let change = MirrorChange(queue: queue.id, epoch: epoch, kind: .promoted(home))
        try #require(try node(number).cluster).metadata.propose(mirrors: [change])
    }

    /// The node that leads a queue; nil while the running nodes disagree.
    func mirrorLeader(of queue: String) -> Int? {
        let leaders = running.map { members[$0 - 1].node?.topology.virtualHosts["/"]?.queuesByName[queue]?.home?.node }
        guard let first = leaders.first, let first, leaders.allSatisfy({ $0 == first }) else { return nil }
        return Int(first)
    }

    /// The nodes whose mirrors are in sync, as node `number` knows it.
    func inSync(_ queue: String, on number: Int) throws -> [Int] {
        try self.queue(queue, on: number).mirroring?.inSync.map { Int($0.node) }.sorted() ?? []
    }

    /// The sequences of a queue's messages on a node, the oldest first.
    func sequences(_ queue: String, on number: Int) throws -> [UInt64] {
        try self.queue(queue, on: number).heldRanges.flatMap { Array($0) }
            .sorted { QueueEntry.arrival(of: $0) < QueueEntry.arrival(of: $1) }
    }
}

extension TestCluster {
    /// A cluster with a queue "m" that one node leads and that a policy mirrors.
    static func mirroring(
        _ definition: FieldTable = ["ha-mode": .string("all")], durable: Bool = true, ledBy leader: Int = 1,
        _ arguments: FieldTable = [:]
    ) throws -> TestCluster {
        let cluster = try TestCluster()
        try cluster.mirror(definition)
        let owner = try cluster.client(leader)
        #expect(
            cluster.ask(owner, QueueDeclare(queue: "m", durable: durable, arguments: arguments)) == "queue.declare-ok")
        #expect(cluster.settle())
        return cluster
    }

    /// The nodes whose mirrors are not in sync, as node `number` knows it.
    func unsynchronised(_ queue: String, on number: Int) throws -> [Int] {
        try self.queue(queue, on: number).mirroring?.unsynchronised.map { Int($0.node) }.sorted() ?? []
    }

    /// The promotions on a node's timeline, as text.
    func promotions(on number: Int) -> [String] {
        recorders[number - 1].reading(from: Instant(nanoseconds: 0), to: now).events.map(\.event)
            .filter { $0.kind == .promoted }.map(\.text)
    }
}

extension WireClient {
    /// Publishes texts to "m".
    func publish(_ count: Int, as prefix: String = "m", persistent: Bool = true) {
        for number in 0..<count { publish("\(prefix)\(number)", to: "", key: "m", persistent: persistent, 1) }
    }
}
