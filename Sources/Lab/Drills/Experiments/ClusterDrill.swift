internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenDrillModel
internal import WarrenManagementModel

/// Classic queues in a cluster (RabbitMQ, "Clustering Guide").
struct ClusterDrill {
    /// The run in progress, which provides the broker's nodes and clients and collects the results.
    let bench: DrillRun

    private static let messageCount = 100

    func run() async throws {
        try await bench.check(
            "Every node knows every queue.",
            did: "Declared a classic queue on each node, published through the next node, and counted through all.",
            needs: [.nodes(2)], checkQueuesAreKnown)
        try await bench.check(
            "A classic queue's messages are only on its home node: they are unavailable until that node is back.",
            did: "Had \(Self.messageCount) messages confirmed, \(bench.crashVerb) the queue's node, published through "
                + "another one, and started it again.",
            needs: [.nodes(3), .crashes], isMain: true, checkLossOfHomeNode)
    }

    private func checkQueuesAreKnown() async throws -> Outcome {
        let nodes = bench.nodes
        var table = DrillReport.Table(["declared on"] + nodes.map(\.name))
        var completeAnswers = 0
        for node in nodes {
            let queue = try await bench.declareQueue("on-\(node.index + 1)", on: node)
            let next = nodes[(node.index + 1) % nodes.count]
            try await bench.publisher(at: next).publishAndWait(0..<Self.messageCount, to: .queue(queue))
            var counts: [Int?] = []
            for other in nodes { counts.append(try await bench.count(queue, at: other)) }
            completeAnswers += counts.count { $0 == Self.messageCount }
            table.rows.append([node.name] + counts.map { $0?.grouped ?? "404" })
        }
        return Outcome(
            holds: completeAnswers == nodes.count * nodes.count,
            "\(completeAnswers) of \(nodes.count * nodes.count) answers had all \(Self.messageCount) messages.",
            table: table)
    }

    /// Asks a node whether a queue exists, and describes its reaction in a clause for the report. RabbitMQ 3.10 and
    /// Warren answer 404 at once if the queue's node is down. RabbitMQ 4.3 waits for the node first.
    private func answer(about queue: String, at node: DrillNode) async throws -> (isThere: Bool, clause: String) {
        let client = try await bench.connect(to: node)
        let limit = Duration.seconds(5)
        do {
            try await client.call(QueueDeclare(queue: queue, passive: true), within: limit)
            return (true, "still had the queue")
        } catch ClientError.refused(let code, _) {
            return (false, "answered \(code) for the queue")
        } catch ClientError.unreachable {
            return (false, "gave no answer about the queue within \(limit.words)")
        }
    }

    /// Fills a classic queue, crashes its node, and publishes through another node with and without `mandatory`. The
    /// claim holds if the queue is unavailable meanwhile, all earlier messages return with the node, and no confirmed
    /// mandatory message is lost.
    private func checkLossOfHomeNode() async throws -> Outcome {
        let queue = try await bench.declareQueue("home", on: bench.last)
        let home = try await bench.home(of: queue, declaredOn: bench.last)
        let exchange = try await bench.declareExchange("home", to: [queue])
        try await bench.publisher(at: home).fill(0..<Self.messageCount, to: .init(exchange: exchange))
        try await bench.crash(home)
        let survivor = bench.running[0]
        let answerWhileDown = try await answer(about: queue, at: survivor)
        let client = try await bench.publisher(at: survivor)
        let countOfEachKind = 10
        let mandatoryNumbers = Self.messageCount..<(Self.messageCount + countOfEachKind)
        let plainNumbers = mandatoryNumbers.upperBound..<(mandatoryNumbers.upperBound + countOfEachKind)
        let mandatoryAnswers = try await client.publishAndWait(
            mandatoryNumbers, to: .init(exchange: exchange, isMandatory: true))
        let plainAnswers = try await client.publishAndWait(
            plainNumbers, to: .init(exchange: exchange, isMandatory: false))
        try await bench.restartAll()
        let recoveredNumbers = Set(try await bench.drain(queue, at: survivor))
        func confirmedButLost(_ answers: [DrillClient.Answer]) -> Int {
            answers.count { $0.kind == .confirmed && !recoveredNumbers.contains($0.number) }
        }
        func row(_ name: String, _ answers: [DrillClient.Answer]) -> [String] {
            [name] + [answers.confirmed, answers.refused, answers.returned, confirmedButLost(answers)].map(\.grouped)
        }
        let recoveredCount = recoveredNumbers.count { $0 < Self.messageCount }
        return Outcome(
            holds: !answerWhileDown.isThere && recoveredCount == Self.messageCount
                && confirmedButLost(mandatoryAnswers) == 0,
            "Meanwhile \(survivor.name) \(answerWhileDown.clause). After the restart \(recoveredCount) "
                + "of \(Self.messageCount) were back."
                + (confirmedButLost(plainAnswers) > 0 ? " Publishes without mandatory were confirmed and lost." : ""),
            figures: [
                "back": recoveredCount,
                "confirmed_and_lost": confirmedButLost(mandatoryAnswers) + confirmedButLost(plainAnswers),
            ],
            table: DrillReport.Table(
                ["published meanwhile", "ack", "nack", "returned", "acked and lost"],
                rows: [row("with mandatory", mandatoryAnswers), row("without", plainAnswers)]))
    }
}
