import WarrenBasics
import WarrenManagementModel

/// A stream confirms the messages of a named publisher and stores none of them, because it has seen higher publishing
/// IDs under that name (RabbitMQ, "Streams": deduplication of published messages).
struct StreamDuplicates: ProblemRule {
    static let kind = Problem.Kind.streamDuplicates
    static let layer = Layer.symptom(.disappearing)
    static let needs: [Source] = [.streamPublishers, .queues]

    /// A publisher that has restarted resends its last messages on purpose, but reaches new ones within this time.
    private static let resendTime: Seconds = 45

    let client: Client?
    let name: String
    let perSecond: Double
    let stored: Int

    static func find(in facts: Facts) -> [Detection] {
        let publishers = facts.observed.streams.publishers.values.sorted {
            ($0.info.reference ?? "") < ($1.info.reference ?? "")
        }
        return publishers.compactMap { publisher, confirmed in
            guard let record = facts.observed.queues[publisher.queue], let storedCount = record.latest?.total else {
                return nil
            }
            let unchangedFor = timeWithoutGrowth(of: record, facts)
            // If the stream has not grown since this problem was reported, the publisher's whole history is evidence.
            let earlierCause = facts.problem(kind, of: .queue(publisher.queue))?.cause as? Self
            let isUnchangedSinceReported = earlierCause?.stored == storedCount
            let window = isUnchangedSinceReported ? confirmed.span : min(unchangedFor, confirmed.span)
            // If confirms keep arriving while the stream does not grow, the messages are being dropped as duplicates.
            let outlastsResending = window >= facts.scaled(resendTime)
            let recentWindow = min(window, facts.periods.trend)
            guard outlastsResending, confirmed.rises(over: recentWindow) else { return nil }
            let cause = Self(
                client: facts.client(of: publisher.connection, in: publisher.queue.vhost),
                name: publisher.reference ?? "",
                perSecond: confirmed.rate(over: window), stored: storedCount)
            return cause.detection(.critical, .queue(publisher.queue), lasted: window, chart: (.publishes, confirmed))
        }
    }

    /// The streams that need more readings before this rule can decide: they have not grown since they were first read,
    /// although a named publisher may be getting confirms.
    static func doubts(in facts: Facts) -> [Doubt] {
        facts.observed.streams.publishers.values.compactMap { publisher, confirmed in
            // A count that has stood still for less than the lag may just not have been sampled again.
            let mayGetConfirms = confirmed.unchangedFor < facts.lag
            guard mayGetConfirms, let record = facts.observed.queues[publisher.queue],
                timeWithoutGrowth(of: record, facts) >= facts.observed.readingSpan(of: .queues)
            else { return nil }
            return Doubt(subject: .queue(publisher.queue), lists: needs)
        }
    }

    /// For how long a stream has had the same number of messages.
    private static func timeWithoutGrowth(of stream: QueueRecord, _ facts: Facts) -> Seconds {
        // On a broker with very many queues, a stream is rarely read individually, so its history has gaps. The list of
        // counts (the screening) is used there instead.
        guard let screening = stream.screening else { return stream.history.map(\.total).unchangedFor }
        let listedAt = facts.observed.readAt[.queues] ?? 0
        return listedAt - screening.changedAt
    }

    var clients: [Client] { client.map { [$0] } ?? [] }
    var size: Double { perSecond }
    var summary: String {
        "messages from \(client?.name ?? name) are confirmed but dropped as duplicates, \(perSecond.perSecond)"
    }

    var figure: String { "\(perSecond.briefRate) as duplicates" }
    var evidence: [String] { ["The publisher \"\(name)\" keeps getting confirms, but the stream does not grow."] }
    var outlook: String? {
        "Its messages are dropped until its publishing IDs pass the highest one that the stream has stored."
    }

    var remedies: [Remedy] {
        [Remedy("Make the publisher ask for its last publishing ID when it starts, or publish without a name.")]
    }
}
