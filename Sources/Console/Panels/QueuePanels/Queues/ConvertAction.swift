import WarrenBasics
import WarrenChanges
package import WarrenManagementModel
package import WarrenMessagesModel
package import WarrenPanelKit
import WarrenTerminal

extension Action {
    package static let convert = Action(
        name: "convert", defaultKeys: ["Q"], label: "convert",
        description: "convert a classic queue to a quorum queue, with its messages",
        group: .change, isDangerous: true, needsSelection: true,
        needs: [
            .quorumQueues, QueueCheck.convertible.asPrecondition, QueueCheck.reachable.asPrecondition, .noRunningMove,
        ], naming: .target,
        run: { state in
            guard state.actsOnMarks else {
                return state.act(on: state.targetQueue) { [.confirm(state.conversion(of: $0))] }
            }
            return [.confirm(state.conversions)]
        })
}

extension Precondition {
    fileprivate static let quorumQueues = Precondition.feature { broker in
        broker.queueTypes.contains(.quorum) ? nil : "\(broker.productTitle) has no quorum queues"
    }
}

extension QueueCheck {
    /// Whether a queue can be converted. The temporary queue of a conversion passes too, so that an interrupted
    /// conversion can be resumed from it.
    fileprivate static let convertible = QueueCheck { queue, _ in
        ConversionNames.isTemporary(queue.id) ? nil : queue.obstacleToConversion
    }
}

extension PanelContext {
    /// The order that converts a queue to a quorum queue in the background, or resumes an interrupted conversion.
    package func conversion(of id: QueueID) -> ConsoleOrder {
        .convert(Conversion.order(for: id, safetyCopies: newCopiesDirectory))
    }

    /// Converts the marked queues. Those that cannot be converted are left out.
    fileprivate var conversions: ConsoleOrder {
        let (queues, omission) = markedQueues(passing: [.convertible])
        // Replace the temporary queue of an interrupted conversion with the original, so that it is converted only
        // once.
        let ids = Set(queues.map { ConversionNames($0.id).queue }).sorted()
        let summary =
            "Converts them to quorum queues, one after another. Each keeps its name, its bindings and its messages."
        var order = ConsoleOrder.all(ids.map(conversion), summary: [summary])
        order.omission = omission
        return order
    }
}

extension ConsoleOrder {
    /// Converts a classic queue to a quorum queue. `order` comes from ``Conversion/order(for:safetyCopies:)``. The
    /// console treats the conversion as a move of messages, and shows its progress in the same way.
    package static func convert(_ order: MoveOrder) -> ConsoleOrder {
        var conversion = ConsoleOrder.move(order)
        conversion.order = .convert(order)
        return conversion
    }
}
