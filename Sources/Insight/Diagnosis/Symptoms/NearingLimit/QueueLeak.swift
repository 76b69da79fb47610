import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Queues with generated names pile up.
struct QueueLeak: ProblemRule {
    static let kind = Problem.Kind.queueLeak
    static let layer = Layer.symptom(.nearingLimit)
    static let explains: Set<Problem.Kind> = [.noConsumer, .workWaits, .limitReached, .queueFull, .messagesExpire]

    /// The fewest queues with one name pattern that can count as a leak. A smaller group may be shards or one queue per
    /// worker.
    private static let minQueues = 20
    /// A connection that consumes at least this many queues with random names is assumed to have leaked most of them.
    private static let queuesPerOwner = 10
    /// This many abandoned queues with random names are a leak, even if no more are being declared.
    private static let minAbandoned = 50

    let pattern: String
    let queues: Int
    let perSecond: Double
    let withConsumers: Int
    let client: Client?

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.queues.families.compactMap { familyID, family in
            detection(of: family, id: familyID, facts)
        }
    }

    /// Returns a detection if a group of similarly named queues is a leak: either the group keeps growing and most of
    /// its queues are unused, or many queues with random names have already been abandoned.
    private static func detection(of family: QueueTable.Family, id familyID: QueueID, _ facts: Facts) -> Detection? {
        let counts = family.sizes
        guard let count = counts.last, count >= minQueues else { return nil }
        let subject = BrokerObject.queue(familyID)
        let rate = facts.leakRate(of: counts)
        let isRandom = family.hasRandomNames
        // Rule out most groups from their consumer counts alone, before examining each queue.
        func hasNoConsumer(_ id: QueueID) -> Bool { (facts.observed.queues.consumerCount(of: id) ?? 0) == 0 }
        let mayBeAbandoned = isRandom && family.members.count(where: hasNoConsumer) >= minAbandoned
        // A leak that has been reported still counts as growing when its growth pauses.
        let isGrowing = rate != nil || facts.isOpen(kind, subject)
        guard isGrowing || mayBeAbandoned else { return nil }

        let members = family.members.compactMap(facts.queue)
        let consumedQueues = members.filter(\.hasConsumers)
        let consumingConnections = consumersByConnection(of: consumedQueues, in: familyID.vhost, facts)
        // Blame the only connection that consumes these queues, or else the owner of an exclusive one.
        let owner =
            consumingConnections.count == 1
            ? consumingConnections.values.first?.first : exclusiveOwner(among: members, facts)
        // A queue without a consumer is abandoned, unless it will expire by itself or is not meant to be consumed.
        let abandonedCount = members.count { queue in
            let areSettingsKnown = queue.record.rules != nil
            return !queue.hasConsumers && areSettingsKnown && queue.rules.expires == nil && queue.role == .work
        }
        let isMostlyAbandoned = abandonedCount * 2 >= count
        // One queue per client is normal, but a few connections that consume many randomly named queues have leaked
        // them.
        let isLeakedByConsumers = isRandom && consumingConnections.count * queuesPerOwner <= consumedQueues.count
        // Queues that the broker is about to delete by itself are no leak, however quickly they are declared.
        let expiringCount = members.count { !$0.hasConsumers && $0.rules.expires != nil }
        let isMostlyExpiring = expiringCount * 2 > count
        if isMostlyExpiring, abandonedCount < minAbandoned { return nil }
        let isUnused = isMostlyAbandoned || isLeakedByConsumers
        let isPilingUp = isGrowing && isUnused
        let hasPiledUp = isRandom && abandonedCount >= minAbandoned
        guard isPilingUp || hasPiledUp else { return nil }

        var involved = [BrokerObject(.vhost, familyID.vhost)]
        if let user = owner?.user { involved.append(BrokerObject(.user, user)) }
        involved += members.map(\.object)
        let cause = Self(
            pattern: familyID.name, queues: count, perSecond: rate ?? 0, withConsumers: consumedQueues.count,
            client: owner)
        return cause.detection(.warning, subject, with: involved, lasted: counts.notFallenFor, chart: (.queues, counts))
    }

    private static func consumersByConnection(of consumedQueues: [QueueFacts], in vhost: String, _ facts: Facts)
        -> [String: [Client]]
    {
        let consumers = consumedQueues.flatMap { $0.record.consumers ?? [] }
        let clients = consumers.compactMap { facts.client(of: $0.channelDetails, in: vhost) }
        return Dictionary(grouping: clients, by: \.connection)
    }

    /// The client that owns the first exclusive queue whose connection is known; nil if there is no such queue.
    private static func exclusiveOwner(among queues: [QueueFacts], _ facts: Facts) -> Client? {
        for queue in queues {
            if let owner = queue.record.owner, let connection = facts.observed.clients.connections[owner] {
                return connection.client
            }
        }
        return nil
    }

    /// The groups of similarly named queues that need more readings before this rule can decide: large ones that have
    /// just grown and have never shrunk. A group that was read only once is included if its names are random.
    static func doubts(in facts: Facts) -> [Doubt] {
        facts.observed.queues.families.compactMap { familyID, family in
            let counts = family.sizes
            guard (counts.last ?? 0) >= minQueues else { return nil }
            let hasNeverShrunk = counts.notFallenFor >= counts.span
            let hasJustChanged = counts.unchangedFor < facts.lag
            guard hasNeverShrunk, hasJustChanged else { return nil }
            guard counts.rows.count > 1 || family.hasRandomNames else { return nil }
            return Doubt(subject: .queue(familyID), lists: needs)
        }
    }

    var clients: [Client] { client.map { [$0] } ?? [] }
    var size: Double { perSecond }

    var summary: String {
        "\(client?.name ?? "a client") leaks queues: \(queues.grouped) with similar names"
            + (perSecond > 0 ? ", +\(perSecond.perSecond)" : "")
    }

    var figure: String { queues.brief("queue") + perSecond.asRise }

    var evidence: [String] {
        let howMany = withConsumers == 0 ? "none" : withConsumers.grouped
        let verb = withConsumers > 1 ? "have" : "has"
        return ["Their names are generated, and \(howMany) of them \(verb) a consumer."]
            + (client == nil ? ["The broker does not report which client declared them."] : [])
    }

    var outlook: String? { "Each takes memory, and collects messages if it is bound." }

    var remedies: [Remedy] {
        [
            Remedy("Make the application delete each queue, or use one reply queue."),
            Remedy("Set \"expires\" for \(pattern) with a policy, so that unused ones are deleted."),
        ]
    }
}

extension QueueTable.Family {
    fileprivate var hasRandomNames: Bool { members.first.flatMap { NamePattern($0.name)?.isRandom } == true }
}
