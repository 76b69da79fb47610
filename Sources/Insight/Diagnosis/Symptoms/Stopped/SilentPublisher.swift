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
    /// The connected publishers that may have stopped, and those of them for which there is evidence.
    let suspects, clients: [Client]

    static func find(in facts: Facts) -> [Detection] {
        facts.silences.compactMap { silence in
            let queue = silence.queue
            // The publisher is still at work, but its messages no longer reach this queue.
            guard !facts.reportsUnbinding(of: queue.id) else { return nil }
            let earlierCause = facts.problem(kind, of: queue.object)?.cause as? Self
            // The history that showed a client grows old, so an earlier finding holds while that client is connected.
            func clients(of channels: [ChannelInfo], or earlier: [Client]?) -> [Client] {
                guard channels.isEmpty else { return channels.compactMap(facts.client) }
                return (earlier ?? []).filter { client in
                    facts.observed.clients.connections[client.connection] != nil
                        || facts.observed.clients.channels[client.channel ?? ""] != nil
                }
            }
            let suspects = clients(of: silence.stoppedChannels.map(\.info), or: earlierCause?.suspects)
            let wasReportedWithoutClient = earlierCause?.suspects.isEmpty == true
            // Without a connected publisher this may be a job that has finished, so report it only if the flow was
            // constant, or if it has already been reported without a publisher.
            guard !suspects.isEmpty || silence.wasConstant || wasReportedWithoutClient else { return nil }
            let cause = Self(
                usualPerSecond: earlierCause?.usualPerSecond ?? silence.usualPerSecond, silentSeconds: silence.seconds,
                suspects: suspects, clients: clients(of: silence.provenPublishers, or: earlierCause?.clients))
            return cause.detection(
                .warning, queue.object, lasted: silence.seconds, chart: (.publishes, queue.published))
        }
    }

    var summary: String {
        let who = clients.count == 1 ? "its publisher \(clients[0].name)" : "its publisher"
        return "\(who) has gone silent: nothing for \(silentSeconds.asAge), after a steady \(usualPerSecond.perSecond)"
    }

    var figure: String { "was \(usualPerSecond.briefRate), none for \(silentSeconds.asAge)" }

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
    /// A pause must be this many times as long as the longest earlier one.
    private static let pauseMargin = 3.0
    /// The share by which the counts of a queue and of its publishers may differ, because they are sampled separately.
    private static let countTolerance = 0.25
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
        let missedMessages = usualPerSecond * seconds
        guard missedMessages >= Double(Self.minMessages), seconds >= allowedPause else { return nil }
    }

    /// How long the queue may pause, judging by its earlier pauses.
    private var allowedPause: Seconds {
        let limit = Self.pauseMargin * queue.published.longestEarlierPause
        let flowTime = flowEnded - flowBegan
        let constantTime = queue.facts.scaled(Self.constantTime)
        // A pause that was followed by a much longer flow was an incident, and is no habit.
        if flowTime >= max(limit, constantTime) { return 0 }
        // A new publisher has no habit yet, and this may be the end of its first burst.
        if isFirstPause || wasUnbrokenSinceConnecting { return min(constantTime, flowTime) }
        // A short flow is a burst. Its pauses vary, and the history may show few of them or none.
        return max(limit, constantTime)
    }

    /// Whether the history begins during the flow, and the publisher's total shows that it had not paused before either.
    private var wasUnbrokenSinceConnecting: Bool {
        let facts = queue.facts
        guard flowBegan <= queue.published.start + facts.lag else { return false }
        return provenPublishers.contains { channel in
            guard let connection = channel.connectionName.flatMap({ facts.observed.clients.connections[$0] }),
                let age = facts.age(of: connection.info)
            else { return false }
            let totalWithoutPauses = usualPerSecond * (age - seconds)
            return Double((channel.messageStats?.publish?.value).asCount) >= (1 - Self.countTolerance)
                * totalWithoutPauses
        }
    }

    /// Whether the flow began with the queue's first message.
    private var isFirstPause: Bool {
        Double(queue.latest.published - messages) <= 2 * usualPerSecond * (queue.facts.lag + Self.sampleJitter)
    }

    var usualPerSecond: Double { Double(messages) / max(1, flowEnded - flowBegan) }

    /// Whether the messages had come for as long as the broker remembers. If the publishers are hidden from the user, it
    /// is enough that the queue has never paused before, because no connection can show that a job has finished.
    var wasConstant: Bool {
        let facts = queue.facts
        if isFirstPause, !facts.observed.seesAllClients { return true }
        return flowEnded - flowBegan >= facts.scaled(Self.constantTime)
            && flowBegan <= queue.published.start + facts.lag
    }

    /// The channels that may have been the queue's publishers: they published enough messages, and stopped at about the
    /// time when the queue went silent.
    var stoppedChannels: [Tracked<ChannelInfo>] {
        let facts = queue.facts
        // A counter has stopped at some time between this reading and the next, which is much later on a slow broker.
        func lastReadingOfFlow(_ counter: Timeline<Int>) -> Seconds {
            counter.rows.dropLast().last?.until ?? counter.changedAt
        }
        let earliest = min(flowEnded - facts.comparableTime, lastReadingOfFlow(queue.published))
        return possiblePublishers.filter { channel in
            let published = channel.history.map(\.published)
            let latest = max(published.start, flowEnded) + facts.comparableTime
            let stoppedWithQueue = published.changedAt >= earliest && lastReadingOfFlow(published) <= latest
            return published.unchangedFor >= facts.lag && stoppedWithQueue
        }
    }

    /// The stopped channels whose histories account for the flow: the only one that does so alone, or all together.
    var provenPublishers: [ChannelInfo] {
        let counted = stoppedChannels.map { channel in
            (info: channel.info, count: channel.history.map(\.published).change(over: channel.history.end - flowBegan))
        }.filter { $0.count > 0 }
        func accountsForFlow(_ count: Int) -> Bool {
            Double(abs(count - messages)) <= Self.countTolerance * Double(messages)
        }
        let soleSources = counted.filter { accountsForFlow($0.count) }
        if soleSources.count == 1 { return [soleSources[0].info] }
        return accountsForFlow(counted.reduce(0) { $0 + $1.count }) ? counted.map(\.info) : []
    }

    /// The names of the idle channels whose histories should be fetched, to find out which of them stopped publishing
    /// when the queue went silent.
    var channelsInDoubt: [String] {
        let idleChannels = possiblePublishers.filter { ($0.info.messageStats?.publish?.rate ?? 0) == 0 }
        return idleChannels.count <= Self.maxChannelsInDoubt ? idleChannels.map(\.info.name) : []
    }

    /// The channels in the queue's vhost that have published enough messages to be the source of the flow.
    private var possiblePublishers: [Tracked<ChannelInfo>] {
        queue.facts.channels(in: queue.id.vhost).filter {
            ($0.history.last?.published ?? 0) >= min(messages, Self.minMessages)
        }
    }
}
