package import WarrenBasics
package import WarrenManagementModel
import WarrenMessagesModel

extension ChangeOrder {
    /// Gives a queue other settings. `safetyCopies` is the directory for the copies that a rebuild may need.
    /// `risks` are accepted for its messages, whose harms may show only once they are read.
    package static func editQueue(
        _ edit: QueueEdit, safetyCopies: String?, accepting risks: Set<AcceptedRisk.Kind> = []
    ) -> ChangeOrder {
        let words = Words(verb: "edit", inProgress: "Editing", queue: edit.id.name, button: "Apply")
        var order: ChangeOrder
        if let rebuild = edit.rebuild {
            var move = Conversion.order(for: edit.id, safetyCopies: safetyCopies)
            move.accepted = risks
            order = .convert(move, aim: .rebuild(rebuild))
            order.words = words
        } else {
            let doNothing: Work = { _ in .unchanged }
            let step = edit.policyChange.map { change in change.new.map(setPolicy) ?? clearPolicy(change.id) }
            order = ChangeOrder(
                words: words, target: edit.id, operations: step?.operations ?? [],
                perform: step?.perform ?? doNothing, evidence: edit.policyChange?.new.map(Evidence.policy))
        }
        order.logged = edit.logged
        order.request = edit
        order.readBlastRadius = edit.readBlastRadius
        return order
    }

    /// Finishes the interrupted rebuild or conversion that keeps a queue from being edited.
    package static func finishRebuild(
        of id: QueueID, safetyCopies: String?, accepting risks: Set<AcceptedRisk.Kind> = []
    ) -> ChangeOrder {
        var move = Conversion.order(for: id, safetyCopies: safetyCopies)
        move.accepted = risks
        var order = ChangeOrder.convert(move, aim: .finish)
        order.words = Words(verb: "rebuild", inProgress: "Rebuilding", queue: order.target.name, button: "Finish")
        order.words.question = "Finish the interrupted change?"
        return order
    }
}

extension QueueEdit {
    /// The new values, and the policy that is changed.
    fileprivate var logged: [String: JSONValue] {
        var logged = Dictionary(uniqueKeysWithValues: changes.map { ($0.setting.rawValue, $0.new ?? .null) })
        logged["policy"] = policyChange.map { .string($0.id.name) }
        if let rebuild { logged["arguments"] = .object(rebuild.newArguments) }
        return logged
    }

    /// - Throws: `notBegun` if the same request would now be carried out differently. A policy is replaced as a whole,
    ///   so the edit would undo another client's change, or copy keys that are out of date.
    @Sendable
    fileprivate func readBlastRadius(_ source: PlanSource, _ effects: SideEffects) async throws(EndpointError)
        -> BlastRadius
    {
        let queue = try await EditableQueue.read(id, at: source.endpoint)
        guard let queue, (try? QueueEdit(queue, request)) == self else {
            throw .notBegun(
                "the edit", reason: "the queue's settings have changed since they were read; start the edit again")
        }
        let sentences = [decision, policySentence(queueCount: effects.queuesUnderSetPolicies)].compactMap { $0 }
        var radius = BlastRadius { _ in sentences }
        if needsRebuild { radius.details = effects.planDetails }
        if let name = policyChange?.id.name, !abandonedTypes.isEmpty {
            let types = abandonedTypes.map { $0 == .stream ? "streams" : "\($0) queues" }.joined(separator: " and ")
            let sentence = "The policy \(name) will no longer apply to any \(types), which lack one of its new keys."
            radius.cautions.append(Caution(.policyStopsApplying(to: abandonedTypes), sentence))
        }
        return radius
    }

    private var decision: String {
        guard !changes.isEmpty else { return "\(id.name) already has these settings." }
        let clauses = changes.map { change in
            let texts = [change.old, change.new].map { $0 == nil ? "none" : change.setting.text(of: $0) }
            return "\(change.setting.rawValue) from \(texts[0]) to \(texts[1])"
        }
        let way = needsRebuild ? "An argument changes, so the queue is rebuilt." : "A policy does that at once."
        return "Changes \(clauses.joined(separator: ", ")). \(way)"
    }

    /// `queueCount` is the number of queues under the policy; nil if it is unknown.
    private func policySentence(queueCount: Int?) -> String? {
        guard let policyChange else { return nil }
        let name = policyChange.id.name
        if policyChange.new == nil { return "Clears the policy \(name), which has no key left." }
        if let detachedFrom {
            // Without a rebuild, the side effects say that already.
            let consequence = needsRebuild ? ", and no longer follows \(detachedFrom)" : ""
            return "\(id.name) gets the policy \(name), a copy of \(detachedFrom)\(consequence)."
        }
        if changesSharedPolicy {
            let queues = queueCount?.counting("queue") ?? "an unknown number of queues"
            return "Changes the shared policy \(name), which applies to \(queues)."
        }
        return "\(policyChange.old == nil ? "Adds" : "Changes") the policy \(name), which applies to this queue only."
    }
}
