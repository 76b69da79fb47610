import WarrenBasics
import WarrenManagementModel

/// Consumers hold messages and acknowledge none, for much longer than their work usually takes.
struct StuckConsumer: Rule {
    struct Holder: Sendable {
        let client: Client?
        let held: Int
        let prefetch: Int?
        let seconds: Seconds
    }

    static let kind = Problem.Kind.stuckConsumer
    static let explains: Set<Problem.Kind> = [
        .slowConsumers, .unackedGrowth, .hoardingConsumer, .queueFull, .messagesExpire, .deadLettersArriving,
    ]

    /// A consumer that still gets deliveries and has room for more may collect a batch for this long.
    private static let batchTime: Seconds = 300
    /// The patience for a link. It is read at the moment itself, so it needs no allowance for late statistics.
    private static let linkPatience: Seconds = 51

    /// The longest stall first.
    let holders: [Holder]
    let consumers: Int
    let ready: Int
    let acksPerSecond: Double
    let usualSeconds: Seconds
    /// Whether it may be one long job, which would start again if the connection were closed.
    let mayBeLongJob: Bool
    /// When the consumer timeout takes the messages back.
    let secondsToTimeout: Seconds?
    let forecast: Forecast?

    static func find(in facts: Facts) -> [Finding] {
        facts.queues.compactMap { queue in
            let (stalls, uncounted) = (queue.stalls, queue.uncountedStalls)
            guard !stalls.isEmpty || !uncounted.isEmpty, ConsumerTimeout(queue) == nil else { return nil }
            let usual = ([queue.history] + queue.consumers.compactMap(\.channel)).map(\.usualHold).max() ?? 0
            let known = (facts.problem(kind, of: queue.object)?.cause as? Self)?.clients ?? []
            let stuck = stalls.filter { stall in
                stall.seconds
                    >= (stall.consumer.client.map(known.contains) == true
                        ? facts.patience : limit(of: stall, usual: usual, queue))
            }
            let linkLimit = max(facts.scaled(linkPatience), Habit.jobMargin * queue.usualUncountedHold)
            let holders =
                stuck.map {
                    Holder(
                        client: $0.consumer.client, held: $0.held, prefetch: $0.consumer.prefetch, seconds: $0.seconds)
                }
                + uncounted.filter { $0.seconds >= linkLimit }
                .map { Holder(client: $0.client, held: $0.held, prefetch: nil, seconds: $0.seconds) }
            guard let longest = holders.map(\.seconds).max() else { return nil }
            return Self(
                holders: holders, consumers: max(queue.consumers.count, holders.count), ready: queue.latest.ready,
                acksPerSecond: queue.settled.rate(over: facts.patience), usualSeconds: usual,
                mayBeLongJob: queue.holdsByDesign || holders.allSatisfy { $0.held == 1 } && queue.latest.settled == 0,
                secondsToTimeout: stuck.first.flatMap { stall in
                    queue.timeout(of: stall.consumer).map { $0 - stall.seconds }
                },
                forecast: queue.forecast
            ).finding(
                .warning, queue.object, lasted: longest,
                chart: (.acks, stuck.first?.consumer.channel?.map(\.settled).longer(than: longest) ?? queue.settled))
        }
    }

    /// For how long a consumer may hold messages without an acknowledgement.
    private static func limit(of stall: QueueFacts.Stall, usual: Seconds, _ queue: QueueFacts) -> Seconds {
        let facts = queue.facts
        // Celery prefetches tasks and holds them until they are due, which matters only if others wait meanwhile.
        if queue.holdsByDesign {
            return queue.ready.duration { $0 > 0 } >= facts.periods.history
                ? max(facts.periods.history, Habit.jobMargin * usual) : .infinity
        }
        var limit = max(facts.patience, Habit.jobMargin * usual)
        // One that collects a batch still gets deliveries.
        if let prefetch = stall.consumer.prefetch, stall.held < prefetch, queue.delivered.unchangedFor < facts.patience,
            stall.held > 1
        {
            limit = max(limit, facts.scaled(batchTime))
        }
        // Jobs may take longer than the broker keeps samples. Then the age of the connection tells how long.
        if stall.held == 1, let channel = stall.consumer.channel, let done = channel.last?.settled, done > 0,
            channel.value(ago: channel.span)?.settled == done, let client = stall.consumer.client,
            let age = facts.observed.connections[client.connection].flatMap({ facts.age(of: $0.info) })
        {
            limit = max(
                limit, Habit.jobMargin * (age - stall.seconds) / Double(done))
        }
        return limit
    }

    private var held: Int { holders.reduce(0) { $0 + $1.held } }

    var clients: [Client] { holders.compactMap(\.client) }
    var size: Double { Double(holders.count) }

    var summary: String {
        let (silence, backlog) = (
            "no ack for \(holders[0].seconds.asAge) from", ready > 0 ? "; \(ready.grouped) ready" : ""
        )
        guard holders.count == 1 else {
            return
                "\(silence) \(holders.count) of \(consumers.counting("consumer")), which hold \(held.counting("message"))"
                + backlog
        }
        let others = consumers == 2 ? "; the other consumer is working" : "; the other \(consumers - 1) are working"
        return "\(silence) \(holders[0].client?.name ?? "its consumer"), which holds \(held.counting("message"))"
            + (consumers > 1 && acksPerSecond > 0 ? others : backlog)
    }

    var evidence: [String] {
        let lines = holders.prefix(6).map { holder in
            let prefetch = holder.prefetch.map { " Its prefetch is \($0.grouped)." } ?? ""
            let name = holder.client.map { "The client \($0.name)" } ?? "A consumer"
            return
                "\(name) has held \(holder.held.counting("message")) for \(holder.seconds.asAge) without an ack.\(prefetch)"
        }
        return lines
            + (usualSeconds > 0
                ? [
                    "Before that, no message was held for much more than \((usualSeconds + Seconds(KeptCounters.step)).asAge)."
                ] : [])
    }

    var outlook: String? {
        let timeout = secondsToTimeout.map {
            "In \($0.asAge) the consumer timeout returns the held messages to the queue."
        }
        let sentences = [forecast?.sentence, timeout].compactMap { $0 }
        return sentences.isEmpty ? nil : sentences.joined(separator: " ")
    }

    var remedies: [Remedy] {
        let look = Remedy("Find out what the application is waiting for. If it is only slow, mute this problem.")
        guard let client = clients.first, !mayBeLongJob else { return [look] }
        let count = Set(clients.map(\.connection)).count
        let which = count > 1 ? "their \(count) connections" : "the connection of \(client.name)"
        return [
            Remedy(.closeConnection, "Close \(which): the held messages are requeued, and may be processed twice."),
            look,
        ]
    }
}

extension Timeline {
    fileprivate func longer(than seconds: Seconds) -> Self? { span >= seconds ? self : nil }
}
