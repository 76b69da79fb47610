import WarrenBasics
import WarrenManagementModel
package import WarrenMessagesModel
import WarrenMonitor

extension ChangeOrder {
    /// Moves, copies, saves, restores or drops messages. `summary` replaces the first sentence of the confirmation. With
    /// `otherVhost`, the caller must replace ``perform``.
    package static func move(_ order: MoveOrder, to otherVhost: OtherVhost? = nil, summary: String? = nil)
        -> ChangeOrder
    {
        let (verb, inProgress) = order.verbs
        let usesAMQP = order.source == .queue || order.publishes
        return ChangeOrder(
            words: Words(
                verb: verb, inProgress: inProgress.capitalizedFirst,
                queue: order.from.name + (order.namesTarget ? " to \(order.target.words)" : ""),
                button: order.target == .nowhere ? "Drop" : "Start"),
            target: order.from, operations: [.move(order, to: otherVhost)], logged: order.logged, request: order,
            readBlastRadius: { _, effects in BlastRadius(moving: summary ?? order.summary, effects) },
            perform: { clients throws(EndpointError) in .moved(try await clients.move(order), by: order) },
            // Reading a queue delivers its messages, so even a copy from a queue counts as a change.
            onlyReads: order.keeps && !usesAMQP, usesAMQP: usesAMQP)
    }

    /// Converts a classic queue to a quorum queue, or resumes an interrupted conversion. `order` comes from
    /// ``Conversion/order(for:safetyCopies:)``. `aim` may ask for a rebuild instead.
    package static func convert(_ order: MoveOrder, aim: Conversion.Aim = .quorumQueue) -> ChangeOrder {
        let kind: Kind = if case .quorumQueue = aim { .conversion } else { .rebuild }
        var conversion = ChangeOrder(
            words: Words(verb: "convert", inProgress: "Converting", queue: order.from.name),
            target: order.from, operations: [.convertQueue(order.from, aim.rebuild)], kind: kind,
            readBlastRadius: { _, effects throws(EndpointError) in
                if case .finish = aim, effects.conversionStage != .interrupted {
                    throw .conversion(Conversion.nothingToFinish)
                }
                var radius = BlastRadius { _ in Array(effects.planDetails.prefix(1)) }
                radius.details = Array(effects.planDetails.dropFirst())
                return radius
            },
            perform: conversionWork(order, aim), usesAMQP: true)
        conversion.permissions = [(order.from.name, .declare), (order.from.name, .consume)]
        return conversion
    }

    private static func conversionWork(_ order: MoveOrder, _ aim: Conversion.Aim) -> Work {
        { clients throws(EndpointError) in
            let noun = aim.rebuild == nil ? "the conversion" : "the rebuild"
            guard let mover = clients.mover as? any QueueLocking else {
                throw .notBegun(noun, reason: "no AMQP address is known")
            }
            do throws(EndpointError) {
                let result = try await Conversion.run(
                    clients.permitted(order), aim: aim, at: clients.endpoint, by: mover, report: clients.reportProgress)
                return .converted(result)
            } catch {
                guard case .notBegun(_, let reason) = error, aim.rebuild != nil else { throw error }
                throw .notBegun(noun, reason: reason)
            }
        }
    }
}

extension BlastRadius {
    /// The plan of ``ChangeOrder/move(_:to:summary:)``, for a caller that has read it already.
    package init(_ plan: MovePlan) {
        var effects = SideEffects.empty
        effects.add(plan)
        self.init(moving: plan.order.summary, effects)
    }
}
