import WarrenManagementModel

/// A consumer that holds messages and has acknowledged none for much longer than its work usually takes.
struct Holder: Sendable {
    /// How long a consumer may go without an ack if it may be collecting a batch, that is, while it still gets
    /// deliveries and is below its prefetch limit.
    private static let batchTime: Seconds = 300
    /// It takes this many samples with new acks to know how large a batch gets.
    private static let minEarlierAcks = 10
    /// How long a consumer that has never sent an ack may hold its first messages, while no others are waiting. This is
    /// RabbitMQ's default consumer timeout.
    private static let firstJobTime: Seconds = 1_800
    /// The minimum time for which an AMQP 1.0 link or an MQTT client must hold messages to count as stuck. It is
    /// shorter than the default patience, because a link's figures are always current and need no allowance for late
    /// statistics.
    private static let linkPatience: Seconds = 51

    let client: Client?
    /// The consumer's details; nil for a client of another protocol, whose deliveries the broker does not count.
    let consumer: QueueFacts.Consumer?
    let held: Int
    let seconds: Seconds
    /// False if only its full prefetch suggests that it has stopped.
    var isProven = true

    /// The consumers of a queue that have held messages for too long. AMQP 0-9-1 consumers come first, ordered by
    /// longest stall.
    ///
    /// - Parameter earlier: The holders that the previous evaluation found. They stay holders at a lower threshold.
    static func all(of queue: QueueFacts, earlier: [Holder]) -> [Holder] {
        let facts = queue.facts
        let earlierClients = earlier.compactMap(\.client)
        let longStalls = queue.stalls.filter { stall in
            let wasHolder = earlierClients.contains { $0 == stall.consumer.client }
            // A worker may hold scheduled tasks for any length of time, so count only the time during which other
            // messages were waiting.
            let seconds =
                queue.holdsScheduledTasks ? min(stall.seconds, queue.ready.duration { $0 > 0 }) : stall.seconds
            return seconds >= (wasHolder ? facts.patience : limit(of: stall, queue))
        }
        // The broker does not count the deliveries of other protocols, so they have their own limit.
        let longUncountedStalls = queue.uncountedStalls.filter { stall in
            let longestPlausibleJob = Habit.jobMargin * queue.usualUncountedHold
            return stall.seconds >= max(facts.scaled(linkPatience), longestPlausibleJob)
        }
        let countedHolders = longStalls.map {
            Holder(client: $0.consumer.client, consumer: $0.consumer, held: $0.held, seconds: $0.seconds)
        }
        let uncountedHolders = longUncountedStalls.map {
            Holder(client: $0.client, consumer: nil, held: $0.held, seconds: $0.seconds, isProven: $0.isProven)
        }
        return countedHolders + uncountedHolders
    }

    /// For how long a consumer may hold messages without an acknowledgement.
    private static func limit(of stall: QueueFacts.Stall, _ queue: QueueFacts) -> Seconds {
        let facts = queue.facts
        // A worker that holds scheduled tasks acknowledges each one when it starts it. It sends no acks while it is
        // busy with running jobs, so it is allowed more time.
        let baseLimit = queue.holdsScheduledTasks ? facts.periods.trend : facts.patience
        var limit = max(baseLimit, Habit.jobMargin * queue.usualHold)
        let hasRoom = if let prefetch = stall.consumer.prefetch { stall.held < prefetch } else { false }
        // A consumer that is below its prefetch limit and still gets deliveries may be collecting a batch.
        if hasRoom, stall.held > 1, queue.delivered.unchangedFor < facts.patience, !exceedsEarlierBatches(stall, queue)
        {
            limit = max(limit, facts.scaled(batchTime))
        }
        // Until the first job is acknowledged, nothing shows how long a job takes.
        if hasRoom, queue.isOnFirstJobs { limit = max(limit, facts.scaled(firstJobTime)) }
        if let jobLimit = limitFromConnectionAge(of: stall, facts) { limit = max(limit, jobLimit) }
        return limit
    }

    /// Whether a consumer holds far more than it, or all consumers together, used to collect for one ack.
    private static func exceedsEarlierBatches(_ stall: QueueFacts.Stall, _ queue: QueueFacts) -> Bool {
        [queue.history, stall.consumer.channel].compactMap { $0 }.contains { history in
            let earlier = history.values(from: history.span, to: stall.seconds + queue.facts.lag)
            return Double(stall.held) > Habit.jobMargin * (batchSize(in: earlier) ?? .infinity)
        }
    }

    /// The most messages that may have been acknowledged together; nil if there are too few acks to tell.
    private static func batchSize(in samples: [StatsSample]) -> Double? {
        let afterAcks = zip(samples, samples.dropFirst()).filter { $1.settled > $0.settled }.map(\.1)
        guard afterAcks.count >= minEarlierAcks, let mostHeld = samples.map(\.unacked).max() else { return nil }
        // A consumer that acknowledges every n messages holds none in only one of n samples.
        let samplesPerIdleOne = Double(afterAcks.count) / Double(afterAcks.count { $0.unacked == 0 })
        return min(Double(mostHeld), samplesPerIdleOne)
    }

    /// The time allowed for a consumer that works on one job at a time, and last finished one before the channel's
    /// history begins. The history cannot show how long such jobs take, so that is estimated from the connection's age.
    /// Nil for any other consumer.
    private static func limitFromConnectionAge(of stall: QueueFacts.Stall, _ facts: Facts) -> Seconds? {
        guard stall.held == 1, let channel = stall.consumer.channel, let finishedJobs = channel.last?.settled,
            finishedJobs > 0
        else { return nil }
        let hasFinishedNoneLately = channel.value(ago: channel.span)?.settled == finishedJobs
        guard hasFinishedNoneLately, let client = stall.consumer.client,
            let connection = facts.observed.clients.connections[client.connection],
            let age = facts.age(of: connection.info)
        else { return nil }
        // The finished jobs took up the time from connecting until the current job began.
        return Habit.jobMargin * (age - stall.seconds) / Double(finishedJobs)
    }
}

/// One consumer has taken the backlog, and needs minutes for it, while the others have nothing to do.
struct Hoard: Sendable {
    /// The minimum number of held messages that counts as hoarding. Fewer are an ordinary prefetch.
    private static let minHeld = 50
    /// A hoarding consumer must hold at least this many times as many messages as the average other consumer.
    private static let imbalance = 10

    let client: Client?
    let held: Int
    /// Nil if there is no limit.
    private(set) var prefetch: Int?
    let acksPerSecond: Double
    let seconds: Seconds
    /// False if the figures are those of all consumers together, because their channels are hidden.
    private(set) var isOfOneConsumer = true

    /// Nil unless one consumer holds nearly all of the queue's messages and works through them slowly. `wasHoarding`
    /// says whether the previous evaluation found a hoard.
    init?(_ queue: QueueFacts, wasHoarding: Bool) {
        let facts = queue.facts
        guard let suspect = Self.suspect(in: queue), let channel = suspect.consumer.channel, channel.span >= facts.lag
        else { return nil }
        client = suspect.consumer.client
        held = suspect.held
        prefetch = suspect.consumer.prefetch
        seconds = suspect.seconds
        acksPerSecond = channel.map(\.settled).rate(over: facts.patience)

        // A consumer that acknowledges nothing is stuck, which `Holder` reports.
        guard acksPerSecond > 0 else { return nil }
        // A hoard that is already known need not pass the remaining checks again.
        guard !wasHoarding else { return }
        // A hoard is worth an alarm only if the consumer needs long to finish it, and has held much of it for a while.
        let takesLong = Double(held) / acksPerSecond >= max(facts.periods.trend, facts.periods.long - seconds)
        let heldAtLeastHalfFor = channel.duration { $0.unacked * 2 >= suspect.held }
        let hasOldMessages = queue.age.map { $0.predatesHistory || Seconds($0.seconds) >= facts.periods.trend } ?? true
        guard takesLong, hasOldMessages, heldAtLeastHalfFor >= min(channel.span, facts.patience) else { return nil }
    }

    /// For a user who cannot see the consumers' channels. Nil unless consumers without a prefetch limit have taken the
    /// whole backlog. They may share it evenly, so it must be much larger than one that is known to be hoarded.
    init?(behindHiddenChannels queue: QueueFacts, wasHoarding: Bool) {
        let facts = queue.facts
        guard !facts.observed.seesAllClients, Self.isBacklogTaken(from: queue),
            queue.consumers.allSatisfy({ $0.channel == nil && $0.prefetch == nil })
        else { return nil }
        client = nil
        held = queue.latest.unacked
        seconds = queue.history.duration { $0.unacked >= Self.minHeld }
        acksPerSecond = queue.settled.rate(over: facts.patience)
        isOfOneConsumer = false
        guard acksPerSecond > 0, seconds >= facts.patience else { return nil }
        guard wasHoarding || Double(held) / acksPerSecond >= facts.periods.history else { return nil }
    }

    /// Whether a queue with several consumers has a backlog of which nothing is left for an idle one.
    private static func isBacklogTaken(from queue: QueueFacts) -> Bool {
        queue.latest.unacked >= minHeld && queue.latest.ready == 0 && queue.consumers.count > 1
            && !queue.holdsScheduledTasks
    }

    /// The names of the channels whose consumers hold most of a backlog. Their histories must be fetched to learn how
    /// fast they work.
    static func channelsInDoubt(_ facts: Facts) -> [String] {
        facts.queues.compactMap { suspect(in: $0)?.consumer.info.channelDetails?.name }
    }

    /// The consumer that holds nearly all messages of a queue while none are ready for the others; nil if there is
    /// none. `seconds` is for how long the queue has had at least ``minHeld`` unacked messages.
    private static func suspect(in queue: QueueFacts) -> (consumer: QueueFacts.Consumer, held: Int, seconds: Seconds)? {
        guard isBacklogTaken(from: queue), let busiest = queue.busiestConsumer else { return nil }
        // The channel's figure may include messages of other queues, so cap it at this queue's.
        let held = min(busiest.channel?.last?.unacked ?? 0, queue.latest.unacked)
        let otherConsumerCount = queue.consumers.count - 1
        let heldByOthers = queue.latest.unacked - held
        // Compare with the average of the other consumers.
        let isLopsided = held >= minHeld && held >= imbalance * heldByOthers / otherConsumerCount
        let seconds = queue.history.duration { $0.unacked >= minHeld }
        return isLopsided && seconds >= queue.facts.patience ? (busiest, held, seconds) : nil
    }
}

extension QueueFacts {
    /// How long its consumers have usually held messages before they acknowledged one.
    var usualHold: Seconds { ([history] + consumers.compactMap(\.channel)).map(\.usualHold).max() ?? 0 }

    /// The consumer that is proven to hold most of the unacknowledged messages. A channel's count may include other
    /// queues, so the proof is that the other consumers hold too few.
    var busiestConsumer: Consumer? {
        func mostHeld(by consumer: Consumer) -> Int { consumer.mostHeld ?? latest.unacked }
        let ascending = consumers.sorted { mostHeld(by: $0) < mostHeld(by: $1) }
        let heldByOthers = ascending.dropLast().reduce(0) { $0 + mostHeld(by: $1) }
        return heldByOthers * 2 < latest.unacked ? ascending.last : nil
    }

    /// Whether its consumers are still on their first jobs, so that their pace is unknown: they have received a message
    /// recently and hold all that there are, but have never acknowledged one.
    var isOnFirstJobs: Bool {
        latest.settled == 0 && latest.ready == 0 && latest.unacked > 0 && delivered.unchangedFor < facts.periods.trend
    }
}
