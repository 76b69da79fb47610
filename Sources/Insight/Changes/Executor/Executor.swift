package import Foundation
import WarrenBasics
package import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenTopology

/// Plans changes and carries them out. Every key and command that changes a queue, a message or a definition calls it.
///
/// ```swift
/// let order = ChangeOrder.purgeQueue(id)
/// let radius = try await executor.plan(order)  // A dry run ends here.
/// let outcome = await executor.carryOut(order.confirmed(after: radius))
/// if let surprise = outcome.surprise { … }  // Nothing was sent. Ask again about `surprise.order`.
/// ```
package struct Executor: Sendable {
    /// Says why an order must wait for the majority of the cluster; nil if it need not.
    package typealias MajorityCheck = @Sendable (ChangeOrder) async throws(EndpointError) -> String?

    package struct Outcome: Sendable {
        package let result: Result<OrderResult, EndpointError>
        /// Why the result is missing from the action log. The change itself is not affected.
        package var logFailure: EndpointError?
        /// Set if nothing was sent because the broker no longer fits the confirmed plan.
        package var surprise: Surprise?
        /// How to undo the order, as read in the last check; nil if there was no check, or is no way.
        package var undo: Undo?
    }

    package let clients: any BrokerClients
    private let log: ActionLog
    private let lockRefusal: String?
    private let majorityRefusal: MajorityCheck

    /// - Parameters:
    ///   - lockRefusal: Why the broker must not be changed now; nil if it may be.
    ///   - majorityRefusal: For a caller that watches the cluster anyway. By default the broker is asked.
    package init(
        _ clients: any BrokerClients, log: ActionLog, lockRefusal: String?, majorityRefusal: MajorityCheck? = nil
    ) {
        self.clients = clients
        self.log = log
        self.lockRefusal = lockRefusal
        let askBroker: MajorityCheck = { order throws(EndpointError) in
            try await Majority.refusal(of: order, at: clients.endpoint)
        }
        self.majorityRefusal = majorityRefusal ?? askBroker
    }

    /// Reads what an order would do. It changes nothing, so it also works on a locked broker.
    ///
    /// - Parameter reads: What the caller has just read, and will not be asked again.
    /// - Throws: The error that the order would meet, as far as that can be known beforehand.
    package func plan(_ order: ChangeOrder, sharing reads: SharedReads = SharedReads()) async throws(EndpointError)
        -> BlastRadius
    {
        try await SharedReads.use(reads) { () throws(EndpointError) in
            var (_, radius, arePermissionsKnown) = try await concurrently { () throws(EndpointError) in
                try await checkReadiness(for: order)
            } and: { () throws(EndpointError) in
                try await readConsequences(of: order)
            } and: { () throws(EndpointError) in
                try await checkPermissions(for: order)
            }
            radius.arePermissionsUnknown = !arePermissionsKnown
            return radius
        }
    }

    private func readConsequences(of order: ChangeOrder) async throws(EndpointError) -> BlastRadius {
        // An order describes its queues only after its side effects are known, so they are read ahead.
        let endpoint = clients.endpoint
        async let queues = order.operations.compactMap(\.declaredOrDeletedQueue).prefix(BrokerReader.maxSingleReads)
            .mapAtOnce { id throws(EndpointError) in try await endpoint.reader.existingQueue(id, with: .statistics) }
        let radius = try await order.readConsequences(PlanSource(endpoint)).get()
        _ = await queues
        if order.usesAMQP, order.kind != .other { try await (clients.mover as? any QueuePurging)?.requireAddress() }
        return radius
    }

    /// The part of ``plan(_:sharing:)`` that reads nothing of the order's target, for a caller that plans a move itself.
    package func checkReadiness(for order: ChangeOrder) async throws(EndpointError) {
        try log.checkWritable()
        try await checkMajority(for: order)
    }

    /// - Throws: `diskFailed` if the copies of several plans do not fit on the disk together.
    package func checkRoom(for plans: [BlastRadius]) throws(EndpointError) {
        let copies = plans.compactMap(\.copy)
        try copies.first?.file.checkRoom(forBytes: copies.map(\.bytes).saturatedSum)
    }

    /// Logs an order, carries it out and logs its result. Nothing is sent if the broker is locked, if it lacks a
    /// majority that the order needs, if it no longer fits the confirmed plan, if that plan has a harm that was not accepted, or if the first line cannot be logged. No
    /// order is sent twice.
    ///
    /// - Parameter reads: Those of a plan that was read just now, with no question and no other change since.
    package func carryOut(_ order: ChangeOrder, sharing reads: SharedReads? = nil) async -> Outcome {
        var record: ActionRecord
        do throws(EndpointError) {
            if let lockRefusal, !order.onlyReads { throw .notPermitted(reason: lockRefusal) }
            try await SharedReads.use(reads) { () throws(EndpointError) in try await checkMajority(for: order) }
            if let surprise = try await check(order) {
                return Outcome(result: .failure(surprise.error), surprise: surprise)
            }
            if let harm = order.permit.obstacle {
                throw .notBegun("the change", reason: "this was not accepted: \(harm.headline)")
            }
            record = ActionRecord(order, endpoint: clients.endpoint.address, time: Date())
            try log.append(record)
        } catch {
            // A check that timed out must not look like a change whose result is unknown.
            return Outcome(
                result: .failure(error.leavesResultUnknown ? .notBegun("the change", reason: error.message) : error))
        }

        let result = await SharedReads.use(order.actsAtOnce ? reads : nil) { await order.run(clients) }
        var outcome = Outcome(result: result, undo: order.approval?.plan.undo(for: order.target))
        record.end(with: outcome.result, at: Date())
        do { try log.append(record) } catch { outcome.logFailure = error }
        return outcome
    }

    /// Compares the broker with the plan that was confirmed. ``carryOut(_:sharing:)`` does that itself, so this is for a caller
    /// that must read messages before it can name its order.
    package func check(_ order: ChangeOrder) async throws(EndpointError) -> Surprise? {
        guard let (plan, position) = order.approval else { return nil }
        return try await plan.check(from: position, at: PlanSource(checking: clients))
    }

    private func checkMajority(for order: ChangeOrder) async throws(EndpointError) {
        if let reason = try await majorityRefusal(order) { throw .notBegun("the change", reason: reason) }
    }

    /// Throws if the user's permissions forbid the order. Returns false if they cannot be read: only an administrator
    /// may read them, and the broker has no record of a user who comes from LDAP or a token.
    private func checkPermissions(for order: ChangeOrder) async throws(EndpointError) -> Bool {
        guard !order.permissions.isEmpty else { return true }
        let broker = try await clients.endpoint.capabilities()
        guard let user = broker.user else { return true }
        guard let permission = try await permission(of: user, in: order.target.vhost) else { return false }
        let vhost = order.target.vhost
        for (name, operation) in order.permissions {
            let isExchange = operation == .publish
            let rights = ObjectRights.all(
                of: permission, queues: isExchange ? [] : [QueueInfo(vhost: vhost, name: name)],
                exchanges: isExchange ? [ExchangeInfo(vhost: vhost, name: name)] : [], on: broker)
            guard rights.first?.answers[operation] == .no else { continue }
            let kind =
                switch operation {
                case .declare: "configure"
                case .publish, .bindTo: "write"
                case .consume, .purge, .bindFrom: "read"
                }
            throw .notPermitted(
                reason:
                    "\(user.name) has no \(kind) permission for \(name.isEmpty ? "the default exchange" : name) in vhost \(vhost)"
            )
        }
        return true
    }

    private func permission(of user: EndpointUser, in vhost: String) async throws(EndpointError) -> PermissionInfo? {
        guard user.has(.administrator) else { return nil }
        do throws(EndpointError) {
            return try await clients.endpoint.configuring.settings([.permission], vhost: nil, name: user.name)
                .permissions.first { $0.vhost.exact == vhost.exact }
        } catch let error where error.isRefusal {
            return nil
        }
    }
}

extension BrokerOperation {
    fileprivate var declaredOrDeletedQueue: QueueID? {
        switch self {
        case .declareQueue(let id, _), .deleteQueue(let id): id
        default: nil
        }
    }
}

extension ActionRecord {
    /// The record of an order about to be sent.
    package init(_ order: ChangeOrder, endpoint: String, time: Date) {
        var settings = order.logged
        let accepted = order.permit.risks.sorted().map { JSONValue.string($0.rawValue) }
        if !accepted.isEmpty { settings["accepted"] = .array(accepted) }
        self.init(
            action: order.words.verb, kind: order.words.noun, target: order.target, settings: settings,
            endpoint: endpoint, time: time)
    }
}
