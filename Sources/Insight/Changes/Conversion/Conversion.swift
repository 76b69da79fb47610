import WarrenBasics
package import WarrenManagementModel
package import WarrenMessagesModel
import WarrenTopology

/// Replaces a queue with a new one of the same name: a classic queue with a quorum queue or, in a ``Rebuild``, a queue
/// with one that has other arguments.
///
/// The messages and bindings are moved to a temporary queue. The empty original queue is then deleted, and the messages
/// and bindings are moved to the new queue ("the way back"). A rollback moves them back to a queue with the original
/// settings instead.
///
/// The messages reach the temporary queue through a temporary fanout exchange, with their original exchange saved in a
/// header. On the way back they are routed as in any move to a queue (``MoveRouter``), so no message ends up with the
/// temporary exchange as its exchange.
///
/// All state is on the broker, and every step may be repeated, so a new run can continue a run that was killed. It
/// works out what is left to do as follows:
///
/// | Temporary queue | The queue | The exchange is bound to it | What is left to do |
/// | --- | --- | --- | --- |
/// | missing | original | no | everything |
/// | exists | original | no | empty and delete the queue, then as below |
/// | exists | missing | no | declare the new queue, then as below |
/// | exists | new | either | the way back |
/// | exists | original | yes | the way back, as a rollback |
package struct Conversion {
    package typealias Endpoint = any Inspecting & Administering
    /// A progress callback. It receives the move that is running now, and that move's counts so far.
    package typealias Report = @Sendable (MoveOrder, MoveTally) -> Void

    /// What a run is meant to do.
    package enum Aim: Sendable {
        /// Makes the queue a quorum queue, or finishes what was interrupted.
        case quorumQueue
        case rebuild(Rebuild)
        /// Finishes what was interrupted, and begins nothing.
        case finish

        var rebuild: Rebuild? { if case .rebuild(let rebuild) = self { rebuild } else { nil } }
    }

    static let nothingToFinish = "another process has finished it"

    /// How long Warren waits for clients to stop, or for a queue to be reported as empty. RabbitMQ reports a publisher
    /// for up to 10 s after its last message.
    private static let maxWait: Duration = .seconds(15)
    /// How long a message may be on its way from an exchange to a queue that was just unbound.
    private static let settlingTime: Duration = .seconds(1)
    /// How many times a queue is emptied before Warren gives up deleting it.
    private static let maxAttempts = 3
    /// How often a queue is checked while Warren waits for its consumers or messages to go.
    private static let pollInterval: Duration = .milliseconds(250)

    private let plan: ConversionPlan
    /// The order that started the conversion. Each move of messages uses a modified copy of it.
    private let template: MoveOrder
    private let endpoint: Endpoint
    private let mover: any QueueLocking
    private let lock: any QueueLock
    private let report: Report
    private var result: ConversionResult
    /// Nil unless an ``Interception`` of the original queue is running.
    private var rescue: Rescue?

    private var queue: QueueID { plan.names.queue }
    private var temporary: QueueID { plan.names.temporary }

    /// Creates the ``MoveOrder`` that moves a queue's messages to its temporary queue. The order's options apply to the
    /// whole conversion.
    package static func order(for id: QueueID, safetyCopies: String?) -> MoveOrder {
        let names = ConversionNames(id)
        var order = MoveOrder(from: names.queue, to: .exchange(names.temporary.name))
        order.safetyCopies = safetyCopies
        return order
    }

    /// Converts the source queue of an order made by ``order(for:safetyCopies:)``, or resumes its conversion.
    /// Cancelling the task leaves the conversion unfinished.
    /// - Throws: Only if nothing was changed. A later failure is reported in the result instead.
    package static func run(
        _ order: MoveOrder, aim: Aim = .quorumQueue, at endpoint: Endpoint, by mover: any QueueLocking,
        report: @escaping Report
    ) async throws(EndpointError) -> ConversionResult {
        let names = ConversionNames(order.from)
        let lock = try await mover.lock(names.lock, at: endpoint)
        let outcome: Result<ConversionResult, EndpointError>
        do throws(EndpointError) {
            let rebuilds = aim.rebuild.map { [names.queue: $0] } ?? [:]
            let planResults = try await ConversionPlan.read([names.queue], rebuilds: rebuilds, at: endpoint)
            let plan = try planResults[0].get()
            if case .finish = aim, plan.stage != .interrupted { throw .conversion(nothingToFinish) }
            var conversion = Conversion(
                plan: plan, template: order, endpoint: endpoint, mover: mover, lock: lock, report: report,
                result: ConversionResult(names: names, isRebuild: plan.record.rebuild != nil))
            outcome = .success(try await conversion.run())
        } catch {
            outcome = .failure(error)
        }
        await lock.release()
        return try outcome.get()
    }

    /// Carries out the steps that are left. It throws only while a new conversion is checked and its temporary queue is
    /// declared; any later error becomes the outcome `unfinished`.
    private mutating func run() async throws(EndpointError) -> ConversionResult {
        var initialBacklog: Int?
        switch plan.stage {
        case .done:
            result.outcome = .unchanged
            return result
        case .interrupted: result.wasResumed = true
        case .notBegun:
            initialBacklog = try await begin()
        }
        do throws(EndpointError) {
            try await declareTemporaryExchange()
            let rollbackReason = try await replaceQueue()
            // This waits until the new queue is declared, to keep the time without a queue short.
            await rescueInterceptedMessages()
            if let rollbackReason {
                result.outcome = .rolledBack(rollbackReason)
                try await restoreOriginalQueue()
            }
            // The way back is the same whether the queue now has its new settings or its old ones again.
            try await waitForConsumersToLeave(temporary)
            try await transfer(from: temporary, to: queue)
        } catch {
            await rescueInterceptedMessages()
            result.outcome = .unfinished(error == .cancelled ? "it was stopped" : error.reason)
            return result
        }
        if let initialBacklog { await countLateMessages(since: initialBacklog) }
        return result
    }

    /// Checks that the conversion is safe, and declares the temporary queue. Returns the number of ready messages.
    private func begin() async throws(EndpointError) -> Int {
        let ready = try await waitUntilUnused()
        try await plan.requireRoom(for: ready, at: endpoint)
        try await requireWayBack(hasMessages: ready > 0)
        try await requirePermissions()
        var settings = plan.temporary
        // Record the user's choice on the broker, so that a run that resumes this one knows it.
        if template.accepted.contains(.lostRoutes) { settings.arguments[ConversionPlan.readdressingArgument] = true }
        try await endpoint.declareQueue(vhost: temporary.vhost, name: temporary.name, settings: settings)
        return ready
    }

    /// Counts the messages that were published during the conversion. This is only for the report, so an error is
    /// ignored.
    private mutating func countLateMessages(since initialBacklog: Int) async {
        guard let ready = try? await lock.count(queue.name).ready else { return }
        // `ready` misses what consumers have taken already, and `moved` misses what went straight to the new queue.
        let finalBacklog = max(result.moved, ready)
        let backlogGrowth = finalBacklog - initialBacklog
        // `transfer` has counted some of the same messages, so keep the higher count instead of adding them.
        result.late = max(result.late, backlogGrowth)
    }

    // MARK: Before the first change

    /// Throws unless the messages can be published into the new queue. That always requires write permission for the
    /// default exchange. Unless the user allows readdressing, each message must also return through its original
    /// exchange, so those exchanges must be writable and must not deliver it to other queues.
    private func requireWayBack(hasMessages: Bool) async throws(EndpointError) {
        let mustKeepExchanges = hasMessages && !template.accepted.contains(.lostRoutes)
        let advice =
            "so retries through a message's exchange would be lost; empty the queue first, or use \(plan.readdressingOption)"
        if mustKeepExchanges, !plan.sharedExchanges.isEmpty {
            throw .conversion("\(Figures.some(plan.sharedExchanges)) may reach other queues too, \(advice)")
        }
        var requiredPermissions: Set<WritePermission> = [.defaultExchange]
        if mustKeepExchanges { requiredPermissions.formUnion(plan.permissions) }
        let missing = try await mover.missingPermissions(among: requiredPermissions, in: queue.vhost, at: endpoint)
        if missing.contains(.defaultExchange) { throw .conversion(WritePermission.defaultExchange.refusal) }
        // Report one of the missing permissions. Taking the alphabetically first makes the choice repeatable.
        if let refusal = missing.map(\.refusal).min() { throw .conversion("\(refusal), \(advice)") }
    }

    /// Checks that the user may create the bindings that the conversion needs. It does so by trying them, because only
    /// administrators may read permissions. Recreating an existing binding changes nothing, and the temporary exchange
    /// is deleted again whether or not it could be bound.
    private func requirePermissions() async throws(EndpointError) {
        for binding in try await bindings(of: queue) { try await endpoint.bind(binding) }
        try await declareTemporaryExchange()
        do throws(EndpointError) {
            try await bindTemporaryExchange(to: queue)
        } catch {
            try await deleteTemporaryExchange()
            throw error
        }
        try await deleteTemporaryExchange()
    }

    // MARK: Clients

    /// Waits until the queue has no consumers, no unacknowledged messages and no incoming messages, and reports
    /// meanwhile what it is waiting for. Returns the number of ready messages.
    /// - Throws: If the queue is still in use after ``maxWait``.
    private func waitUntilUnused() async throws(EndpointError) -> Int {
        let deadline = ContinuousClock.now + Self.maxWait
        var previousReady = try await lock.count(queue.name).ready
        while true {
            try await sleep(Self.settlingTime)
            let (ready, consumers) = try await lock.count(queue.name)
            let clients = try await QueueClients.read(queue, isGrowing: ready > previousReady, at: endpoint)
            let unacked = try await endpoint.reader.queue(queue, with: .counts).messagesUnacknowledged ?? 0
            let receivesMessages = clients.publishers != nil
            if consumers == 0, unacked == 0, !receivesMessages { return ready }
            let reasonFromCounts =
                consumers > 0
                ? "it has \(consumers.counting("consumer"))"
                : "a client holds \(unacked.counting("unacknowledged message"))"
            let reason = clients.summary ?? reasonFromCounts
            guard .now < deadline else { throw .conversion("stop its clients first: \(reason)") }
            var tally = MoveTally()
            tally.waitsFor = "its clients must stop: \(reason)"
            report(template, tally)
            previousReady = ready
        }
    }

    /// Waits until a queue has no consumers. The consumer of a killed run may linger for a moment, holding the messages
    /// at the head of the queue.
    private func waitForConsumersToLeave(_ id: QueueID) async throws(EndpointError) {
        let deadline = ContinuousClock.now + Self.maxWait
        while try await lock.count(id.name).consumers > 0 {
            guard .now < deadline else {
                let clients = try await QueueClients.read(id, at: endpoint).summary
                throw .conversion("\(id.name) is in use" + (clients.map { ": \($0)" } ?? ""))
            }
            try await sleep(Self.pollInterval)
        }
    }

    // MARK: The queue

    private func findQueue(_ id: QueueID) async throws(EndpointError) -> QueueInfo? {
        try await endpoint.reader.existingQueue(id, with: .settings)
    }

    /// Puts the new queue in the place of the original one, unless an earlier run or a client has already done so.
    /// - Returns: Nil if the new queue exists now, or else the reason why the conversion must be rolled back.
    private mutating func replaceQueue() async throws(EndpointError) -> String? {
        guard let existingQueue = try await findQueue(queue) else {
            return try await emptyAndRedeclareQueue(isAlreadyDeleted: true)
        }
        let isOnWayBack = try await hasBegunWayBack()
        if plan.record.isTarget(existingQueue) {
            // An earlier run added the policy before it began to move the messages back. So if the policy is missing
            // now, the user has cleared it on purpose, perhaps because the queue was full. Do not add it again.
            if isOnWayBack { return nil }
            // A client may have declared this queue and filled it. Check that its messages fit, because the policy's
            // length limit would drop the excess.
            try await plan.requireRoom(for: try await lock.count(queue.name).ready, at: endpoint)
            try await changePolicy()
            return nil
        }
        // Replace the queue only if it is still the one that the conversion was planned for.
        if isOnWayBack { return "an earlier run had begun to roll back" }
        let isDurable = existingQueue.durable != false
        let wasRedeclared = existingQueue.arguments != plan.record.arguments || isDurable != plan.record.durable
        if wasRedeclared { return redeclaredReason }
        return try await emptyAndRedeclareQueue(isAlreadyDeleted: false)
    }

    /// Moves the original queue's messages to the temporary queue and deletes it, unless it `isAlreadyDeleted`. Then
    /// declares the new queue.
    /// - Returns: Nil if the new queue exists now, or else the reason why the conversion must be rolled back.
    private mutating func emptyAndRedeclareQueue(isAlreadyDeleted: Bool) async throws(EndpointError) -> String? {
        var isDeleted = isAlreadyDeleted
        do throws(EndpointError) {
            if isDeleted {
                // `deleteOriginalQueue` would have added the policy. It is not called on this path, so add it here.
                try await changePolicy()
            } else {
                try await waitForConsumersToLeave(queue)
                try await transfer(from: queue, to: temporary)
                isDeleted = true
            }
            try await endpoint.declareQueue(vhost: queue.vhost, name: queue.name, settings: plan.record.target)
            return nil
        } catch {
            // Roll back only after a definite refusal. After any other error, the broker's state is unknown.
            switch error {
            case .notBegun, .refused, .noUsableListener, .forbidden: break
            default: throw error
            }
            guard isDeleted, let currentQueue = try await findQueue(queue) else { return error.reason }
            // A client has declared the queue first. That is acceptable only if it has the new settings.
            return plan.record.isTarget(currentQueue) ? nil : redeclaredReason
        }
    }

    private var redeclaredReason: String {
        "a client has declared it again " + (result.isRebuild ? "without the new arguments" : "as a classic queue")
    }

    /// Whether an earlier run has begun to move the messages back from the temporary queue. Its first step in that is
    /// to bind the temporary exchange to the original queue's name.
    private func hasBegunWayBack() async throws(EndpointError) -> Bool {
        try await endpoint.reader.bindings(.fromExchange(temporary)).contains {
            $0.destination.exact == queue.name.exact
        }
    }

    private func currentPolicy(of change: PolicyChange) async throws(EndpointError) -> PolicyInfo? {
        change.current(in: try await endpoint.reader.policies(in: queue.vhost))
    }

    /// Sets a policy, or clears it if `policy` is nil.
    private func replacePolicy(_ id: ObjectID, with policy: PolicyInfo?) async throws(EndpointError) {
        guard let policy else { return try await endpoint.clearPolicy(vhost: id.vhost, name: id.name) }
        // The policy of a rebuild may apply to other queues, which are not empty.
        guard result.isRebuild else { return try await endpoint.setPolicy(policy) }
        try await PolicyStaging(endpoint: endpoint).set(policy)
    }

    /// Makes the change of a policy that the new queue needs, if there is one. A missing original queue does not prove
    /// that an earlier run made it, because the queue can also expire or be deleted by someone else.
    /// - Throws: `notBegun` if a rebuild would undo what another client has set.
    private func changePolicy() async throws(EndpointError) {
        guard let change = plan.record.policyChange else { return }
        let current = try await currentPolicy(of: change)
        if current == change.old {
            try await replacePolicy(change.id, with: change.new)
        } else if result.isRebuild, current != change.new {
            throw .conversion("the policy \(change.id.name) has changed since the rebuild was planned")
        }
    }

    /// Prepares a rollback: undoes the change of the policy, and declares the original queue again if it is missing.
    private func restoreOriginalQueue() async throws(EndpointError) {
        if let change = plan.record.policyChange {
            let current = try await currentPolicy(of: change)
            let wasChanged = result.isRebuild ? current == change.new : current != nil
            if wasChanged { try await replacePolicy(change.id, with: change.old) }
        }
        if try await findQueue(queue) == nil {
            try await endpoint.declareQueue(vhost: queue.vhost, name: queue.name, settings: plan.record.original)
        }
    }

    // MARK: Messages and bindings

    /// Moves the messages and the bindings from the original queue to the temporary queue, or from the temporary queue
    /// to the final one. Then deletes the empty source.
    private mutating func transfer(from source: QueueID, to target: QueueID) async throws(EndpointError) {
        try await bindTemporaryExchange(to: target)
        // On the way back, move the bindings first, because the messages return through their original exchanges.
        if source == temporary { try await moveBindings(from: source, to: target) }
        _ = try await moveReadyMessages(from: source)
        // Move the bindings that the source still has, and then the messages that have arrived in the meantime. Retry
        // if further messages prevent its deletion.
        for attempt in 1...Self.maxAttempts {
            try await moveBindings(from: source, to: target)
            result.late += try await moveReadyMessages(from: source)
            do throws(EndpointError) {
                if source == queue { try await deleteOriginalQueue() } else { try await deleteTemporaryQueue() }
                return
            } catch .notBegun where attempt < Self.maxAttempts {
                continue
            } catch .refused where attempt < Self.maxAttempts {
                continue
            }
        }
    }

    private func declareTemporaryExchange() async throws(EndpointError) {
        try await endpoint.declareExchange(
            vhost: temporary.vhost, name: temporary.name, settings: ExchangeSettings(type: "fanout"))
    }

    private func deleteTemporaryExchange() async throws(EndpointError) {
        try await endpoint.deleteExchange(vhost: temporary.vhost, name: temporary.name, ifUnused: false)
    }

    /// Makes a queue the only destination of the temporary exchange.
    private func bindTemporaryExchange(to target: QueueID) async throws(EndpointError) {
        try await endpoint.bind(
            BindingInfo(vhost: target.vhost, source: temporary.name, destination: target.name, routingKey: ""))
        for binding in try await endpoint.reader.bindings(.fromExchange(temporary))
        where binding.destination.exact != target.name.exact {
            try await endpoint.unbind(binding)
        }
    }

    /// The bindings of a queue, without those of the default exchange and of the temporary exchange.
    private func bindings(of id: QueueID) async throws(EndpointError) -> [BindingInfo] {
        try await endpoint.reader.bindings(.toQueue(id)).filter {
            !$0.source.isEmpty && $0.source.exact != temporary.name.exact
        }
    }

    /// Moves the bindings of one queue to another. It binds before it unbinds, so that every message has a route.
    private func moveBindings(from source: QueueID, to target: QueueID) async throws(EndpointError) {
        let bindings = try await bindings(of: source)
        for var binding in bindings {
            binding.destination = target.name
            try await endpoint.bind(binding)
        }
        for binding in bindings { try await endpoint.unbind(binding) }
        // Wait for the messages that were routed to the source just before it was unbound.
        if !bindings.isEmpty { try await sleep(Self.settlingTime) }
    }

    /// Moves the ready messages of `source` into the temporary queue, or out of it if that is the source. Adds the
    /// move's counts and warnings to ``result``, and returns the number of moved messages.
    /// - Throws: `notBegun` if any message was not moved, which allows a rollback.
    private mutating func moveReadyMessages(from source: QueueID) async throws(EndpointError) -> Int {
        guard try await lock.count(source.name).ready > 0 else { return 0 }
        let isWayBack = source == temporary
        let order = moveOrder(from: source, isWayBack: isWayBack)
        var tally = try await mover.move(order, at: endpoint) { [report, order] in report(order, $0) }
        // Each message is moved twice, so count it only when it reaches the final queue.
        if isWayBack { result.moved += tally.moved }
        result.atRisk += tally.atRisk
        result.moveCaveats.add(tally.caveats)
        result.unsure += tally.unsure
        let isComplete = tally.isComplete
        // The result reports these, so leave them out of the error text below.
        tally.caveats = MoveCaveats()
        tally.unsure = 0
        guard !Task.isCancelled else { throw .cancelled }
        guard isComplete else { throw .conversion(tally.summary(for: order)) }
        return tally.moved
    }

    /// The order that moves the messages of `source`: into the temporary queue, or back out of it if `isWayBack` is
    /// true. The ``template`` already targets the temporary exchange, so only the way back needs another target.
    private func moveOrder(from source: QueueID, isWayBack: Bool) -> MoveOrder {
        var order = template
        order.from = source
        order.conversionLeg = isWayBack ? .back : .out
        if plan.hasAllowedReaddressing { order.accepted.insert(.lostRoutes) }
        if isWayBack {
            order.target = .queue(queue.name)
            // Also move messages that were published over another protocol, because the temporary queue must end up
            // empty.
            order.accepted.insert(.lostFields)
        }
        return order
    }

    /// Deletes the original queue if it is empty. The new queue's policy is set beforehand, so that the very next
    /// request can declare that queue. This keeps the time without a queue short.
    private mutating func deleteOriginalQueue() async throws(EndpointError) {
        try await requireEmpty(queue, of: plan.record.originalType)
        try await changePolicy()
        if plan.record.originalType == .quorum {
            try await deleteOriginalQuorumQueue()
        } else {
            try await deleteEmptyQueue(queue, of: plan.record.originalType)
        }
    }

    /// A quorum queue does not support `if-empty`, and a client can publish to it by its name at any time. Warren
    /// therefore consumes from the queue until the queue is deleted, to catch any late messages.
    private mutating func deleteOriginalQuorumQueue() async throws(EndpointError) {
        try await requireIdle(queue)
        let interception = try await lock.intercept(queue.name)
        rescue = Rescue(interception: interception, template: template, endpoint: endpoint, mover: mover)
        do throws(EndpointError) {
            try await endpoint.deleteQueue(vhost: queue.vhost, name: queue.name, ifEmpty: false, ifUnused: false)
        } catch {
            // The broker may have deleted it nevertheless, and a duplicate is better than a loss.
            await rescueInterceptedMessages()
            throw error
        }
        await interception.waitForCancellation()
    }

    /// Ends the interception, if there is one, and adds its messages to the temporary queue.
    private mutating func rescueInterceptedMessages() async {
        guard let outcome = await rescue?.run() else { return }
        rescue = nil
        result.late += outcome.rescued
        result.atRisk += outcome.atRisk
        if !outcome.isComplete { result.mayHaveMissedMessages = true }
    }

    /// Deletes the temporary queue and exchange once the queue is empty.
    private func deleteTemporaryQueue() async throws(EndpointError) {
        try await requireEmpty(temporary, of: plan.temporary.type)
        // Delete the queue last, because its existence is what tells a later run that there is work left to do.
        try await deleteTemporaryExchange()
        try await deleteEmptyQueue(temporary, of: plan.temporary.type)
    }

    /// Only the statistics of a quorum queue count its unacknowledged messages. So for such a queue, this waits for
    /// statistics that are newer than the last move.
    private func requireEmpty(_ id: QueueID, of type: QueueType?) async throws(EndpointError) {
        guard type == .quorum else { return try await endpoint.reader.requireNoMessages(in: id) }
        try await sleep(try await endpoint.capabilities().refreshInterval)
        let deadline = ContinuousClock.now + Self.maxWait
        // The message counts are reported even when the other statistics are left out.
        while try await endpoint.reader.queue(id, with: .counts).messages != 0 {
            guard .now < deadline else { throw .conversion("\(id.name) is not reported as empty") }
            try await sleep(Self.pollInterval)
        }
        try await requireIdle(id)
    }

    private func requireIdle(_ id: QueueID) async throws(EndpointError) {
        let (ready, consumers) = try await lock.count(id.name)
        guard ready == 0, consumers == 0 else { throw .conversion("\(id.name) is in use") }
    }

    /// A quorum queue does not support `if-empty` and `if-unused`, so it is asked just before. That is enough for the
    /// temporary queue, which has no bindings left and whose name no publisher uses.
    private func deleteEmptyQueue(_ id: QueueID, of type: QueueType?) async throws(EndpointError) {
        let brokerChecks = type != .quorum
        if !brokerChecks { try await requireIdle(id) }
        try await endpoint.deleteQueue(vhost: id.vhost, name: id.name, ifEmpty: brokerChecks, ifUnused: brokerChecks)
    }

    private func sleep(_ time: Duration) async throws(EndpointError) {
        do { try await Task.sleep(for: time) } catch { throw .cancelled }
    }
}
