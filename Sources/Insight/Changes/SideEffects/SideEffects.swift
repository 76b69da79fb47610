import WarrenAudit
package import WarrenManagementModel
package import WarrenMessagesModel
import WarrenTopology

/// Everything that a change does besides the change itself. Dialogs, forms and commands all show this value.
///
/// ``SideEffectFinder`` computes the side effects. `SideEffectPropertyTests` and `test_predictions.py` compare them with
/// what real brokers do.
package struct SideEffects: Hashable, Sendable {
    /// Messages that a queue pushes out at its length limit.
    package struct Overflow: Hashable, Sendable {
        package var count = 0
        /// False if `count` is only the best estimate, for example because consumers may take messages meanwhile.
        package var isExact = true
        /// Whether the messages are dead-lettered to another queue, rather than dropped.
        package var isDeadLettered = false
    }

    /// A harmful effect that occurs later, or that cannot be counted. Warnings are shown in the order of these cases.
    package enum Warning: Hashable, Comparable, Sendable {
        case connectionsClosed(user: String)
        case automaticAcks, returnAtDeliveryLimit
        case shovelDrops(target: String)
        case shovelStalls(target: String)
        case shovelRedeclares(queue: String)
        case shovelMayLoseTarget(String)
        case shovelFeedsConversion(queue: String)
        case shovelDrains(source: String)
        case linkWithoutQueue
        case inFlightLost(ackMode: String)
        case permissionWithdrawn(user: String)
        case unroutableTaken
        case deadLettersLimited(policy: String, settings: String)
        case defaultQueueType
        case unknownOwner, unknownConsumers, unknownCount, unknownPattern, unknownRoute
        case starved(exchange: String)
        case rehashedOnRing, rehashedByModulus
        case historyReplayed(exchange: String, length: Int)
        case unknownExchangeType(String)
        case shardsUnbound, shardsStranded
        case partition(superStream: String)
        case deadLettersLost, alternateLost
        case newLoss(LossCondition)
        case backlogKeepsExpiry
        case retentionAppliedAgain
        case atLeastOnceEnds
        case mirrorsEnd
        case appliesToQuorumQueues
        case policyReplaced(String, noun: String)
    }

    /// The queues that are deleted because the connection that owns them is closed.
    package var exclusiveQueues: [QueueInfo] = []
    /// The queues that are deleted because they lose their last consumer.
    package var autoDeleteQueues: [QueueInfo] = []
    /// The exchanges that are deleted with their last binding.
    package var exchanges: [ExchangeInfo] = []
    package var bindings: [BindingInfo] = []
    package var overflows: [QueueID: Overflow] = [:]
    /// How many dead letters each queue gets, and how many it refuses because it is full.
    package var deadLetters: [QueueID: Int] = [:]
    package var refusedDeadLetters: [QueueID: Int] = [:]
    /// How many waiting dead letters each queue deletes, because its at-least-once dead-lettering ends.
    package var deletedDeadLetters: [QueueID: Int] = [:]
    /// The names of the objects that each warning is about.
    package var warnings: [Warning: Set<String>] = [:]

    /// For a warning that may concern only later messages: the queues whose present ones it harms too.
    var exposedQueues: [Warning: Set<String>] = [:]
    /// The backlogs that are deleted because their shovels or links stop.
    var backlogs: [Backlog] = []
    /// The shovels and links that keep their messages when they stop, and may send those in flight again.
    var mayResend: Set<String> = []
    /// Sentences from the plans of moves and conversions: their warnings, and the details of what they will do.
    package var planWarnings: [String] = []
    package var planDetails: [String] = []
    /// How many messages go where, according to those plans.
    package var planDestinations: [String] = []
    package var planHarms: [Harm] = []
    /// The same warnings as each queue's own plan has them, however many queues are planned together.
    var cautionsByQueue: [QueueID: [Caution]] = [:]
    /// Whether a requeue can drop the messages of a move, so that those on their way are at risk.
    package var risksUnsavedMessages = false
    /// How far an earlier run has got, if the change converts a single queue.
    package var conversionStage: ConversionPlan.Stage?
    /// Whether that conversion is a ``Rebuild``.
    package var isRebuild = false
    /// The number of queues that are under a policy which the changes set; nil if that was not worked out.
    var queuesUnderSetPolicies: Int?
    /// The warnings and critical findings that the audit would add.
    var findings: [Finding] = []
    /// The audit warnings that the user should expect, because they follow from the settings chosen for a new queue.
    var expectedFindings: [Finding] = []
    /// Descriptions of the data that could not be read for the prediction, each including the reason.
    var notChecked: Set<String> = []

    /// The messages that wait in the queue that a shovel or a federation link has declared for itself.
    struct Backlog: Hashable, Sendable {
        let forwarder: Forwarder
        /// The number of messages; nil if their queue cannot be read, for example because it is on another broker.
        let count: Int?
    }

    mutating func warn(_ warning: Warning, of name: String) { warnings[warning, default: []].insert(name) }

    /// Whether the side effects are harmless enough that the user need not confirm them.
    package var isHarmless: Bool {
        // Build a value that has only the fields that need no confirmation. It equals `self` exactly if all other
        // fields are empty.
        let harmless = SideEffects(
            mayResend: mayResend, planDetails: planDetails, planDestinations: planDestinations,
            conversionStage: conversionStage, isRebuild: isRebuild,
            queuesUnderSetPolicies: queuesUnderSetPolicies,
            expectedFindings: expectedFindings, notChecked: notChecked)
        return self == harmless
    }

    /// Whether the side effects may destroy messages, now or later.
    var mayDestroyMessages: Bool {
        if lostMessages > 0 || !backlogs.isEmpty || findings.contains(where: { $0.rule == .dropHead }) { return true }
        return warnings.keys.contains { warning in
            switch warning {
            case .unknownCount, .unknownPattern, .unknownRoute, .newLoss, .atLeastOnceEnds: true
            default: false
            }
        }
    }

    /// The number of messages that are known to be destroyed.
    package var lostMessages: Int {
        let deletedCounts = (exclusiveQueues + autoDeleteQueues).compactMap(\.messages)
        let droppedCounts = overflows.values.filter { !$0.isDeadLettered }.map(\.count)
        let deadLetterCounts = Array(refusedDeadLetters.values) + deletedDeadLetters.values
        return (deletedCounts + droppedCounts + backlogs.compactMap(\.count) + deadLetterCounts).saturatedSum
    }

    package static let empty = SideEffects()

    /// Predicts what some changes do together. It reads as much of the topology as they can reach, and changes nothing.
    ///
    /// - Throws: If the broker does not answer, or if a move or a conversion is not possible. A list that the user may
    ///   not read is usually no error, and is reported in the result as not checked.
    package static func read(_ changes: [BrokerOperation], at endpoint: any Inspecting) async throws(EndpointError)
        -> SideEffects
    {
        var reader = SideEffectReader(PlanSource(endpoint))
        return try await reader.effects(of: changes)
    }

    /// Whether the changes have no side effects on any broker, so that nothing needs to be read.
    package static func areRuledOut(for changes: [BrokerOperation]) -> Bool {
        // Run the finder on an empty topology. It throws if the result depends on anything on the broker.
        guard let finder = try? SideEffectFinder(changes, in: TopologyExcerpt()) else { return false }
        // The effects of changed routing and of moves are not in `effects`, because they are worked out later.
        let mayChangeRouting = !finder.edits.vhosts.isEmpty
        return finder.effects == .empty && !mayChangeRouting && finder.moves.isEmpty
    }
}

extension [Int] {
    /// The sum of counts that a broker reports. Negative ones count as 0, and an overflow gives `Int.max`.
    package var saturatedSum: Int {
        reduce(0) { sum, count in
            let (next, isTooLarge) = sum.addingReportingOverflow(Swift.max(0, count))
            return isTooLarge ? .max : next
        }
    }
}
