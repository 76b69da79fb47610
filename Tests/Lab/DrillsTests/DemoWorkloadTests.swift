import Foundation
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenAMQPServer
import WarrenEngine
import WarrenLocalCluster
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenLoad

@Suite("The demo's workload", .timeLimit(.minutes(10)), .serialized)
struct DemoWorkloadTests {
    /// Runs the workload on its own cluster while `body` acts on that cluster. Returns the counts after all confirmed
    /// messages had time to arrive.
    private func run(
        rate: Double = 0.2, _ body: @Sendable (RunningCluster, DemoWorkload) async throws -> Void
    ) async throws -> DeliveryAudit.Counts {
        let cluster = try await RunningCluster.start(ClusterOptions(nodes: 3, allowsFaults: true))
        let workload = DemoWorkload(uris: try cluster.amqpAddresses.map { try AMQPURI("amqp://\($0)") }, rate: rate)
        cluster.countClients { workload.counts }
        let (goesOn, end) = AsyncStream.makeStream(of: Never.self)
        let traffic = Task { await workload.run(until: { for await _ in goesOn {} }, draining: .seconds(20)) }
        let outcome: Result<Void, any Error>
        do {
            outcome = .success(try await body(cluster, workload))
        } catch {
            outcome = .failure(error)
            traffic.cancel()
        }
        end.finish()
        await traffic.value
        try await cluster.stop()
        try outcome.get()
        return workload.ledger.counts
    }

    /// Waits until each of these queues has new confirms.
    private func confirmsGoOn(of queues: String..., in workload: DemoWorkload) async throws {
        for queue in queues {
            let before = workload.ledger.counts(of: queue)?.confirmed ?? 0
            try await eventually("confirms of \(queue)", every: .milliseconds(5)) {
                workload.ledger.counts(of: queue)?.confirmed ?? 0 > before ? true : nil
            }
        }
    }

    @Test(
        "confirms go on through crashes, a loss of power and restarts, nothing confirmed is lost and nothing comes twice",
        .integration
    )
    func crashes() async throws {
        let counts = try await run { cluster, workload in
            try await confirmsGoOn(of: "orders.eu", "orders.us", "mail", "audit.tx", in: workload)
            for (place, fault) in [(1, NodeFault.crash), (0, .powerLoss), (2, .crash)] {
                try await cluster.inject(.node(cluster.names[place], fault))
                try await confirmsGoOn(of: "orders.eu", "orders.us", in: workload)
                try await cluster.inject(.node(cluster.names[place], .restart))
                try await confirmsGoOn(of: "mail", "audit.tx", in: workload)
            }
            let clients = try #require(try await cluster.timeline(seconds: 1).clients)
            #expect(clients.confirmed > 0 && clients.lost == 0)
            try await eventually("more than 300 confirms") { workload.ledger.counts.confirmed > 300 ? true : nil }
        }
        #expect(counts.confirmed > 300)
        #expect(counts.lost == 0 && counts.duplicated == 0, "\(counts)")
    }

    @Test("a node that is paused or cut off is left for another one, and what it had is not lost", .integration)
    func away() async throws {
        let counts = try await run { cluster, workload in
            try await confirmsGoOn(of: "orders.eu", in: workload)
            for (fault, end) in [(NodeFault.pause, NodeFault.resume), (.isolate, .heal)] {
                try await cluster.inject(.node(cluster.names[1], fault))
                try await confirmsGoOn(of: "orders.eu", "orders.us", in: workload)
                try await cluster.inject(.node(cluster.names[1], end))
                try await confirmsGoOn(of: "mail", in: workload)
            }
        }
        #expect(counts.lost == 0 && counts.duplicated == 0, "\(counts)")
    }

    @Test("with heartbeats a client leaves a node that stands still, also while it logs in; without it waits")
    func heartbeats() async throws {
        let cluster = try await RunningCluster.start(ClusterOptions(nodes: 3, allowsFaults: true))
        let uri = try AMQPURI("amqp://\(cluster.amqpAddresses[2])")
        let (ends, end) = AsyncStream.makeStream(of: ClientError.self)
        let channel = try await ClientConnection.open(uri, heartbeatSeconds: 4).openChannel()
        channel.onLoop { $0.onEnd = { end.yield($0) } }
        // The connection must survive two and a half heartbeats without traffic.
        try await Task.sleep(for: .seconds(10))
        try await channel.call(BasicQos())
        try await cluster.inject(.node(cluster.names[2], .pause))
        await #expect(throws: ClientError.unreachable("\(uri): missed heartbeats")) {
            _ = try await ClientConnection.open(uri, heartbeatSeconds: 4)
        }
        #expect(await ends.first { _ in true } == .unreachable("\(uri): missed heartbeats"))
        try await cluster.stop()
    }

    @Test("a queue that a person deletes is there again, and what it had does not count as lost")
    func deleted() async throws {
        let counts = try await run { cluster, workload in
            try await confirmsGoOn(of: "orders.us", in: workload)
            try await cluster.endpoint.deleteQueue(
                vhost: "/", name: "orders.us", ifEmpty: false, ifUnused: false)
            try await confirmsGoOn(of: "orders.us", in: workload)
        }
        #expect(counts.lost == 0 && counts.duplicated == 0, "\(counts)")
    }

    @Test("the publishers send every 10 ms only around a fault")
    func beat() async {
        let beat = DemoBeat()
        var intervals = [beat.interval]
        await beat.quicken()
        intervals.append(beat.interval)
        #expect(intervals == [.milliseconds(200), .milliseconds(10)])
    }

    @Test("the traffic slows down while the console's frames are slow, and nothing is lost")
    func slowFrames() async throws {
        let counts = try await run { _, workload in
            try await eventually("a longer beat") {
                workload.frameDrawn(in: .seconds(1))
                return workload.beat.interval > DemoBeat.calm ? true : nil
            }
            try await confirmsGoOn(of: "orders.eu", "audit.tx", in: workload)
        }
        #expect(counts.lost == 0 && counts.duplicated == 0, "\(counts)")
    }

    @Test("a new problem comes twice in ten minutes, and not in the first five")
    func episodes() {
        let repairs = DemoRepairs()
        let start = ContinuousClock.now
        let troubled = (0..<20).filter { minute in
            DemoFlow.all.contains {
                $0.trouble == nil && repairs.trouble(of: $0, at: start + .seconds(60 * minute + 30)) != nil
            }
        }
        #expect(troubled == [5, 9, 15, 19])
    }

    @Test("a queue of an older demo is reported, and not declared again for ever")
    func conflict() async throws {
        let broker = try await RunningBroker.start()
        let workload = DemoWorkload(uris: [try AMQPURI("amqp://\(try #require(broker.amqpAddress))")])
        try await broker.endpoint.declareQueue(vhost: "/", name: "mail", settings: QueueSettings())
        let conflict = await workload.conflict()
        #expect(conflict?.contains("for queue 'mail'") == true)
        try await broker.endpoint.deleteQueue(vhost: "/", name: "mail", ifEmpty: false, ifUnused: false)
        let none = await workload.conflict()
        #expect(none == nil)
        try await broker.stop()
    }

    @Test("what a person purges does not count as lost")
    func purged() async throws {
        let broker = try await RunningBroker.start()
        let workload = DemoWorkload(uris: [try AMQPURI("amqp://\(try #require(broker.amqpAddress))")])
        var endpoint = broker.endpoint
        endpoint.onPurge = { _, queue in workload.purged(queue) }
        try await endpoint.declareQueue(vhost: "/", name: "mail", settings: QueueSettings())
        _ = workload.ledger.updateAudit(of: "mail") { audit in
            let number = audit.published(by: 0)
            audit.settled(number, by: 0, isConfirmed: true, at: 0)
        }
        #expect(workload.ledger.undeliveredCount == 1)
        _ = try await endpoint.purgeQueue(vhost: "/", name: "mail")
        workload.ledger.close()
        #expect(workload.counts.confirmed == 1 && workload.counts.lost == 0)
        try await broker.stop()
    }

    @Test("its queues are what they are meant to be, and live where they are meant to")
    func homes() async throws {
        _ = try await run { cluster, workload in
            try await confirmsGoOn(of: "audit.tx", in: workload)
            let queues = try await cluster.endpoint.queues(QueuePageRequest()).items
            for flow in DemoFlow.all {
                let queue = try #require(queues.first { $0.name == flow.queue })
                #expect(queue.type == (flow.kind == .quorum ? "quorum" : "classic"))
                // The leader of a quorum queue may have changed meanwhile.
                if flow.kind == .classic { #expect(queue.node == cluster.names[flow.home], "\(flow.queue)") }
            }
        }
    }

    /// Waits until a queue satisfies a condition.
    @discardableResult
    private func wait(
        for what: String, in name: String, of cluster: RunningCluster, _ condition: (QueueInfo) -> Bool
    ) async throws -> QueueInfo {
        try await eventually(what, every: .milliseconds(50)) {
            let queue = try await cluster.endpoint.queues(QueuePageRequest()).items.first { $0.name == name }
            return queue.flatMap { condition($0) ? $0 : nil }
        }
    }

    @Test("every body is JSON, and every service has a name of its own")
    func documents() throws {
        for document in DemoFlow.all.map(\.document) + [.login] {
            for body in document.bodies() + document.bodies(with: .unpaid) {
                _ = try JSONDecoder().decode([String: JSONValue].self, from: Data(body))
            }
        }
        let names = DemoFlow.all.flatMap { $0.publishers + $0.consumers }.map(\.name)
        #expect(Set(names).count == names.count)
    }

    @Test("the queues that fill are full within a minute, and all queues together hold at most 10 MB")
    func limits() {
        var bytes = 0
        for flow in DemoFlow.all {
            bytes += Int(flow.maxLength) * (flow.document.bodies().map(\.count).max() ?? 0)
            let taken = if case .slow(let perSecond)? = flow.trouble { perSecond } else { 0.0 }
            if flow.trouble != nil { #expect(Double(flow.maxLength) / (flow.perSecond - taken) < 60, "\(flow.queue)") }
        }
        #expect(bytes < 10_000_000)
    }

    @Test("the services have names, dead letters have causes, and each repair lasts", .integration)
    func repairs() async throws {
        let counts = try await run(rate: 0.6) { cluster, workload in
            let endpoint = cluster.endpoint
            let dead = try await wait(for: "92 dead letters", in: "orders.eu.dlq", of: cluster) { $0.messages == 92 }
            let letters = try await endpoint.getMessages(
                vhost: "/", queue: dead.name, count: 92, mode: .requeue, truncate: 1_000)
            let causes = try letters.map { letter -> [JSONValue?] in
                let status = try JSONDecoder().decode([String: JSONValue].self, from: Data(letter.payload))["status"]
                guard case .object(let headers)? = letter.properties["headers"] else { return [status] }
                return [status, headers["x-first-death-reason"]]
            }
            #expect(Set(causes) == [["card declined", "rejected"], ["out of stock", "delivery_limit"]])

            let connections = try await endpoint.connections(ListRequest()).items
            #expect(connections.allSatisfy { $0.client.given != nil })
            let stuck = try #require(connections.first { $0.client.given == "pay-2" })
            try await wait(for: "a backlog", in: "payments", of: cluster) {
                $0.messagesUnacknowledged == 10 && $0.messagesReady ?? 0 > 100
            }
            try await endpoint.closeConnection(name: stuck.name, reason: "test")
            try await wait(for: "the end of the backlog", in: "payments", of: cluster) { $0.messagesReady == 0 }

            try await wait(for: "a backlog", in: "invoices", of: cluster) { $0.messagesReady ?? 0 > 100 }
            workload.purged("invoices")
            try await wait(for: "the end of the backlog", in: "invoices", of: cluster) { $0.messagesReady == 0 }
        }
        #expect(counts.lost == 0 && counts.duplicated == 0, "\(counts)")
    }

    @Test("it runs on a node alone as well")
    func alone() async throws {
        let broker = try await RunningBroker.start()
        let workload = DemoWorkload(uris: [try AMQPURI("amqp://\(try #require(broker.amqpAddress))")])
        let traffic = Task { await workload.run() }
        try await confirmsGoOn(of: "orders.eu", "orders.us", "mail", "audit.tx", in: workload)
        traffic.cancel()
        await traffic.value
        #expect(workload.counts.lost == 0 && workload.counts.duplicated == 0)
        try await broker.stop()
    }
}
