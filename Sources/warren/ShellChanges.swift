import Foundation
import WarrenBasics
import WarrenChanges
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenMessagesModel
import WarrenRemote

extension ActionLog {
    static var standard: ActionLog { .standard(environment: ProcessInfo.processInfo.environment) }
}

/// Calls the executor for a command: prints its plans and results, and turns its failures into exit codes.
struct ShellChanges: Sendable {
    typealias Plan = (order: ChangeOrder, radius: BlastRadius)

    private struct Clients: BrokerClients {
        let endpoint: any Inspecting & Administering
        let mover: (any MessageMoving)?
        let reportProgress: @Sendable (MoveOrder, MoveTally) -> Void
    }

    private let executor: Executor
    private let progress = MoveProgress()
    private let isDryRun: Bool

    /// `unlock` has the values of `--unlock`.
    /// - Throws: If the broker is locked and this is no dry run, so that no question is asked in vain.
    init(at endpoint: RemoteEndpoint, of target: RemoteTarget, unlock: [String], isDryRun: Bool = false) throws(Failure)
    {
        if !isDryRun { try target.checkAllowed(unlock: unlock) }
        let clients = Clients(endpoint: endpoint, mover: target.mover) { [progress] move, tally in
            progress.show(tally, of: move.conversionLeg == nil ? nil : move.from.name)
        }
        executor = Executor(
            clients, log: .standard, lockRefusal: isDryRun ? "this is a dry run" : target.refusal(unlock: unlock))
        self.isDryRun = isDryRun
    }

    /// Plans all orders, and names each that cannot be carried out.
    /// - Throws: If there is one, so that nothing is changed.
    func plan(_ orders: [ChangeOrder]) async throws -> [Plan] {
        let statisticsInterval = try await executor.clients.endpoint.capabilities().statisticsInterval
        var plans: [Plan] = []
        var firstError: EndpointError?
        for order in orders where firstError?.isUnanswered != true {
            do {
                var radius = try await executor.plan(order)
                radius.statisticsInterval = statisticsInterval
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

    /// Carries out one order, and leaves its result to the caller.
    func carryOut(_ order: ChangeOrder) async -> Result<OrderResult, EndpointError> {
        // SIGXFSZ would kill the process when a file exceeds the size limit. If it is ignored, the write fails instead,
        // as on a full disk.
        signal(SIGXFSZ, SIG_IGN)
        progress.begin()
        let outcome = await executor.carryOut(order)
        progress.end()
        if let failure = outcome.logFailure { Main.warn("the result was not logged: \(failure)") }
        return outcome.result
    }

    /// Carries out confirmed plans one after another, and prints each result. It stops at a failure or a signal, and
    /// then names what is left. `risk` says what may happen if an order cannot stop in time.
    func carryOut(_ plans: [Plan], risk: String) async throws {
        try await StopSignals.run(cleaningUpWithin: StopSignals.cleanupTime, else: risk) {
            var remaining = plans[...]
            defer {
                if !remaining.isEmpty {
                    Main.warn("not begun: " + remaining.map(\.order.title).joined(separator: ", "))
                }
            }
            while !Task.isCancelled, let (order, radius) = remaining.popFirst() {
                try report(await carryOut(order.confirmed(after: radius)), of: order)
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
