import Foundation
import WarrenChanges
import WarrenDiagnosis
import WarrenManagementModel
package import WarrenMessagesModel
import WarrenMonitor
import WarrenTerminal

extension Action {
    static let move = Action(
        name: "move", defaultKeys: ["M"], label: "move",
        description: "move or copy messages: to a queue, an exchange, their origin",
        group: .change, isDangerous: true, needsSelection: true,
        needs: [QueueCheck.notExclusive, .reachable, .noStream("messages cannot be taken out of a stream")].map(\.need)
            + [.noRunningMove],
        footerRank: 8, naming: .target,
        run: { state in
            state.act(on: state.targetQueue) { state, id in
                let sendsBack = state.monitor.problems.roles[id] == .deadLetters
                return state.open(
                    .move(
                        from: id, sendsBack: sendsBack, copies: state.copiesDirectory, state.nextTicket(), at: state.now
                    ))
            }
        })
}

extension Mutation {
    /// Moves, copies, saves, restores or drops messages in the background. `holder` is the reading that holds the listed
    /// ones, and `summary` the first sentence of its confirmation.
    static func move(_ order: MoveOrder, heldBy holder: Ticket? = nil, summary: String? = nil) -> Mutation {
        var logged: [String: JSONValue] = ["count": order.count == MoveOrder.all ? "all" : .integer(order.count)]
        if case .file(let file) = order.source { logged["from"] = .string(file.path) }
        if order.target != .nowhere { logged["keeps"] = .bool(order.keeps) }
        if order.namesTarget { logged["to"] = .string(order.target.words) }
        let (verb, inProgress) = order.verbs
        return Mutation(
            words: Words(
                verb: verb, inProgress: inProgress.capitalizedFirst, noun: "queue",
                title: order.from.name + (order.namesTarget ? " to \(order.target.words)" : ""),
                button: order.target == .nowhere ? "Drop" : "Start"),
            target: order.from, logged: logged, request: order,
            readBlastRadius: { endpoint throws(EndpointError) in
                try await .moving(order, summary: [summary ?? order.summary], at: endpoint)
            },
            refusal: { state in Precondition.noRunningMove.refusal(state).map { "move: \($0)" } },
            willStart: { state in
                state[QueuesPanel.self].move = MoveUnderWay(order: order, startedAt: state.now)
                // The progress has a line of its own.
                state.status = nil
                return []
            },
            perform: { context throws(EndpointError) in .moved(try await context.move(order, heldBy: holder), by: order)
            },
            onlyReads: order.keeps && order.source != .queue && !order.publishes,
            usesAMQP: order.source == .queue || order.publishes,
            job: .move,
            didEnd: { state, result in
                if state[QueuesPanel.self].move?.isStopping == true { state.status?.text += "; stopped" }
                state[QueuesPanel.self].move = nil
                guard case .success(.moved(let tally, _)) = result, let holder, state.feed?.ticket == holder else {
                    return
                }
                state.feed?.log.remove(tags: tally.gone)
                if tally.moved == order.count { state.feed?.log.clearMarks() }
            })
    }
}

extension BlastRadius {
    /// What an order will do to its messages. The name must be typed if the broker could drop one of which there is no copy.
    static func moving(_ order: MoveOrder, summary: [String], at endpoint: any Inspecting) async throws(EndpointError)
        -> BlastRadius
    {
        // A form asks while a name is being typed, and the plan reads the whole virtual host.
        if case .queue(let name) = order.target {
            _ = try await endpoint.listedQueue(QueueID(vhost: order.from.vhost, name: name), withStatistics: false)
        }
        let notice = MoveNotice(try await MovePlan.read(order, at: endpoint))
        return BlastRadius(needsTypedName: notice.risksLoss, warnings: notice.warnings) { _ in
            summary + notice.destinations + notice.details
        }
    }
}

extension BrokerServices {
    /// Carries out an order, and posts its progress.
    func move(_ order: MoveOrder, heldBy holder: Ticket? = nil) async throws(EndpointError) -> MoveTally {
        let holding = holder.flatMap { worker(MessageFeedWorker.self).mover(of: $0) }
        guard let mover = holding ?? mover else { throw .notBegun("the move", reason: "no AMQP address is known") }
        return try await mover.move(order, at: endpoint) { post(.moving($0)) }
    }
}

extension ActionLog {
    /// Logs a move of the command line before and after `run`, as the console logs its own.
    /// - Throws: The error of `run`, or that of the log.
    package func record(
        _ order: MoveOrder, at endpoint: String, _ run: () async throws -> MoveTally
    ) async throws -> MoveTally {
        let mutation = Mutation.move(order)
        try append(ActionRecord(mutation, endpoint: endpoint, time: Date()))
        let result: Result<MoveTally, EndpointError>
        do { result = .success(try await run()) } catch let error as EndpointError { result = .failure(error) }
        try append(
            ActionRecord(mutation, endpoint: endpoint, time: Date(), result: result.map { .moved($0, by: order) }))
        return try result.get()
    }

    /// The directory for copies of a broker's messages. Each broker has its own, so that no copy is restored to another
    /// one by mistake. `broker` is the name of its context, or its first address.
    package func copies(of broker: String) -> String {
        let name = broker.asFileName === broker ? broker : "\(broker.asFileName)-\(broker.stableHash)"
        return file.deletingLastPathComponent().appending(path: "copies/\(name)").path(percentEncoded: false)
    }

    /// See ``RestoreFile/notes``.
    package var restoreNotes: String {
        file.deletingLastPathComponent().appending(path: "restores").path(percentEncoded: false)
    }
}
