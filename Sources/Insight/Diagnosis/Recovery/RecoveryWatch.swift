import WarrenBasics
package import WarrenManagementModel

/// The consumers or the traffic of a queue, which stopped at a disruption and have not returned.
package struct Absence: Sendable {
    package let queue: QueueID
    package let kind: Activity.Kind
    let disruption: Disruption
    /// When the clients were last seen, and who they were.
    let stoppedAt: Seconds
    let clients: [Client]

    package var followsNodeFailure: Bool { disruption.event.isNodeFailure }
}

/// Finds out what has not come back after a disruption.
///
/// It follows each queue's consumers and steady traffic as an ``Activity``, and tells those activities about the events
/// that concern them. An activity that stops at the time of such an event is an ``Absence``. ``NotRecovered`` reports it
/// once the clients have had time to return.
struct RecoveryWatch: Sendable {
    /// An activity that has stopped is forgotten after this time.
    private static let stoppedLifetime: Seconds = 86_400
    /// A queue that returns later than this after its deletion is a new queue.
    private static let deletedLifetime: Seconds = 3_600
    /// The longest time that a node is assumed to take from its start until it accepts clients.
    private static let bootTime: Seconds = 60
    /// How long after the failure of a node the queues with uncounted publishers are named.
    private static let doubtLifetime: Seconds = 3_600

    private(set) var memory = RecoveryMemory()
    /// When the cluster that the memory is about took the place of another; nil if it has not.
    private var succession: Seconds?
    /// When the run that left the memory ended; nil if this run began without one.
    private var watchedUntil: Seconds?
    /// When the lists of the previous update were read. Empty before the first update.
    private var readAt: [Source: Seconds] = [:]
    /// When the uptime of any node was last read.
    private var uptimesReadAt: Seconds?
    /// The queues whose publishers the broker did not count when a node failed, and when that was.
    private var uncountedAtFailure: [QueueID: Seconds] = [:]

    init() {}

    init(_ memory: RecoveryMemory, watchedUntil: Seconds) {
        self.memory = memory
        self.watchedUntil = watchedUntil
        uptimesReadAt = watchedUntil
    }

    mutating func update(_ facts: Facts) {
        let observed = facts.observed
        guard !observed.identity.isInDoubt else { return }
        if observed.identity.successor?.since != succession {
            self = RecoveryWatch()
            succession = observed.identity.successor?.since
        }
        let hasCurrentLists = facts.has(.queues) && observed.contactFailure == nil
        guard hasCurrentLists, facts.canApply(.notRecovered), !observed.awaitsFirstReading(of: .nodes) else { return }
        uncountedAtFailure = uncountedAtFailure.filter { id, failedAt in
            facts.now - failedAt < Self.doubtLifetime && facts.queue(id) != nil
        }
        noteNodeFailures(facts)
        noteRestarts(facts)
        addQueues(facts)
        noteUnbindings(facts)
        for (id, known) in memory.queues { memory.queues[id] = updated(known, id, facts) }
        readAt = observed.readAt
    }

    /// The absences that are longer than the clients' usual pauses, sorted by queue. A queue that is deleted or
    /// unavailable has none.
    func absences(_ facts: Facts) -> [Absence] {
        guard !readAt.isEmpty else { return [] }
        let absences = memory.queues.flatMap { id, known in
            known.activities.values.compactMap { activity -> Absence? in
                guard let disruption = activity.likelyCause, let stoppedAt = activity.stoppedAt,
                    let queue = facts.queue(id), queue.isAvailable
                else { return nil }
                if activity.kind == .consumers, queue.hasReaders { return nil }
                guard facts.now - stoppedAt >= Habit.pauseMargin * activity.habitualPause(before: stoppedAt) else {
                    return nil
                }
                return Absence(
                    queue: id, kind: activity.kind, disruption: disruption, stoppedAt: stoppedAt,
                    clients: activity.clients)
            }
        }
        return absences.sorted { ($0.queue, $0.kind.rawValue) < ($1.queue, $1.kind.rawValue) }
    }

    /// The queues of which it cannot be known whether their publishers have returned after the failure of a node.
    var unseenReturns: [QueueID] { uncountedAtFailure.keys.sorted() }

    // MARK: Queues

    /// Makes room for the queues that are in use. Temporary queues are left out, because they go with their clients.
    private mutating func addQueues(_ facts: Facts) {
        let room = RecoveryMemory.maxQueues - memory.queues.count
        guard room > 0 else { return }
        let table = facts.observed.queues
        let newcomers = table.records.filter { id, record in
            let isInUse = (record.consumerCount ?? 0) > 0 || record.history.rows.count > 1 || record.type == .stream
            return isInUse && memory.queues[id] == nil && table.declaration(of: id)?.isLasting == true
        }
        for id in newcomers.keys.sorted().prefix(room) { memory.queues[id] = RecoveryMemory.Queue() }
    }

    /// What is known of a queue after the newest readings; nil if there is nothing to remember.
    private func updated(_ known: RecoveryMemory.Queue, _ id: QueueID, _ facts: Facts) -> RecoveryMemory.Queue? {
        var known = known
        guard let queue = facts.queue(id) else {
            let deletedAt = known.deletedAt ?? facts.now
            if known.deletedAt == nil { known.disrupt(by: disruption(.deletion, seenIn: .queues, facts)) }
            known.deletedAt = deletedAt
            return facts.now - deletedAt < Self.deletedLifetime ? known : nil
        }
        if let event = replacement(of: known, by: queue) {
            var disruption = disruption(event, seenIn: .queues, facts)
            disruption.began = min(disruption.began, known.deletedAt ?? .infinity)
            known.disrupt(by: disruption)
        }
        known.deletedAt = nil
        known.type = queue.record.type ?? known.type
        known.counterSum = queue.counterSum ?? known.counterSum
        if queue.isAvailable, queue.hasCurrentConsumerCount {
            known.activities = activities(of: queue, continuing: known.activities)
        } else {
            // No client can be expected back yet, so a disruption that has just happened still lasts.
            let previousReading = previousReading(of: .queues, facts)
            for kind in known.activities.keys {
                known.activities[kind]?.prolongDisruption(from: previousReading, to: facts.now)
            }
        }
        return known.activities.isEmpty ? nil : known
    }

    private func activities(of queue: QueueFacts, continuing known: [Activity.Kind: Activity]) -> [Activity.Kind:
        Activity]
    {
        let now = queue.facts.now
        let activities = [
            Activity.consumers(of: queue, continuing: known[.consumers]),
            Activity.traffic(of: queue, continuing: known[.traffic]),
        ]
        let recent = activities.compactMap { $0 }.filter { now - ($0.stoppedAt ?? now) < Self.stoppedLifetime }
        return Dictionary(uniqueKeysWithValues: recent.map { ($0.kind, $0) })
    }

    /// The event by which a queue has become another one of the same name; nil if it is still the same.
    private func replacement(of known: RecoveryMemory.Queue, by queue: QueueFacts) -> Disruption.Event? {
        let facts = queue.facts
        if let oldType = known.type, let type = queue.record.type, type != oldType { return .conversion(to: type) }
        if known.deletedAt != nil { return .deletion }
        // Counters also fall when a node leaves, because each node counts its own clients.
        let sincePreviousReading = facts.now - previousReading(of: .queues, facts)
        let areNodesStable = facts.has(.nodes) && memory.failedNodes.isEmpty && facts.stableFor >= sincePreviousReading
        // The first answers about a queue may come from the broker's cache, and so be older than the one before.
        let mayBeCached = readAt[.queues] != nil && facts.now - queue.record.firstSeen < Timeline<StatsSample>.cacheAge
        guard areNodesStable, !mayBeCached, let count = queue.counterSum else { return nil }
        let haveCountersRestarted = count < known.counterSum / 2
        return haveCountersRestarted ? .deletion : nil
    }

    // MARK: Events

    /// When a list was read before its newest reading, which may have been in the previous run.
    private func previousReading(of source: Source, _ facts: Facts) -> Seconds {
        readAt[source] ?? watchedUntil ?? facts.now
    }

    /// An event that has happened between the last two readings of a list.
    private func disruption(_ event: Disruption.Event, seenIn source: Source, _ facts: Facts) -> Disruption {
        Disruption(
            event: event, began: previousReading(of: source, facts), ended: facts.now,
            isTimeKnown: readAt[source] != nil)
    }

    /// Finds the nodes that have stopped serving clients.
    private mutating func noteNodeFailures(_ facts: Facts) {
        for node in facts.observed.nodes where node.state != .unknown {
            guard node.state.isAway || node.state == .draining else {
                memory.failedNodes.remove(node.name)
                continue
            }
            guard memory.failedNodes.insert(node.name).inserted else { continue }
            // The states of the nodes are reported only when they change, so the queues tell when all was well.
            var failure = disruption(.nodeFailure(node.name), seenIn: .queues, facts)
            failure.began = min(failure.began, node.since ?? .infinity)
            disruptUsers(of: node.name, by: failure, facts)
        }
    }

    /// Finds the nodes that have started since the previous reading. Their failure may not have been seen, because
    /// Warren was not running, or had no other node to ask.
    private mutating func noteRestarts(_ facts: Facts) {
        let lifetimes = facts.observed.resources.compactMapValues(\.lifetime)
        defer { uptimesReadAt = lifetimes.values.map(\.upperBound).max() ?? uptimesReadAt }
        guard let uptimesReadAt else { return }
        for (name, lifetime) in lifetimes.sorted(by: { $0.key < $1.key }) where lifetime.lowerBound > uptimesReadAt {
            let readyAt = min(facts.now, lifetime.lowerBound + Self.bootTime)
            let failure = Disruption(event: .nodeFailure(name), began: uptimesReadAt, ended: readyAt)
            disruptUsers(of: name, by: failure, facts)
        }
    }

    private mutating func disruptUsers(of node: String, by failure: Disruption, _ facts: Facts) {
        for (id, traffic) in facts.uncounted where traffic.incoming == .unknown {
            // A stream's length shows its traffic, and dead letters have no publisher.
            let hasHiddenPublishers = facts.queue(id)?.record.type != .stream && facts.deadLetterSources[id] == nil
            if hasHiddenPublishers { uncountedAtFailure[id] = facts.now }
        }
        for index in memory.queues.values.indices {
            memory.queues.values[index].disrupt(by: failure) { $0.nodes.contains(node) }
        }
    }

    private mutating func noteUnbindings(_ facts: Facts) {
        guard facts.has(.bindings) else { return }
        let isListNew = facts.observed.readAt[.bindings] != readAt[.bindings]
        let queues = memory.queues.filter {
            $0.value.activities[.traffic] != nil && (isListNew || $0.value.bindings == nil)
        }
        guard !queues.isEmpty else { return }
        let boundQueues = facts.observed.bindings.all.lazy.filter { $0.destinationType == .queue }.map(\.destinationID)
        let counts = Dictionary(boundQueues.map { ($0, 1) }, uniquingKeysWith: +)
        let unbinding = disruption(.unbinding, seenIn: .bindings, facts)
        for (id, known) in queues {
            let count = counts[id] ?? 0
            if count < known.bindings ?? 0 { memory.queues[id]?.activities[.traffic]?.disrupt(by: unbinding) }
            memory.queues[id]?.bindings = count
        }
    }

    /// Notes a change that Warren has just made. The observations still show the broker as it was before.
    mutating func record(_ intervention: Intervention, _ observed: Observations, at now: Seconds) {
        let began = readAt[.queues] ?? now
        switch intervention {
        case .purgedQueue, .acknowledged: break
        case .deletedQueue(let id):
            memory.queues[id]?.disrupt(by: Disruption(event: .deletion, began: began, ended: now))
        case .closedConnection(let name):
            let connection = observed.clients.connections[name]?.info
            let close = Disruption(event: .closedConnection(connection?.title ?? name), began: began, ended: now)
            let hasPublished = observed.clients.channels.values.contains {
                $0.info.connectionName == name && ($0.history.last?.published ?? 0) > 0
            }
            for id in memory.queues.keys {
                let consumers = observed.queues[id]?.consumers ?? []
                let isConsumer = consumers.contains { $0.channelDetails?.connectionName == name }
                let mayBePublisher = hasPublished && connection?.vhost?.exact == id.vhost.exact
                memory.queues[id]?.disrupt(by: close) { activity in
                    if activity.clients.contains(where: { $0.connection == name }) { return true }
                    return activity.kind == .consumers ? isConsumer : mayBePublisher
                }
            }
        }
    }
}

extension QueueFacts {
    /// False while the queue is down or is being converted. Its figures then say nothing about its clients.
    fileprivate var isAvailable: Bool {
        isServing && !record.isListedAsDown && facts.observed.queues[ConversionNames(id).lock] == nil
    }

    /// False for a queue that is listed without statistics, as a new one is.
    fileprivate var hasCurrentConsumerCount: Bool {
        (record.screening?.entry.consumers ?? record.info?.consumers) != nil
    }

    /// The sum of its counters; nil unless they keep counting for as long as the queue exists.
    fileprivate var counterSum: Int? {
        guard facts.hasCounters, facts.observed.overview?.counterSource == nil, record.screening == nil else {
            return nil
        }
        return history.last.map { $0.published + $0.delivered }
    }
}
