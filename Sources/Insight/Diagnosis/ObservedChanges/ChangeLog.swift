import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Finds the changes on a broker in the lists that the diagnosis reads anyway.
///
/// The lists are read at different times. So a difference waits for the next readings, which may explain it away: a vhost
/// was closed, a node has left, or the deliveries were merely counted late.
struct ChangeLog: Sendable {
    fileprivate typealias Settings = [String: JSONValue]

    /// The last list of each kind of object.
    struct Definitions: Sendable, Codable {
        /// The number of messages in each vhost.
        fileprivate var vhosts = Inventory<ExactName, Int>()
        fileprivate var queues = Inventory<QueueID, Settings>()
        fileprivate var exchanges = Inventory<ObjectID, Settings>()
        fileprivate var bindings = Inventory<BindingInfo, Bool>()
        fileprivate var policies = Inventory<[ExactName], PolicyInfo>()
        fileprivate var levels = Inventory<QueueID, Level>()
        /// Since when the objects of each vhost have been listed without a break.
        fileprivate var visibleSince: [ExactName: Seconds] = [:]
        /// Whether the user saw all vhosts.
        fileprivate var isOfAllVhosts = true

        mutating func shift(by offset: Seconds) {
            vhosts.shift(by: offset)
            queues.shift(by: offset)
            exchanges.shift(by: offset)
            bindings.shift(by: offset)
            policies.shift(by: offset)
            levels.shift(by: offset)
            visibleSince = visibleSince.mapValues { $0 + offset }
        }

        /// Without what a later run has no use for: the levels of empty queues, and the bindings of temporary ones. O(n).
        var lasting: Definitions {
            var lasting = self
            lasting.levels = levels.keeping { _, level in level.ready > 0 }
            lasting.bindings = bindings.keeping { binding, _ in
                binding.destinationType != .queue || queues.items[binding.destinationID] != nil
            }
            return lasting
        }
    }

    private struct Candidate: Sendable {
        var change: ObservedChange
        /// What must hold after the next readings.
        var isReal: @Sendable (Facts) -> Bool = { _ in true }
    }

    fileprivate struct Level: Equatable, Sendable, Codable {
        let ready: Int
        /// Nil if the deliveries are not known.
        let delivered: Int?
    }

    private static let maxChanges = 500
    /// A time before all others. It is finite, so that it can be written as JSON.
    private static let always = -Seconds.greatestFiniteMagnitude
    /// A number of consumers must last this long to count, so that the restart of a worker is no change.
    private static let restartTime: Seconds = 45
    /// A change of consumers that repeats one from within this time is routine, as with workers that start on demand.
    private static let routineTime: Seconds = 3_600
    /// Fewer messages than this may vanish from a work queue by their own expiration, or by the timing of the samples.
    private static let minBacklog = 10

    /// The newest changes, in the order of their numbers.
    private(set) var confirmed: [ObservedChange] = []
    private var candidates: [Candidate] = []
    private var definitions = Definitions()
    /// The definitions when no difference last awaited its confirmation. A later run starts from these, so that it
    /// reports the differences that this run has not.
    private(set) var settledDefinitions = Definitions()
    /// When the last cluster that was reported as another one began to answer.
    private var reportedSuccession: Seconds?
    /// When each change of consumers was last seen, by its vhost, queue and direction, and whether it was reported.
    private var routines: [[String]: (at: Seconds, isReported: Bool)] = [:]

    /// `definitions` are those that an earlier run has seen.
    init(_ definitions: Definitions = Definitions()) {
        self.definitions = definitions
        settledDefinitions = definitions
    }

    mutating func update(_ facts: Facts) {
        guard facts.observed.broker != nil else { return }
        // The lists of a user who has gained or lost the monitoring tag cannot be compared with the earlier ones.
        if definitions.isOfAllVhosts != facts.observed.seesAllClients {
            definitions = Definitions(isOfAllVhosts: facts.observed.seesAllClients)
        }
        noteSuccessor(facts)
        noteVisibleVhosts(facts)
        compareVhosts(facts)
        // Queues and exchanges come first, because their changes quote the earlier bindings and levels.
        compareQueues(facts)
        compareExchanges(facts)
        compareBindings(facts)
        comparePolicies(facts)
        compareLevels(facts)
        compareConsumers(facts)
        noteIntendedLosses(facts)
        confirmCandidates(facts)
        if candidates.allSatisfy({ $0.change.kind == .consumers }) { settledDefinitions = definitions }
    }

    /// Reports that another cluster answers. If this run has seen the broker lose its data, that is a problem instead.
    private mutating func noteSuccessor(_ facts: Facts) {
        guard let successor = facts.observed.identity.successor, successor.since != reportedSuccession else { return }
        reportedSuccession = successor.since
        guard !(successor.isEmpty && successor.wasSeenToGo) else { return }
        let formerNodes = successor.predecessor.nodes.sorted().listed
        let text =
            successor.isEmpty
            ? NodeReplaced(successor).summary : "another cluster answers at this address; before, it was \(formerNodes)"
        confirm(
            ObservedChange(
                kind: .broker, name: successor.name, vhost: "", text: text, isRemoval: true, seenAt: facts.now,
                notBefore: successor.predecessor.seenAt))
    }

    private mutating func confirm(_ change: ObservedChange) {
        confirmed.append(change)
        confirmed[confirmed.count - 1].number = (confirmed.dropLast().last?.number ?? 0) + 1
    }

    private mutating func confirmCandidates(_ facts: Facts) {
        let observed = facts.observed
        let witnesses = [Source.overview, .vhosts, .queues].filter(facts.has)
        let knownUntil = (witnesses.compactMap { observed.readAt[$0] }.min() ?? -.infinity) - facts.lag / 2
        let due = candidates.filter { $0.change.seenAt < knownUntil }
        guard !due.isEmpty, !observed.identity.isInDoubt else { return }
        candidates.removeAll { $0.change.seenAt < knownUntil }
        let changes = due.filter { wasVisible($0.change, facts) && $0.isReal(facts) }.map(\.change)
        for change in changes.sorted(by: { ($0.seenAt, $0.name, $0.text) < ($1.seenAt, $1.name, $1.text) }) {
            confirm(change)
        }
        confirmed = confirmed.suffix(Self.maxChanges)
    }

    // MARK: Visibility

    private mutating func noteVisibleVhosts(_ facts: Facts) {
        let observed = facts.observed
        guard observed.readAt[.vhosts] != nil else { return }
        for (name, vhost) in observed.vhosts {
            if vhost.info.isClosed || !vhost.info.stoppedOn.isEmpty {
                definitions.visibleSince[name] = facts.now
            } else if definitions.visibleSince[name] == nil {
                // Without the monitoring tag, a new vhost may be an old one with a new permission.
                let mayBeOld = !observed.seesAllClients && definitions.vhosts.wasRead
                definitions.visibleSince[name] = mayBeOld ? facts.now : Self.always
            }
        }
        definitions.visibleSince = definitions.visibleSince.filter { observed.vhosts[$0.key] != nil }
    }

    /// Whether both readings of a change showed all objects of its kind, on the same broker.
    private func wasVisible(_ change: ObservedChange, _ facts: Facts) -> Bool {
        let observed = facts.observed
        if let successor = observed.identity.successor, change.notBefore < successor.since { return false }
        // The bindings, consumers and messages of a node's queues leave the lists with that node.
        let dependsOnNodes = [.binding, .consumers, .backlog].contains(change.kind)
        let areAllNodesUp = !observed.nodes.contains { $0.state.isAway }
        let areNodesSame = change.wasUnwatched ? areAllNodesUp : facts.stableFor >= facts.now - change.notBefore
        if dependsOnNodes, !areNodesSame { return false }
        // Without the monitoring tag, a vhost also comes and goes with the user's permission.
        if change.kind == .vhost { return observed.seesAllClients }
        // An object that goes with its vhost is no change of its own.
        guard let since = definitions.visibleSince[change.vhost.exact] else {
            return observed.seesAllClients && !facts.has(.vhosts)
        }
        return since < change.notBefore
    }

    // MARK: Declarations

    private mutating func compareVhosts(_ facts: Facts) {
        let differences = definitions.vhosts.update(readAt: facts.observed.readAt[.vhosts]) {
            facts.observed.vhosts.map { ($0.key, $0.value.info.messages ?? 0) }
        }
        for difference in differences where difference.old == nil || difference.new == nil {
            let name = difference.key.wrappedValue
            let count = difference.old ?? 0
            let deletion = count > 0 ? "deleted with about \(count.counting("message"))" : "deleted"
            let text = "vhost " + (difference.new == nil ? deletion : "declared")
            add(.vhost, ObjectID(vhost: name, name: name), text, difference, affecting: [])
        }
    }

    private mutating func compareQueues(_ facts: Facts) {
        let table = facts.observed.queues
        // The counts of a large broker may omit the queues of a node that does not answer, but the settings do not.
        let differences = definitions.queues.update(readAt: table.declarationsReadAt) {
            table.lastingQueues.map {
                ($0.id, $0.arguments.filter { $0.key != "x-queue-type" || $0.value != "classic" })
            }
        }
        let neighbours = neighbours(of: differences.map { .queue($0.key) })
        for difference in differences {
            let id = difference.key
            // The settings of a large broker do not say whether a queue is durable.
            if difference.new == nil, table.declaration(of: id) != nil { continue }
            let ready = definitions.levels.items[id]?.ready ?? 0
            let deletion = ready > 0 ? "deleted with about \(ready.counting("ready message"))" : "deleted"
            var objects: Set<BrokerObject> = [.queue(id)]
            if difference.old != nil {
                objects.formUnion(neighbours[.queue(id), default: []] + [BrokerObject(.exchange, "", in: id.vhost)])
            }
            add(.queue, id, "queue " + Self.text(difference, deletion: deletion), difference, affecting: objects)
        }
    }

    private mutating func compareExchanges(_ facts: Facts) {
        let listed = facts.observed.exchanges
        let isPaged = listed.count > EndpointCapabilities.largestPage
        let differences = definitions.exchanges.update(readAt: facts.observed.readAt[.exchanges], isPaged: isPaged) {
            listed.values.map(\.info).filter(\.isLasting).map { exchange in
                (exchange.id, exchange.arguments.merging(["type": .string(exchange.type ?? "")]) { $1 })
            }
        }
        let neighbours = neighbours(of: differences.map { .exchange($0.key) })
        for difference in differences {
            let object = BrokerObject.exchange(difference.key)
            let objects = Set(neighbours[object, default: []] + [object])
            add(.exchange, difference.key, "exchange " + Self.text(difference), difference, affecting: objects)
        }
    }

    private mutating func compareBindings(_ facts: Facts) {
        let differences = definitions.bindings.update(readAt: facts.observed.readAt[.bindings]) {
            facts.observed.bindings.all.map { ($0, true) }
        }
        for difference in differences {
            let binding = difference.key
            let key = binding.routingKey.isEmpty ? "" : " with the key \(binding.routingKey)"
            let text = "\(difference.new == nil ? "unbound from" : "bound to") \(binding.source)\(key)"
            // A binding that goes with its queue or exchange is no change of its own.
            add(.binding, binding.destinationID, text, difference, affecting: binding.ends) { facts in
                binding.ends.allSatisfy(facts.hasLasting)
            }
        }
    }

    private mutating func comparePolicies(_ facts: Facts) {
        let observed = facts.observed
        let differences = definitions.policies.update(readAt: observed.readAt[.policies]) {
            observed.policies.map { ([$0.vhost.exact, $0.name.exact, $0.noun.exact], $0) }
        }
        guard !differences.isEmpty else { return }
        let queuesByVhost = Dictionary(grouping: observed.queues.records.keys, by: \.vhost.exact)
        let exchangesByVhost = Dictionary(grouping: observed.exchanges.keys, by: \.vhost.exact)
        for difference in differences.prefix(Self.maxChanges) {
            guard let policy = difference.new ?? difference.old else { continue }
            let index = PolicyIndex([difference.old, difference.new].compactMap { $0 }, on: observed.capabilities)
            let matchingQueues = queuesByVhost[policy.vhost.exact, default: []].filter { id in
                index.matching(
                    id, PolicySubject(queueType: observed.queues.records[id]?.type), isOperator: policy.isOperator)
                    != nil
            }
            let matchingExchanges = exchangesByVhost[policy.vhost.exact, default: []].filter {
                index.matching($0, .exchange) != nil
            }
            let objects = matchingQueues.map(BrokerObject.queue) + matchingExchanges.map(BrokerObject.exchange)
            // The queues are listed more often, so they may have shown the change first.
            let noticedAt = matchingQueues.compactMap { observed.queues.records[$0]?.rulesChangedAt }.filter(
                difference.time.contains
            ).min()
            let settings = Inventory<ObjectID, Settings>.Difference(
                key: policy.id, old: difference.old?.settings, new: difference.new?.settings,
                time: difference.time.lowerBound...(noticedAt ?? difference.time.upperBound))
            let text = Self.text(settings, deletion: "deleted; it had \(policy.definition.pairs)")
            add(.policy, policy.id, "\(policy.noun) \(text)", settings, affecting: Set(objects))
        }
    }

    private static func text(_ difference: Inventory<ObjectID, Settings>.Difference, deletion: String = "deleted")
        -> String
    {
        guard let new = difference.new else { return deletion }
        guard let old = difference.old else { return new.isEmpty ? "declared" : "declared with \(new.pairs)" }
        let names = Set(old.keys).union(new.keys).sorted().filter { old[$0] != new[$0] }
        let clauses = names.map { "\($0) \(old[$0]?.json ?? "unset") → \(new[$0]?.json ?? "unset")" }
        return "changed: " + clauses.joined(separator: ", ")
    }

    /// The ends of the bindings that these objects have, or have just lost.
    private func neighbours(of objects: [BrokerObject]) -> [BrokerObject: [BrokerObject]] {
        guard !objects.isEmpty else { return [:] }
        var neighbours = Dictionary(uniqueKeysWithValues: objects.map { ($0, [BrokerObject]()) })
        let justChanged = candidates.map(\.change).filter { $0.kind == .binding }.map(\.objects)
        for ends in definitions.bindings.items.keys.map(\.ends) + justChanged {
            for end in ends { neighbours[end]? += ends }
        }
        return neighbours
    }

    private mutating func add<Key, Value>(
        _ kind: ObservedChange.Kind, _ id: ObjectID, _ text: String, _ difference: Inventory<Key, Value>.Difference,
        affecting objects: Set<BrokerObject>, if isReal: @escaping @Sendable (Facts) -> Bool = { _ in true }
    ) {
        let change = ObservedChange(
            kind: kind, name: id.name, vhost: id.vhost, text: text,
            isRemoval: difference.new == nil || kind == .backlog,
            seenAt: difference.time.upperBound, notBefore: difference.time.lowerBound, objects: objects)
        candidates.append(Candidate(change: change, isReal: isReal))
    }

    // MARK: Messages and consumers

    /// Finds the queues that have lost most of their ready messages at once, without delivering them.
    private mutating func compareLevels(_ facts: Facts) {
        let differences = definitions.levels.update(readAt: facts.observed.readAt[.queues]) {
            facts.observed.queues.records.compactMap { id, record in
                // The deliveries may be counted before the queue looks shorter.
                record.latest.map { (id, Level(ready: $0.ready, delivered: record.deliveries(ago: facts.lag))) }
            }
        }
        for difference in differences where facts.hasCounters {
            guard let old = difference.old, let new = difference.new, new.ready * 2 < old.ready,
                let queue = facts.queue(difference.key), queue.keepsUndeliveredMessages
            else { continue }
            let id = queue.id
            let count = Optional(old.ready).asCount - new.ready
            guard count >= Self.minBacklog || queue.role == .deadLetters else { continue }
            // Consumers that the broker does not count may have come and gone while no run was watching.
            let text =
                difference.time.lowerBound < 0
                ? "lost about \(count.counting("message")) without a counted delivery, as in a purge"
                : "about \(count.counting("message")) vanished without a delivery, as in a purge"
            add(.backlog, id, text, difference, affecting: [.queue(id)]) { facts in
                guard let queue = facts.queue(id), queue.isServing, facts.hasLasting(queue.object),
                    !queue.hasRestarted(since: difference.time.lowerBound),
                    queue.countedFor > facts.patience
                else { return false }
                // The user knows of Warren's own purge, and an expiry is a problem.
                let hasExpired = queue.isWitnessedByNodes(.expired, count: count, during: difference.time)
                if hasExpired || facts.backlogWatch.hasWarrenEmptied(id, during: difference.time, facts) {
                    return false
                }
                guard let before = old.delivered, let after = queue.record.deliveries(ago: 0) else {
                    return queue.record.consumedAt == nil && queue.role == .deadLetters
                }
                return after >= before && after - max(0, before) < (count + 1) / 2
            }
        }
    }

    /// Subscribers leave all the time, so their losses are one change for each exchange within ``routineTime``.
    private mutating func noteIntendedLosses(_ facts: Facts) {
        for loss in facts.backlogWatch.vanished where loss.isLoss && loss.at >= 0 {
            guard let exchange = loss.intendedAt else { continue }
            let key = [loss.queue.vhost, exchange, "left"]
            guard routines[key] == nil else { continue }
            routines[key] = (loss.at, true)
            let text =
                "a temporary queue ended with about \(loss.count.counting("message")); such losses are taken as intended"
            let name = BrokerObject(.exchange, exchange).title
            confirm(
                ObservedChange(
                    kind: .backlog, name: name, vhost: loss.queue.vhost, text: text, isRemoval: false, seenAt: loss.at,
                    notBefore: loss.at))
        }
    }

    private mutating func compareConsumers(_ facts: Facts) {
        let minTime = facts.scaled(Self.restartTime)
        routines = routines.filter { facts.now - $0.value.at < Self.routineTime }
        for (id, record) in facts.observed.queues.records where record.consumerCounts.rows.count > 1 {
            let counts = record.consumerCounts
            guard (minTime..<facts.periods.long).contains(counts.unchangedFor), definitions.queues.items[id] != nil,
                let new = counts.last
            else { continue }
            let old = counts.rows.dropLast().last { $0.until - $0.time >= minTime } ?? counts.rows[0]
            // A new queue gets its first consumers a moment after it is declared.
            let isStarting = old.value == 0 && counts.changedAt - record.firstSeen < minTime
            guard old.value != new, !isStarting, record.ownUse == nil || record.hadApplication else { continue }
            let text = "consumers \(old.value.grouped) → \(new.grouped)"
            let key = [id.vhost, id.name, new > old.value ? "up" : "down"]
            let earlier = routines[key]
            if earlier?.at == counts.changedAt, earlier?.isReported == true { continue }
            let hasCausedTrouble = new == 0 && facts.troubledObjects.contains(.queue(id))
            let isNews = earlier == nil || hasCausedTrouble
            routines[key] = (counts.changedAt, isNews)
            guard isNews else { continue }
            let change = ObservedChange(
                kind: .consumers, name: id.name, vhost: id.vhost, text: text, isRemoval: new == 0,
                seenAt: counts.changedAt, notBefore: old.until, objects: [.queue(id)])
            candidates.append(Candidate(change: change))
        }
    }
}

extension QueueInfo {
    /// Whether it is meant to outlive its clients.
    var isLasting: Bool {
        let expires = self.arguments["x-expires"] != nil
        guard self.exclusive != true, self.autoDelete != true, self.durable != false, !expires else { return false }
        return self.name.isChosenName
    }
}

extension ExchangeInfo {
    /// Whether a client has declared it, and it is meant to outlive that client.
    fileprivate var isLasting: Bool { autoDelete != true && name.isChosenName }
}

extension String {
    /// False for a name that the broker, Warren or a library has generated.
    var isChosenName: Bool {
        !isEmpty && !Self.generatedPrefixes.contains(where: hasPrefix) && !hasRandomPart
    }

    private static let generatedPrefixes = ["amq.", OwnObjects.prefix, "mqtt-subscription-"]
    private static let minRandomLength = 8

    /// Whether it contains a long hexadecimal number with both letters and digits, such as part of a UUID.
    private var hasRandomPart: Bool {
        var run = (letters: 0, digits: 0)
        for byte in utf8 {
            switch Unicode.Scalar(byte) {
            case "0"..."9": run.digits += 1
            case "a"..."f", "A"..."F": run.letters += 1
            default: run = (0, 0)
            }
            if run.letters > 0, run.digits > 0, run.letters + run.digits >= Self.minRandomLength { return true }
        }
        return false
    }
}

extension Facts {
    /// Whether this queue or exchange exists, and is not temporary.
    fileprivate func hasLasting(_ object: BrokerObject) -> Bool {
        if object.type == .queue { return observed.queues.declaration(of: object.id)?.isLasting == true }
        return observed.exchanges[object.id].map { $0.info.isLasting || object.name.hasPrefix("amq.") } == true
    }
}

extension QueueFacts {
    /// A TTL below this many milliseconds empties a queue as a matter of routine.
    private static let routineTTL = 3_600_000

    /// What goes in a restart is a loss, and no purge.
    fileprivate func hasRestarted(since time: Seconds) -> Bool {
        nodeUptime.map { facts.now - $0 > time } == true || facts.backlogWatch.suspectsRestart(of: id, since: time)
    }

    fileprivate var keepsUndeliveredMessages: Bool {
        record.type != .stream && [.work, .deadLetters].contains(role) && rules.messageTTL ?? .max > Self.routineTTL
    }
}

extension QueueRecord {
    /// The count of deliveries. A screened queue has only the newest, or none.
    fileprivate func deliveries(ago seconds: Seconds) -> Int? {
        guard let screening else { return history.value(ago: seconds)?.delivered }
        return screening.entry.delivered.map { Optional($0).asCount }
    }
}

extension BindingInfo {
    fileprivate var ends: Set<BrokerObject> {
        [.exchange(sourceID), destinationType == .queue ? .queue(destinationID) : .exchange(destinationID)]
    }
}

extension PolicyInfo {
    fileprivate var noun: String { isOperator ? "operator policy" : "policy" }

    fileprivate var settings: [String: JSONValue] {
        definition.merging([
            "pattern": .string(pattern), "apply-to": .string(appliesTo), "priority": .integer(priority),
        ]) { $1 }
    }
}
