import Foundation
import WarrenBasics
import WarrenManagementModel
package import WarrenMessagesModel

extension ChangeOrder {
    package static let holdingSummary =
        "No consumer gets these messages until you close the browser or are idle for two minutes."

    /// Reads the first messages of a queue and holds them unacked. `sendBack` is the move that is to follow, if any, and
    /// `request` tells this reading from others.
    package static func browse(
        _ lookOrder: MoveOrder, for sendBack: MoveOrder?, request: some Hashable & Sendable, perform: @escaping Work
    ) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "read", inProgress: "Reading", queue: lookOrder.from.name),
            target: lookOrder.from, operations: [.move(lookOrder)], logged: ["count": .integer(lookOrder.count)],
            request: request,
            readBlastRadius: { source, effects throws(EndpointError) in
                guard let sendBack else { return BlastRadius(moving: holdingSummary, effects) }
                return try await radius(ofSendingBack: sendBack, effects, at: source.endpoint)
            }, perform: perform,
            usesAMQP: true)
    }

    /// The plan for sending dead letters back to their origin. Normally a second dialog follows once the messages have
    /// been read. If putting them back takes precautions, this question is the only one, and covers the move too.
    private static func radius(ofSendingBack sendBack: MoveOrder, _ effects: SideEffects, at endpoint: any Inspecting)
        async throws(EndpointError) -> BlastRadius
    {
        let plan = try await MovePlan.read(sendBack, at: endpoint)
        let notice = MoveNotice(plan)
        guard plan.isHarmedByReturn else {
            var radius = BlastRadius { _ in
                [sendBack.summary] + notice.destinations + ["The messages are read first, and then you confirm."]
            }
            radius.details = effects.planDetails
            return radius
        }
        var radius = BlastRadius(cautions: notice.targetCautions) { _ in [sendBack.summary] + notice.destinations }
        radius.ownHarms = notice.harms.filter { harm in !effects.planHarms.contains { $0.id == harm.id } }
        radius.details = (notice.details + effects.planDetails).uniqued()
        return radius
    }

    /// Removes the listed messages of `order` from their queue, and keeps them in the file of `copy`.
    package static func drop(_ order: MoveOrder, description: String, keeping copy: QueueCopy, perform: @escaping Work)
        -> ChangeOrder
    {
        var drop = move(order)
        drop.words = Words(verb: "drop from", inProgress: "Dropping from", queue: order.from.name, button: "Drop")
        drop.readBlastRadius = { _, _ throws(EndpointError) in
            try copy.checkRoom(forBytes: order.listed.map(\.size).saturatedSum)
            var radius = BlastRadius { _ in [description, "They are first saved to a copy: \(copy.path)"] }
            radius.undos[copy.queue] = Undo(targets: [copy.queue], steps: [.move(copy.restoreOrder)])
            return radius
        }
        drop.perform = { clients throws(EndpointError) in
            FileManager.default.createPrivateDirectory(copy.directory)
            return try await perform(clients)
        }
        return drop
    }

    /// Deletes the listed messages of `order`, which `description` describes.
    package static func drop(_ order: MoveOrder, description: String, perform: @escaping Work) -> ChangeOrder {
        var drop = move(order)
        drop.readBlastRadius = { _, _ in
            BlastRadius(lostMessages: order.listed.count) { _ in
                [description, "They are deleted permanently, not dead-lettered. The other messages stay."]
            }
        }
        drop.perform = perform
        return drop
    }

    /// Copies the messages that pass through an exchange, or reach a queue. `request` tells this tail from others.
    package static func tail(_ order: TailOrder, request: some Hashable & Sendable, perform: @escaping Work)
        -> ChangeOrder
    {
        var logged: [String: JSONValue] = ["key": .string(order.key), "unroutable": .bool(order.takesUnroutable)]
        logged["rate"] = order.rate.map(JSONValue.integer)
        return ChangeOrder(
            words: Words(verb: "tail", inProgress: "Tailing", noun: order.source.rawValue, title: order.target.name),
            target: order.target, operations: [.tail(order)], logged: logged,
            request: request,
            readBlastRadius: { source, _ throws(EndpointError) in
                // Called only to throw if the exchange cannot be tailed.
                _ = try await TailPlan.read(order, at: source.endpoint)
                return BlastRadius { _ in
                    guard order.takesUnroutable else { return ["A temporary queue gets copies of the messages."] }
                    return [
                        "While the tail runs, the messages that it matches count as routed, even if no queue gets them."
                    ]
                }
            }, perform: perform,
            usesAMQP: true)
    }
}
