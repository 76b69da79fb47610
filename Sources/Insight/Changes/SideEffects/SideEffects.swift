package import WarrenManagementModel

/// Everything that a change does besides the change itself. A confirmation makes its words from this value.
///
/// ``SideEffectFinder`` decides them. `SideEffectPropertyTests` compares them with what real brokers do.
package struct SideEffects: Hashable, Sendable {
    /// The changes that can have side effects.
    package enum Cause: Sendable {
        case deleteQueues([QueueID])
        case deleteExchange(ObjectID)
        case unbind(BindingInfo)
        case close([ConnectionInfo])
        case publish(to: ObjectID, key: String)
        case setPolicy(PolicyInfo)
        case clearPolicy(ObjectID, isOperator: Bool)
    }

    /// Messages that a queue pushes out at its length limit.
    package struct Overflow: Hashable, Sendable {
        package var count = 0
        /// False if `count` is only the best estimate, for example because consumers may take messages meanwhile.
        package var isExact = true
        /// Whether a queue gets them as dead letters.
        package var isDeadLettered = false
    }

    /// A harm that shows later, or that cannot be counted. The order of the cases is the order of their sentences.
    package enum Warning: Hashable, Comparable, Sendable {
        case unknownOwner, unknownConsumers, unknownCount, unknownPattern, unknownRoute
        case starved(exchange: String)
        case partition(superStream: String)
        case deadLettersLost, alternateLost
        case messagesExpire(milliseconds: Int)
        case queueExpires(milliseconds: Int)
        case retention
        case mirrorsEnd
        case appliesToQuorumQueues
        case policyReplaced(String)
    }

    /// The queues that are deleted with their connection, and those deleted with their last consumer.
    package var exclusiveQueues: [QueueInfo] = []
    package var autoDeleteQueues: [QueueInfo] = []
    /// The exchanges that are deleted with their last binding.
    package var exchanges: [ExchangeInfo] = []
    package var bindings: [BindingInfo] = []
    package var overflows: [QueueID: Overflow] = [:]
    /// How many dead letters each queue gets, and how many it refuses because it is full.
    package var deadLetters: [QueueID: Int] = [:]
    package var refusedDeadLetters: [QueueID: Int] = [:]
    /// The names of the objects that each warning is about.
    package var warnings: [Warning: Set<String>] = [:]

    package var isEmpty: Bool { self == SideEffects() }

    /// The messages that are known to be destroyed.
    package var lostMessages: Int {
        let deleted = (exclusiveQueues + autoDeleteQueues).compactMap(\.messages)
        let dropped = overflows.values.filter { !$0.isDeadLettered }.map(\.count)
        return (deleted + dropped + refusedDeadLetters.values).saturatedSum
    }

    package static let empty = SideEffects()

    /// Reads as much of the topology as the change can reach, and finds the side effects in it.
    package static func read(_ cause: Cause, at endpoint: any Inspecting) async throws(EndpointError) -> SideEffects {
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
    package var saturatedSum: Int {
        reduce(0) { sum, count in
            let (next, isTooLarge) = sum.addingReportingOverflow(Swift.max(0, count))
            return isTooLarge ? .max : next
        }
    }
}
