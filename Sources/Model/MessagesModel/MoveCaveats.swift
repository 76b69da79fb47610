import WarrenBasics
package import WarrenManagementModel
import WarrenTopology

/// Warnings about messages that did reach their target, such as a changed routing key or a possible extra copy.
package struct MoveCaveats: Hashable, Sendable {
    /// These four count the messages whose exchange, routing key or later routes changed when they were published.
    private var withoutPermission = 0
    private var withoutRetryRoute = 0
    private var withNewKey = 0
    private var withNewDeadLetterRoute = 0
    /// The target queues that drop messages when they are full, and that other clients used during the move.
    package var sharedTargets: Set<ExactName> = []
    /// The queues that were bound during the move and may have received copies; nil if the bindings could not be read.
    /// See ``MovePlan/lateSubscribers(of:at:)``.
    package var lateSubscribers: Set<ExactName>? = []

    package init() {}

    /// Counts the ways in which publishing one message with this placement changes its exchange, key or routes.
    package mutating func count(_ placement: Placement, of order: MoveOrder) {
        if placement.lacksPermission { withoutPermission += 1 }
        if placement.losesRetryRoute { withoutRetryRoute += 1 }
        // Count the remaining changes only for a conversion, which promises to leave messages unchanged. For any other
        // order, the user was told about these changes beforehand.
        guard order.conversionLeg != nil else { return }
        if placement.change == .key { withNewKey += 1 }
        if placement.deadLetters != .none { withNewDeadLetterRoute += 1 }
    }

    package mutating func add(_ other: MoveCaveats) {
        withoutPermission += other.withoutPermission
        withoutRetryRoute += other.withoutRetryRoute
        withNewKey += other.withNewKey
        withNewDeadLetterRoute += other.withNewDeadLetterRoute
        sharedTargets.formUnion(other.sharedTargets)
        // If either set is unknown (nil), so is their union.
        lateSubscribers = both(lateSubscribers, other.lateSubscribers).map { $0.union($1) }
    }

    /// One clause for each caveat that applies, to be joined into the result of an order.
    var clauses: [String] {
        func list(_ names: Set<ExactName>) -> String { Figures.some(names.sorted().map(\.wrappedValue)) }
        let counts = [
            (
                withoutPermission,
                "went through the default exchange, because the user may not write to the original one"
            ),
            (withoutRetryRoute, "can no longer be retried by exchange and key"),
            (withNewKey, "got the queue's name as the routing key"),
            (withNewDeadLetterRoute, "will take another route if dead-lettered"),
        ]
        var clauses = counts.filter { count, _ in count > 0 }.map { count, change in "\(count.grouped) \(change)" }
        if !sharedTargets.isEmpty {
            clauses.append("Warren cannot tell whether other publishers made \(list(sharedTargets)) drop messages")
        }
        // Nil means that the bindings could not be read, so warn in that case too, but without names.
        if lateSubscribers != [] {
            let names = lateSubscribers.map { ": " + list($0) } ?? ""
            clauses.append("queues that were bound meanwhile may have got copies" + names)
        }
        return clauses
    }
}
