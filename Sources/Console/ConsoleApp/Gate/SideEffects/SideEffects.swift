import WarrenManagementModel

/// Everything that a change does besides the change itself. A confirmation makes its words from this value.
///
/// ``SideEffectFinder`` decides them. `SideEffectPropertyTests` compares them with what real brokers do.
struct SideEffects: Hashable, Sendable {
    /// The changes that can have side effects.
    enum Cause: Sendable {
        case deleteQueues([QueueID])
        case deleteExchange(ObjectID)
        case unbind(BindingInfo)
        case close([ConnectionInfo])
        case publish(to: ObjectID, key: String)
        case setPolicy(PolicyInfo)
        case clearPolicy(ObjectID, isOperator: Bool)
    }

    /// Messages that a queue pushes out at its length limit.
    struct Overflow: Hashable, Sendable {
        var count = 0
        /// False if `count` is only the best estimate, for example because consumers may take messages meanwhile.
        var isExact = true
        /// Whether a queue gets them as dead letters.
        var isDeadLettered = false
    }

    /// A harm that shows later, or that cannot be counted. The order of the cases is the order of their sentences.
    enum Warning: Hashable, Comparable, Sendable {
        case unknownOwner, unknownConsumers, unknownCount, unknownPattern, unknownRoute
        case starved(exchange: String)
        case partition(superStream: String)
        case deadLettersLost, alternateLost
        case messagesExpire(milliseconds: Int)
        case queueExpires(milliseconds: Int)
        case retention
        case policyReplaced(String)
    }

    /// The queues that are deleted with their connection, and those deleted with their last consumer.
    var exclusiveQueues: [QueueInfo] = []
    var autoDeleteQueues: [QueueInfo] = []
    /// The exchanges that are deleted with their last binding.
    var exchanges: [ExchangeInfo] = []
    var bindings: [BindingInfo] = []
    var overflows: [QueueID: Overflow] = [:]
    /// How many dead letters each queue gets, and how many it refuses because it is full.
    var deadLetters: [QueueID: Int] = [:]
    var refusedDeadLetters: [QueueID: Int] = [:]
    /// The names of the objects that each warning is about.
    var warnings: [Warning: Set<String>] = [:]

    var isEmpty: Bool { self == SideEffects() }

    /// The messages that are known to be destroyed.
    var lostMessages: Int {
        let deleted = (exclusiveQueues + autoDeleteQueues).compactMap(\.messages)
        let dropped = overflows.values.filter { !$0.isDeadLettered }.map(\.count)
        return (deleted + dropped + refusedDeadLetters.values).saturatedSum
    }

    /// Reads as much of the topology as the change can reach, and finds the side effects in it.
    static func read(_ cause: Cause, at endpoint: any Inspecting) async throws(EndpointError) -> SideEffects {
        var excerpt = TopologyExcerpt()
        let broker = try await endpoint.capabilities()
        while true {
            let missing: TopologyExcerpt.Part
            do throws(TopologyExcerpt.Part) {
                return try SideEffectFinder.effects(of: cause, in: excerpt, on: broker)
            } catch {
                missing = error
            }
            try await excerpt.read(missing, at: endpoint)
        }
    }
}

extension [Int] {
    /// The sum of counts that a broker reports, which may be any numbers.
    var saturatedSum: Int {
        reduce(0) { sum, count in
            let (next, isTooLarge) = sum.addingReportingOverflow(Swift.max(0, count))
            return isTooLarge ? .max : next
        }
    }
}
