import Synchronization
package import WarrenManagementModel

/// The plan that a person has confirmed. The executor compares the broker with it just before it acts. The steps of
/// a group share one approval.
final class Approval: Sendable {
    private let order: ChangeOrder
    private let radius: BlastRadius
    /// The plan of the latest check that found no surprise, and the time from which it must be repeated.
    private let latest = Mutex<(radius: BlastRadius, expiry: ContinuousClock.Instant)?>(nil)

    init(of order: ChangeOrder, after radius: BlastRadius) {
        self.order = order
        self.radius = radius
    }

    /// How to undo the change of one object, according to the latest check.
    func undo(for target: ObjectID) -> Undo? { latest.withLock { $0?.radius.undos[target] } }

    /// Plans the steps from `position` on again. Returns nil if they may be carried out.
    ///
    /// A check stays valid for as long as it took, so that the checks of a large group take at most half of its time.
    /// - Throws: If a single order cannot be planned. For a group that is a surprise, because it ends the whole group.
    func check(from position: Int, at source: PlanSource) async throws(EndpointError) -> Surprise? {
        if position > 0, !order.checksEveryStep { return nil }
        if position > 0, let expiry = latest.withLock({ $0?.expiry }), .now < expiry { return nil }

        var rest = order.droppingFirst(position)
        let start = ContinuousClock.now
        let current: BlastRadius
        // The check reuses nothing of the plan, and reads each list once.
        switch await SharedReads.use(SharedReads(), for: { await rest.readConsequences(source) }) {
        case .success(let radius): current = radius
        case .failure(let error) where order.isGroup: return Surprise(order: rest, radius: nil, reason: error.message)
        case .failure(let error): throw error
        }

        if let reason = current.newConsequences(since: radius) {
            return Surprise(order: rest, radius: current, reason: reason)
        }
        // A busy queue must stay easy to purge.
        if order.mayAskAboutGrowth, let reason = current.growth(since: radius) {
            rest.mayAskAboutGrowth = false
            return Surprise(order: rest, radius: current, reason: reason)
        }
        let end = ContinuousClock.now
        latest.withLock { $0 = (current, end + (end - start)) }
        return nil
    }
}

/// Why an order was not carried out although it was confirmed: the broker no longer fits its plan.
package struct Surprise: Sendable {
    /// The order to ask about again. Of a group, it has the steps that are left.
    package let order: ChangeOrder
    /// Its current plan; nil if that could not be read.
    package let radius: BlastRadius?
    /// A clause such as "messages have arrived in orders".
    package let reason: String

    /// The sentence that introduces the second question.
    package var notice: String { "Asking again, because \(reason)." }
    /// The result of the order, for a caller that does not ask again.
    package var error: EndpointError { .notBegun("the change", reason: reason) }
}
