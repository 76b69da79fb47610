import WarrenBasics
import WarrenManagementModel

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
        facts.observed.queues.families.compactMap { family, found in
            let counts = found.sizes
            guard let count = counts.last, count >= minQueues else { return nil }
            let subject = BrokerObject.queue(family)
            let rate = facts.leakRate(of: counts)
            let isRandom = found.hasRandomNames
            let mayBeAbandoned =
                isRandom
                && found.members.count { facts.observed.queues.consumerCount(of: $0) ?? 0 == 0 } >= minAbandoned
            guard rate != nil || mayBeAbandoned || facts.isOpen(kind, subject) else { return nil }
            let members = found.members.compactMap(facts.queue)
            let consumed = members.filter(\.hasConsumers)
            let owners = Dictionary(
                grouping: consumed.flatMap { $0.record.consumers ?? [] }.compactMap {
                    facts.client(of: $0.channelDetails, in: family.vhost)
                },
                by: \.connection)
            let owner =
                owners.count == 1
                ? owners.values.first?.first
                : members.lazy.compactMap { $0.record.owner.flatMap { facts.observed.connections[$0] } }.first.map {
                    Client($0.info)
                }
            // One queue per client is normal. So is a queue that expires, or one that is not meant to be consumed.
            let abandoned = members.count {
                !$0.hasConsumers && $0.record.rules != nil && $0.rules.expires == nil && $0.role == .work
            }
            let isGrowing = rate != nil || facts.isOpen(kind, subject)
            let isMostlyAbandoned = abandoned * 2 >= count
            let hasFewOwners = isRandom && owners.count * queuesPerOwner <= consumed.count
            let isUnused = isMostlyAbandoned || hasFewOwners
            let isPiling = isGrowing && isUnused
            let hasPiledUp = isRandom && abandoned >= minAbandoned
            guard isPiling || hasPiledUp else { return nil }
            let vhost = BrokerObject(.vhost, family.vhost)
            return Self(
                pattern: family.name, queues: count, perSecond: rate ?? 0, withConsumers: consumed.count, client: owner
            )
            .detection(
                .warning, subject,
                with: [vhost] + (owner?.user.map { [BrokerObject(.user, $0)] } ?? []) + members.map(\.object),
                lasted: counts.notFallenFor, chart: (.queues, counts))
        }
    }

    /// The large groups of similarly named queues that have only grown so far. After a single reading, any group with
    /// random names is suspected of growing.
    static func doubts(in facts: Facts) -> [Doubt] {
        facts.observed.queues.families.compactMap { family, found in
            let counts = found.sizes
            guard counts.last ?? 0 >= minQueues, counts.notFallenFor >= counts.span, counts.unchangedFor < facts.lag
            else { return nil }
            guard counts.rows.count > 1 || found.hasRandomNames else { return nil }
            return Doubt(subject: .queue(family), lists: needs)
        }
    }

    var clients: [Client] { client.map { [$0] } ?? [] }
    var size: Double { perSecond }

    var summary: String {
        "\(client?.name ?? "a client") leaks queues: \(queues.grouped) with similar names"
            + (perSecond > 0 ? ", +\(perSecond.perSecond)" : "")
    }

    var evidence: [String] {
        [
            "Their names are generated, and \(withConsumers == 0 ? "none" : withConsumers.grouped) of them \(withConsumers > 1 ? "have" : "has") a consumer."
        ]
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
