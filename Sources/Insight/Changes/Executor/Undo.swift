import WarrenBasics
package import WarrenManagementModel
package import WarrenMessagesModel

/// The orders that undo the purge or deletion of one queue or several.
package struct Undo: Sendable {
    /// The queues that the undo restores.
    package let targets: [QueueID]
    /// For each queue, its declaration comes first, and the restore of its messages last.
    package var steps: [ChangeOrder]
    /// Why it cannot be done; nil if it can.
    package var refusal: String?

    /// Publishes the messages of a copy again.
    package static func restoring(_ restore: ChangeOrder, to queue: QueueID) -> Undo {
        Undo(targets: [queue], steps: [restore])
    }

    /// One undo for several queues; nil if none of them has anything to restore.
    package static func all(_ undos: [Undo]) -> Undo? {
        let possible = undos.filter { $0.refusal == nil && !$0.steps.isEmpty }
        return possible.isEmpty ? nil : Undo(targets: possible.flatMap(\.targets), steps: possible.flatMap(\.steps))
    }

    /// Whether completing this undo makes `other` unnecessary. If `other` restores a different safety copy, it is still
    /// needed, because that copy holds different messages.
    package func supersedes(_ other: Undo) -> Bool {
        guard Set(other.targets).isSubset(of: targets) else { return false }
        let restoreSteps = other.steps.filter { $0.restore != nil }
        return restoreSteps.allSatisfy { steps.contains($0) }
    }

    /// The steps as a group to confirm.
    package var order: ChangeOrder {
        var order = ChangeOrder.all(steps, summary: sentences)
        let button = restoresMessages ? "Restore" : "Declare"
        order.words = ChangeOrder.Words(
            verb: button.lowercased(), inProgress: "Restoring", noun: "queues",
            title: Figures.some(targets.map(\.name), limit: 3), button: button)
        let subject = isOfOneQueue ? targets[0].name : targets.count.counting("queue")
        order.words.question =
            declaredQueueCount > 0 ? "Declare \(subject) again?" : "Bring the messages of \(subject) back?"
        order.checksEveryStep = false
        return order
    }

    /// What the undo key does, for the status message: "declares it again".
    package var hint: String {
        let object = isOfOneQueue && declaredQueueCount > 0 ? "it" : "them"
        return restoresMessages ? "brings \(object) back" : "declares \(object) again"
    }

    private var isOfOneQueue: Bool { targets.count == 1 }
    private var restoresMessages: Bool { steps.contains { $0.restore != nil } }
    private var operations: [BrokerOperation] { steps.flatMap(\.operations) }
    private var declaredQueueCount: Int { operations.count { if case .declareQueue = $0 { true } else { false } } }

    private var sentences: [String] {
        let copies =
            isOfOneQueue
            ? "the copy are published to the end of the queue" : "each copy are published to the end of its queue"
        let their = isOfOneQueue ? "its" : "their"
        let aboutMessages =
            restoresMessages
            ? "The messages of \(copies). An interrupted restore resumes where it stopped. The copy is kept."
            : "\(their.capitalizedFirst) messages are gone, and \(their) consumers must subscribe again."
        guard declaredQueueCount > 0 else { return [aboutMessages] }

        var exchanges: Set<ObjectID> = []
        var bindings: Set<BindingInfo> = []
        for case .declareExchange(let id, _) in operations { exchanges.insert(id) }
        for case .bind(let binding) in operations { bindings.insert(binding) }
        let queuesText = isOfOneQueue ? "the queue" : declaredQueueCount.counting("queue")
        let exchangesText = exchanges.isEmpty ? "" : ", \(exchanges.count.counting("auto-delete exchange"))"
        return ["Restores \(queuesText)\(exchangesText) and \(bindings.count.counting("binding")).", aboutMessages]
    }
}

extension ChangeOrder {
    /// The move with which this order restores messages from a file; nil if it does something else.
    package var restore: MoveOrder? {
        guard let move = request as? MoveOrder, move.isRestore else { return nil }
        return move
    }
}
