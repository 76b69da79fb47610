import WarrenAudit
import WarrenBasics
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTopology

/// A kind of harm that a plan names. Two plans of one order are compared by these, and by their ``Extent``.
enum Consequence: Hashable, Sendable {
    /// The messages that the order destroys in all.
    case loss
    /// A queue of a group exists, and is not left out.
    case change(QueueID)
    case purge(QueueID)
    /// A queue is deleted although it is not empty.
    case deletionOfMessages(QueueID)
    case cancellationOfConsumers(QueueID)

    case overflow(QueueID, isDeadLettered: Bool)
    case refusedDeadLetters(QueueID), deletedDeadLetters(QueueID)
    case deletedQueues, deletedExchanges, deletedBindings, deletedBacklogs
    case harm(Harm.ID)
    case warning(SideEffects.Warning)
    case finding(Rule)
    /// A warning of a plan, and the queue whose plan it is.
    case caution(Caution.Kind, about: QueueID? = nil)

    /// How far a consequence reaches.
    struct Extent: Hashable, Sendable {
        /// A count changes the question if it grows by more than this part of itself.
        private static let toleratedGrowth = 0.25

        /// Nil if the broker does not report the number.
        var messages: Int? = 0
        var objects: Set<String> = []

        /// Whether a person who has agreed to `confirmed` would see another question in this.
        func exceeds(_ confirmed: Extent) -> Bool {
            !objects.isSubset(of: confirmed.objects) || hasMoreMessages(than: confirmed)
        }

        func hasMoreMessages(than confirmed: Extent) -> Bool {
            guard let confirmedCount = confirmed.messages else { return false }
            guard let messages else { return true }
            let limit = BlastRadius.typedNameLimit
            let crossesLimit = confirmedCount <= limit && messages > limit
            return crossesLimit || Double(messages) > Double(confirmedCount) * (1 + Self.toleratedGrowth)
        }
    }
}

extension BlastRadius {
    /// Everything in the plan that a person must have seen before the order is carried out.
    var consequences: [Consequence: Consequence.Extent] {
        var all = ownConsequences.merging(effects.consequences) { $1 }
        all[.loss] = Consequence.Extent(messages: lostMessages.map { [$0, effects.lostMessages].saturatedSum })
        for caution in cautions { all[.caution(caution.kind)] = Consequence.Extent() }
        for harm in harms { all[.harm(harm.id)] = Consequence.Extent() }
        return all
    }

    /// A clause for the consequences of a kind that `earlier` does not have; nil if there are none.
    package func newConsequences(since earlier: BlastRadius) -> String? {
        let newKinds = Set(consequences.keys).subtracting(earlier.consequences.keys)
        guard !newKinds.isEmpty else { return nil }

        var filled: [String] = []
        var consumed: [String] = []
        for case .deletionOfMessages(let queue) in newKinds { filled.append(queue.name) }
        for case .cancellationOfConsumers(let queue) in newKinds { consumed.append(queue.name) }
        if !consumed.isEmpty { return "a consumer has subscribed to \(Figures.some(consumed.sorted()))" }
        if !filled.isEmpty { return "messages have arrived in \(Figures.some(filled.sorted()))" }
        var included: [String] = []
        for case .change(let queue) in newKinds { included.append(queue.name) }
        return included.isEmpty
            ? "the change has new side effects" : "the change now includes \(Figures.some(included.sorted()))"
    }

    /// A clause for the consequences that reach further than in `earlier`; nil if none does.
    func growth(since earlier: BlastRadius) -> String? {
        let before = earlier.consequences
        let extents = consequences.compactMap { kind, extent in before[kind].map { (now: extent, before: $0) } }
        if extents.contains(where: { $0.now.hasMoreMessages(than: $0.before) }) { return "more messages would be lost" }
        return extents.contains { $0.now.exceeds($0.before) } ? "the change affects more objects" : nil
    }
}

extension SideEffects {
    fileprivate var consequences: [Consequence: Consequence.Extent] {
        var all: [Consequence: Consequence.Extent] = [:]
        func add(_ kind: Consequence, objects: [String]) {
            if !objects.isEmpty { all[kind, default: .init()].objects.formUnion(objects) }
        }

        for (id, overflow) in overflows {
            all[.overflow(id, isDeadLettered: overflow.isDeadLettered)] = .init(messages: overflow.count)
        }
        for (id, count) in refusedDeadLetters { all[.refusedDeadLetters(id)] = .init(messages: count) }
        for (id, count) in deletedDeadLetters { all[.deletedDeadLetters(id)] = .init(messages: count) }
        add(.deletedQueues, objects: (exclusiveQueues + autoDeleteQueues).map(\.name))
        add(.deletedExchanges, objects: exchanges.map(\.name))
        add(.deletedBindings, objects: bindings.map { "\($0.title) \($0.routingKey)" })
        add(.deletedBacklogs, objects: backlogs.map(\.forwarder.title))
        for (warning, names) in warnings { add(.warning(warning), objects: Array(names)) }
        for finding in findings { add(.finding(finding.rule), objects: [finding.subject.title]) }
        for (queue, cautions) in cautionsByQueue {
            for caution in cautions { all[.caution(caution.kind, about: queue)] = .init() }
        }
        return all
    }
}
