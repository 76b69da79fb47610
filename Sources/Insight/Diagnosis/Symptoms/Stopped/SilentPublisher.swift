import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// A queue got messages without a break, and now gets none.
///
/// A job that has finished looks the same, but it disconnects. So this is a warning only if a publisher that has
/// stopped is still connected, or if the messages had come for as long as the broker remembers.
struct SilentPublisher: ProblemRule {
    static let kind = Problem.Kind.silentPublisher
    static let layer = Layer.symptom(.stopped)
    static let explains: Set<Problem.Kind> = [.silentPublisher]

    let usualPerSecond: Double
    let silentSeconds: Seconds
    let clients: [Client]

    static func find(in facts: Facts) -> [Detection] {
        facts.silences.compactMap { silence in
            let queue = silence.queue
            let earlierCause = facts.problem(kind, of: queue.object)?.cause as? Self
            var clients = silence.stoppedChannels.compactMap(facts.client)
            // If no stopped channel is found now, keep the clients that were blamed earlier and are still connected.
            if clients.isEmpty, let earlierCause {
                clients = earlierCause.clients.filter { facts.observed.connections[$0.connection] != nil }
            }
            let wasReportedWithoutClient = earlierCause?.clients.isEmpty == true
            // Without a connected publisher this may be a job that has finished, so report it only if the flow was
            // constant, or if it has already been reported without a publisher.
            guard !clients.isEmpty || silence.wasConstant || wasReportedWithoutClient else { return nil }
            let cause = Self(
                usualPerSecond: earlierCause?.usualPerSecond ?? silence.usualPerSecond, silentSeconds: silence.seconds,
                clients: clients)
            return cause.detection(
                .warning, queue.object, lasted: silence.seconds, chart: (.publishes, queue.published))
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

/// The pause of a queue that used to get messages without a break.
struct Silence {
    /// The minimum number of messages that counts as a steady flow.
    private static let minMessages = 30
    /// The minimum length of a reported silence. A deployment may interrupt a publisher for this long.
    private static let minTime: Seconds = 90
    /// A flow that has lasted this long, and since the start of the history, is not just a job that has finished.
    private static let constantTime: Seconds = 300
    /// A flow of messages still counts as unbroken if one of its samples arrives this much later than usual.
    private static let sampleJitter: Seconds = 5
    /// The maximum number of candidate channels whose histories are fetched to find the publisher. With more candidates
    /// none is fetched, because that would put too much load on the broker.
    private static let maxChannelsInDoubt = 20

    let queue: QueueFacts
    let seconds: Seconds
    /// When the steady flow began and ended, and how many messages it brought.
    private let flowBegan: Seconds
    private let flowEnded: Seconds
    private let messages: Int

    /// The silences of all queues. Queues that are already reported as silent are checked too, because ``Facts/queues``
    /// omits an empty queue whose history shows no change.
    static func all(_ facts: Facts) -> [Silence] {
        guard facts.hasCounters else { return [] }
        let reportedQueues = facts.troubledObjects.filter { $0.type == .queue && facts.isOpen(.silentPublisher, $0) }
        let queues = facts.queues + reportedQueues.compactMap { facts.queue($0.id) }
        return queues.compactMap(Silence.init).uniqued(on: \.queue.id)
    }

    /// Nil unless a work queue had a steady flow of messages, and has since received none for much longer than it
    /// usually pauses.
    private init?(_ queue: QueueFacts) {
        let facts = queue.facts
        let published = queue.published
        seconds = published.unchangedFor
        // Traffic to a temporary queue or an error queue is expected to stop.
        let isTemporary = queue.record.isExclusive || queue.record.isAutoDelete
        guard seconds >= facts.scaled(Self.minTime), !isTemporary,
            queue.role == .work, !Purpose.errorQueue.matches(queue.id.name)
        else { return nil }
        // Walk back from the start of the silence for as long as every sample showed new messages.
        let flow = published.rows.dropLast().reversed().prefix { row in
            let unchangedFor = row.until - row.time
            return unchangedFor < facts.lag + Self.sampleJitter && row.value > 0
        }
        self.queue = queue
        flowEnded = published.changedAt
        flowBegan = flow.last?.time ?? flowEnded
        messages = queue.latest.published - (flow.last?.value ?? 0)

        // A silence that is already reported need not pass the remaining checks again.
        guard !facts.isOpen(.silentPublisher, queue.object) else { return }
        let wasSteady = flowEnded - flowBegan >= facts.patience && messages >= Self.minMessages
        guard wasSteady else { return nil }
        let usualPause = published.usualPause(while: { publishedSoFar in publishedSoFar > 0 })
        guard seconds >= Habit.pauseMargin * usualPause else { return nil }
    }

    var usualPerSecond: Double { Double(messages) / max(1, flowEnded - flowBegan) }

    /// Whether the messages had come for as long as the broker remembers. If the publishers are hidden from the user, it
    /// is enough that the queue has never paused before, because no connection can show that a job has finished.
    var wasConstant: Bool {
        let facts = queue.facts
        let earlierMessages = Double(queue.latest.published - messages)
        let isFirstPause = earlierMessages <= usualPerSecond * (facts.lag + Self.sampleJitter)
        if isFirstPause, !facts.observed.seesAllClients { return true }
        return flowEnded - flowBegan >= facts.scaled(Self.constantTime)
            && flowBegan <= queue.published.start + facts.lag
    }

    /// The channels that were probably the queue's publishers: they published enough messages, and stopped at about the
    /// time when the queue went silent.
    var stoppedChannels: [ChannelInfo] {
        let facts = queue.facts
        return possiblePublishers.filter { channel in
            let published = channel.history.map(\.published)
            let earliest = flowEnded - facts.comparableTime
            let latest = max(published.start, flowEnded) + facts.comparableTime
            return published.unchangedFor >= facts.lag && (earliest...latest).contains(published.changedAt)
        }.map(\.info)
    }

    /// The names of the idle channels whose histories should be fetched, to find out which of them stopped publishing
    /// when the queue went silent.
    var channelsInDoubt: [String] {
        let idleChannels = possiblePublishers.filter { ($0.info.messageStats?.publish?.rate ?? 0) == 0 }
        return idleChannels.count <= Self.maxChannelsInDoubt ? idleChannels.map(\.info.name) : []
    }

    /// The channels in the queue's vhost that have published enough messages to be the source of the flow.
    private var possiblePublishers: [Observations.Tracked<ChannelInfo>] {
        queue.facts.channels(in: queue.id.vhost).filter {
            ($0.history.last?.published ?? 0) >= min(messages, Self.minMessages)
        }
    }
}
