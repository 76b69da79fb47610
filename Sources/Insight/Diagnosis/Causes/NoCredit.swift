import WarrenBasics
import WarrenManagementModel

/// The consumers of a queue are AMQP 1.0 links that ask for no more messages, although they hold none.
struct NoCredit: ProblemRule {
    static let kind = Problem.Kind.noCredit
    static let layer = Layer.cause
    static let explains = StuckConsumer.explains

    let clients: [Client]
    let ready: Int
    let seconds: Seconds
    let forecast: Forecast?

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let standstillSeconds = queue.waitingSymptom?.standstill?.seconds, queue.latest.unacked == 0,
                let links = facts.consumingLinks[queue.id], links.allSatisfy({ $0.history.last?.credit == 0 })
            else { return nil }
            return Self(
                clients: links.map(\.client), ready: queue.latest.ready, seconds: standstillSeconds,
                forecast: queue.forecast
            )
            .detection(.warning, queue.object, lasted: standstillSeconds, chart: (.ready, queue.ready))
        }
    }

    var summary: String {
        "\(clients.map(\.name).listed) has granted no credit for \(seconds.asAge), so it gets nothing: \(ready.grouped) ready"
    }

    var figure: String { ready.asBacklog() }
    var evidence: [String] { ["Its AMQP 1.0 link is attached, holds no messages and has a credit of 0."] }
    var outlook: String? { forecast?.sentence }

    var remedies: [Remedy] {
        [
            Remedy("Make the application grant credit again after it has used it up."),
            .restartWorker,
            Remedy(.closeConnection, "Close its connection, so that it reconnects with new credit."),
        ]
    }
}
