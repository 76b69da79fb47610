import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// A queue got messages without a break, and now gets none.
///
/// A job that has finished looks the same, but it disconnects. So this is a warning only if a publisher that has stopped is
/// still connected, or if the messages had come for as long as the broker remembers.
struct SilentPublisher: Rule {
    static let kind = Problem.Kind.silentPublisher
    static let layer = Layer.symptom(.stopped)
    static let explains: Set<Problem.Kind> = [.silentPublisher]

    /// Fewer messages than this are no steady flow.
    private static let minMessages = 30
    /// A deployment may interrupt a publisher for this long.
    private static let minSilence: Seconds = 90
    /// A flow that has lasted this long, and since the history begins, was no job that may have finished.
    private static let constantTime: Seconds = 300
    /// Each sample of a steady flow has new messages, but one may come this much later than the others.
    private static let sampleJitter: Seconds = 5

    let usualPerSecond: Double
    let silentSeconds: Seconds
    let clients: [Client]

    static func find(in facts: Facts) -> [Finding] {
        guard facts.hasCounters else { return [] }
        let open = facts.troubled.filter { $0.type == .queue && facts.isOpen(kind, $0) }.compactMap {
            facts.queue($0.id)
        }
        return (facts.queues + open).compactMap { queue in
            let (published, earlier) = (queue.published, facts.problem(kind, of: queue.object))
            let silent = published.unchangedFor
            guard silent >= facts.scaled(minSilence), !queue.record.isExclusive, !queue.record.isAutoDelete,
                queue.role == .work,
                !Purpose.errorQueue.matches(queue.id.name)
            else { return nil }
            // The time before the silence in which every sample had new messages.
            let rows = published.rows.dropLast().reversed().prefix {
                $0.until - $0.time < facts.lag + sampleJitter && $0.value > 0
            }
            let steady = (published.rows.last?.time ?? 0) - (rows.last?.time ?? .infinity)
            let count = queue.latest.published - (rows.last?.value ?? 0)
            let known = earlier?.cause as? Self
            guard
                known != nil
                    || steady >= facts.patience && count >= minMessages
                        && silent >= Habit.pauseMargin * published.usualPause(while: { $0 > 0 })
            else { return nil }
            // Its channel has published at least as much, and has stood still since.
            let stopped = (facts.channelsByVhost[queue.id.vhost.exact] ?? []).filter { channel in
                let own = channel.history.map(\.published)
                return own.last ?? 0 >= min(count, minMessages)
                    && own.unchangedFor >= max(facts.lag, min(own.span, silent) - facts.comparableTime)
                    && own.unchangedFor <= silent + facts.comparableTime
            }.compactMap { facts.client(of: $0.info) }
            let clients =
                stopped.isEmpty
                ? (known?.clients ?? []).filter { facts.observed.connections[$0.connection] != nil } : stopped
            let wasConstant =
                steady >= facts.scaled(constantTime) && rows.last?.time ?? 0 <= published.start + facts.lag
            guard !clients.isEmpty || wasConstant || known?.clients.isEmpty == true else { return nil }
            return Self(
                usualPerSecond: known?.usualPerSecond ?? Double(count) / steady, silentSeconds: silent, clients: clients
            )
            .finding(.warning, queue.object, lasted: silent, chart: (.publishes, published))
        }
    }

    var summary: String {
        let who = clients.count == 1 ? "its publisher \(clients[0].name)" : "its publisher"
        return "\(who) has gone silent: nothing for \(silentSeconds.asAge), after a steady \(usualPerSecond.perSecond)"
    }

    var evidence: [String] {
        ["Before that, messages arrived continuously."]
            + (clients.isEmpty
                ? [] : ["Still connected, but no longer publishing: \(clients.map(\.name).distinctNames.listed)."])
    }

    var remedies: [Remedy] {
        [Remedy("Check the publisher and its data source. If the pause is expected, mute this problem.")]
    }
}
