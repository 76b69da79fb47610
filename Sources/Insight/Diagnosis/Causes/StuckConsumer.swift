import WarrenBasics
import WarrenManagementModel

/// Consumers hold messages and acknowledge none, for much longer than their work usually takes.
struct StuckConsumer: ProblemRule {
    static let kind = Problem.Kind.stuckConsumer
    static let layer = Layer.cause
    static let explains: Set<Problem.Kind> = [
        .workWaits, .slowConsumers, .unackedGrowth, .hoardingConsumer, .queueFull, .messagesExpire, .messagesDisappear,
        .deadLettersArriving, .waitLimitExceeded,
    ]

    /// The evidence describes at most this many consumers.
    private static let maxListedHolders = 6

    /// The stalled consumers. AMQP 0-9-1 consumers come first, starting with the one that has been stalled longest.
    let holders: [Holder]
    let consumers: Int
    let ready: Int
    let acksPerSecond: Double
    /// How long the queue's consumers have usually held a message before they acknowledged it.
    let usualSeconds: Seconds
    /// Whether the stall may be one long job, which would start again if the connection were closed.
    let mayBeLongJob: Bool
    /// The time left until the consumer timeout requeues the held messages.
    let secondsToTimeout: Seconds?
    let forecast: Forecast?

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let holders = queue.waitingSymptom?.holders, let longestStall = holders.map(\.seconds).max()
            else { return nil }
            // A stall that is close to the consumer timeout has its own rule.
            let isConsumerTimeout = ConsumerTimeout(queue) != nil
            guard !isConsumerTimeout else { return nil }
            let firstHolder = holders[0]
            let hasNeverSettled = queue.latest.settled == 0
            let isFirstJob = holders.allSatisfy { $0.held == 1 } && hasNeverSettled
            // Chart the acks of the stalled consumer's channel if its history covers the stall, or else those of the
            // queue.
            let acks = firstHolder.consumer?.channel?.map(\.settled).ifCovering(longestStall) ?? queue.settled
            return Self(
                holders: holders, consumers: max(queue.consumers.count, holders.count), ready: queue.latest.ready,
                acksPerSecond: queue.settled.rate(over: facts.patience), usualSeconds: queue.usualHold,
                mayBeLongJob: queue.holdsScheduledTasks || isFirstJob,
                secondsToTimeout: firstHolder.consumer.flatMap(queue.timeout).map { $0 - firstHolder.seconds },
                forecast: queue.forecast
            ).detection(.warning, queue.object, lasted: longestStall, chart: (.acks, acks))
        }
    }

    private var held: Int { holders.reduce(0) { $0 + $1.held } }

    var clients: [Client] { holders.compactMap(\.client) }
    var size: Double { Double(holders.count) }

    var summary: String {
        let silence = "no ack for \(holders[0].seconds.asAge) from"
        let backlog = ready > 0 ? "; \(ready.grouped) ready" : ""
        guard holders[0].isProven else {
            return "the prefetch of \(clients.map(\.name).distinctNames.listed) has been full for "
                + "\(holders[0].seconds.asAge), and the queue has not shrunk" + backlog
        }
        guard holders.count == 1 else {
            return
                "\(silence) \(holders.count) of \(consumers.counting("consumer")), which hold \(held.counting("message"))"
                + backlog
        }
        let others = consumers == 2 ? "; the other consumer is working" : "; the other \(consumers - 1) are working"
        let areOthersWorking = consumers > 1 && acksPerSecond > 0
        let name = holders[0].client?.name ?? "its consumer"
        return "\(silence) \(name), which holds \(held.counting("message"))" + (areOthersWorking ? others : backlog)
    }

    var figure: String {
        let time = holders[0].seconds.asAge
        return holders[0].isProven ? "\(held.brief) held, no ack in \(time)" : "prefetch full for \(time)"
    }

    var evidence: [String] {
        guard holders[0].isProven else {
            return ["The broker does not count acks over STOMP, so the consumer may also be just too slow."]
        }
        let lines = holders.prefix(Self.maxListedHolders).map { holder in
            let prefetch = holder.consumer?.prefetch.map { " Its prefetch is \($0.grouped)." } ?? ""
            let name = holder.client.map { "The client \($0.name)" } ?? "A consumer"
            return
                "\(name) has held \(holder.held.counting("message")) for \(holder.seconds.asAge) without an ack.\(prefetch)"
        }
        guard usualSeconds > 0 else { return lines }
        return lines + [
            "Before that, no message was held for much more than \((usualSeconds + Seconds(KeptCounters.step)).asAge)."
        ]
    }

    var outlook: String? {
        let timeout = secondsToTimeout.map {
            "In \($0.asAge) the consumer timeout returns the held messages to the queue."
        }
        let sentences = [forecast?.sentence, timeout].compactMap { $0 }
        return sentences.isEmpty ? nil : sentences.joined(separator: " ")
    }

    var remedies: [Remedy] {
        let investigate = Remedy("Find out what the application is waiting for. If it is only slow, mute this problem.")
        if holders.contains(where: { $0.consumer?.info.channelDetails?.isUntraceable == true }) {
            let findClient = Remedy(
                "The metrics do not show the client of a channel. 'rabbitmqctl list_channels pid name user' does.")
            return [findClient, investigate]
        }
        guard let client = clients.first, !mayBeLongJob else { return [investigate] }
        let count = Set(clients.map(\.connection)).count
        let connections = count > 1 ? "their \(count) connections" : "the connection of \(client.name)"
        return [
            .restartWorker,
            Remedy(
                .closeConnection, "Close \(connections): the held messages are requeued, and may be processed twice."),
            investigate,
        ]
    }
}

extension Timeline {
    fileprivate func ifCovering(_ seconds: Seconds) -> Self? { span >= seconds ? self : nil }
}
