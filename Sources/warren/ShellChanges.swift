import Foundation
import WarrenAMQPClient
import WarrenBasics
import WarrenChanges
import WarrenConfig
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenMessagesModel
import WarrenProxy
import WarrenRemote

extension ActionLog {
    static var standard: ActionLog { .standard(environment: ProcessInfo.processInfo.environment) }

    /// Logs work that changes a broker but is no order, such as a drill. It does not begin unless its start is logged.
    func logging<Value>(
        _ action: String, _ kind: String, _ target: ObjectID, at addresses: [String], _ work: () async throws -> Value
    ) async throws -> Value {
        let records = addresses.map {
            ActionRecord(action: action, kind: kind, target: target, settings: [:], endpoint: $0, time: Date())
        }
        do { for record in records { try append(record) } } catch { throw error.failure }
        let result = await Result { try await work() }
        for var record in records {
            record.end(after: result, at: Date())
            do { try append(record) } catch { Main.warn("the result was not logged: \(error)") }
        }
        return try result.get()
    }
}

extension ActionRecord {
    /// A signal ends such work in good order, so it counts as done.
    fileprivate mutating func end(after result: Result<some Any, any Error>, at time: Date) {
        end(with: .success(.accepted), at: time)
        guard case .failure(let failure) = result, !(failure is Interrupted), !(failure is CancellationError) else {
            return
        }
        outcome = .failed
        error = "\(failure)"
    }
}

/// Calls the executor for a command: prints its plans and results, and turns its failures into exit codes.
struct ShellChanges: Sendable {
    typealias Plan = (order: ChangeOrder, radius: BlastRadius)

    private struct Clients: BrokerClients {
        let endpoint: any Inspecting & Administering
        let mover: (any MessageMoving)?
        let reportProgress: @Sendable (MoveOrder, MoveTally) -> Void
        var permit = Permit()
    }

    /// The one mover of the command, whose progress decides how long a signal waits.
    let mover: MessageMover
    private let executor: Executor
    private let progress = MoveProgress()
    private let isDryRun: Bool
    let acceptance: Acceptance
    /// What the command has read for its plans, if it makes them all before its first change.
    private let reads: SharedReads?

    /// `unlock` has the values of `--unlock`.
    /// - Throws: If the broker is locked and this is no dry run, so that no question is asked in vain.
    init(
        at endpoint: RemoteEndpoint, of target: RemoteTarget, unlock: [String], accepting risks: [AcceptedRisk],
        isDryRun: Bool = false,
        sharing reads: SharedReads? = nil
    ) throws(Failure) {
        self.reads = reads
        acceptance = Acceptance(risks)
        if !isDryRun { try target.checkAllowed(unlock: unlock) }
        mover = target.mover
        let clients = Clients(endpoint: endpoint, mover: mover) { [progress] move, tally in
            progress.show(tally, of: move.conversionLeg == nil ? nil : move.from.name)
        }
        executor = Executor(
            clients, log: .standard, lockRefusal: isDryRun ? "this is a dry run" : target.refusal(unlock: unlock))
        self.isDryRun = isDryRun
    }

    /// Plans all orders, and names each that cannot be carried out.
    /// - Throws: If there is one, so that nothing is changed.
    func plan(_ orders: [ChangeOrder]) async throws -> [Plan] {

        var plans: [Plan] = []
        var firstError: EndpointError?
        for order in orders where firstError?.isUnanswered != true {
            do {
                var radius = try await executor.plan(order, sharing: reads ?? SharedReads())
                radius.statisticsInterval = try await executor.clients.endpoint.capabilities().statisticsInterval
                plans.append((order, radius))
            } catch {
                Main.warn("\(order.title): \(error.reason)")
                firstError = firstError ?? error
            }
        }
        if let firstError {
            if isDryRun { plans.forEach(show) }
            throw Failure("nothing was changed", firstError.changeStatus)
        }
        try executor.checkRoom(for: plans.map(\.radius))
        if isDryRun || plans.count > 1, plans.contains(where: \.radius.arePermissionsUnknown) {
            Main.warn("the permissions of this user cannot be read, so the broker may still refuse the change")
        }
        return plans
    }

    /// Names what is left out of each plan for a harm that was not accepted. Returns the plans of which something is left
    /// to do, and the failure with which the command must end if anything is left out.
    func acceptable(_ plans: [Plan]) -> (plans: [Plan], failure: Failure?) {
        let omissions = plans.map { acceptance.omissions(in: $0.radius.harms) }
        for (plan, harms) in zip(plans, omissions) {
            for harm in harms { Main.warn((harm.part == nil ? "\(plan.order.title): " : "") + harm.refusal) }
        }
        let rest = plans.filter { $0.order.obstacle(in: $0.radius, accepting: acceptance) == nil }
        guard omissions.contains(where: { !$0.isEmpty }) else { return (rest, nil) }
        return (rest, Failure(rest.isEmpty ? "nothing was changed" : "a part of the change is left out", .no))
    }

    /// Throws if a move would be refused after its question.
    func checkReadiness(for move: MoveOrder) async throws(Failure) {
        do { try await executor.checkReadiness(for: .move(move)) } catch {
            throw Failure(error.message, error.changeStatus)
        }
    }

    /// Prints the plan for a queue. It is the result of a dry run, and otherwise goes to standard error.
    func show(_ plan: Plan) {
        let queue = plan.order.target
        let heading = "Queue \(queue.name) in vhost \(queue.vhost) on \(executor.clients.endpoint.address)"
        let lines = [heading] + plan.radius.sentences(at: plan.radius.readAt).map { "    " + $0 }
        let text = lines.map(\.visible).joined(separator: "\n")
        if isDryRun { Main.standardOutput(text) } else { Main.standardError(text) }
    }

    /// Asks for confirmation of a plan that was shown.
    func ask(about plan: Plan) async throws(Failure) {
        try await Confirmation.ask(
            typing: plan.radius.needsTyping ? plan.order.target.name : nil, orFailWith: "nothing was changed")
    }

    /// Carries out one plan, and leaves its result to the caller. If the broker has changed since the user confirmed it,
    /// the user is asked again. `isCurrent` says that no question came between reading the plan and this call.
    /// `isFirst` says that no other change has either.
    /// - Throws: If the user then declines.
    func carryOut(_ plan: Plan, isCurrent: Bool, isFirst: Bool = false) async throws(Failure) -> Result<
        OrderResult, EndpointError
    > {
        // SIGXFSZ would kill the process when a file exceeds the size limit. If it is ignored, the write fails instead,
        // as on a full disk.
        signal(SIGXFSZ, SIG_IGN)
        progress.begin()
        let order = plan.order.confirmed(after: plan.radius, accepting: acceptance, isCurrent: isCurrent)
        let outcome = await executor.carryOut(order, sharing: isCurrent && isFirst ? reads : nil)
        progress.end()
        if let failure = outcome.logFailure { Main.warn("the result was not logged: \(failure)") }
        guard let surprise = outcome.surprise else { return outcome.result }
        return try await carryOut(try await askAgain(surprise, after: plan), isCurrent: false)
    }

    /// Asks again until the broker fits the confirmed plan, and changes nothing.
    func reconfirm(_ plan: Plan) async throws {
        guard let surprise = try await executor.check(plan.order.confirmed(after: plan.radius)) else { return }
        try await reconfirm(try await askAgain(surprise, after: plan))
    }

    private func askAgain(_ surprise: Surprise, after plan: Plan) async throws(Failure) -> Plan {
        guard var radius = surprise.radius else { throw Failure(surprise.error.message, .no) }
        radius.statisticsInterval = plan.radius.statisticsInterval
        Main.standardError(surprise.notice.visible)
        show((surprise.order, radius))
        let (rest, failure) = acceptable([(surprise.order, radius)])
        if let failure, rest.isEmpty { throw failure }
        try await ask(about: (surprise.order, radius))
        return (surprise.order, radius)
    }

    /// Runs work that holds messages. A signal cancels it, and then waits for as long as messages keep arriving. `risk` says
    /// what may happen if the work cannot stop in time.
    func runUntilSignal<Value: Sendable>(
        risk: String, risksUnsavedMessages: Bool, _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        let fullRisk = risksUnsavedMessages ? "up to \(MoveOrder.maxUnsaved) messages may be lost, and \(risk)" : risk
        return try await StopSignals.run(
            cleaningUpWithin: StopSignals.cleanupTime, else: fullRisk, lastProgress: { mover.lastProgress }
        ) {
            try await withTaskCancellationHandler(operation: work, onCancel: { mover.hurry() })
        }
    }

    /// Carries out confirmed plans one after another, and prints each result. It stops at a failure or a signal, and
    /// then names what is left. `risk` says what may happen if an order cannot stop in time.
    func carryOut(_ plans: [Plan], areCurrent: Bool, risk: String) async throws {
        try await runUntilSignal(
            risk: risk, risksUnsavedMessages: plans.contains(where: \.radius.effects.risksUnsavedMessages)
        ) {
            var remaining = plans[...]
            defer {
                if !remaining.isEmpty {
                    Main.warn("not begun: " + remaining.map(\.order.title).joined(separator: ", "))
                }
            }
            while !Task.isCancelled, let plan = remaining.popFirst() {
                let isFirst = remaining.count == plans.count - 1
                try report(try await carryOut(plan, isCurrent: areCurrent, isFirst: isFirst), of: plan.order)
            }
        }
    }

    /// Prints a result, and throws unless the order has achieved its aim.
    private func report(_ result: Result<OrderResult, EndpointError>, of order: ChangeOrder) throws(Failure) {
        let report = ChangeReport(order, result)
        let unfinished = "stopped at: \(order.title)"
        switch result {
        case .failure(let error):
            Main.warn(report.text)
            throw Failure(unfinished, error.changeStatus)
        case .success(let result):
            Main.standardOutput(report.text.visible)
            if case .moved = result, Task.isCancelled {
                Main.warn("\(order.title) was interrupted, so messages may be left in the queue")
            }
            if case .moved(let tally, _) = result, report.rating != .success {
                throw Failure(unfinished, tally.failureStatus)
            }
            if report.rating == .failure { throw Failure(unfinished, .no) }
        }
    }
}

extension EndpointError {
    /// The exit code of a change that meets this error, in a dry run or a real one.
    var changeStatus: ExitStatus {
        switch self {
        case .notBegun: .no
        case .notFound: .usage
        default: failure.status
        }
    }
}

extension MoveTally {
    /// The exit code of a move that is incomplete.
    var failureStatus: ExitStatus { hasDiskFailed ? .ioError : .no }
}

extension BlastRadius {
    /// Whether the user must type the queue's name instead of "y".
    var needsTyping: Bool { needsTypedName || losesManyMessages != false }
}
