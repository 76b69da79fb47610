import WarrenBasics
package import WarrenManagementModel

extension MoveOrder.Target {
    package var words: String {
        switch self {
        case .queue(let name): name
        case .exchange(let name): "exchange \(name.isEmpty ? "(default)" : name)"
        case .origin: "their origin"
        case .file(let path): path
        case .nowhere: "nowhere"
        }
    }
}

extension MoveOrder {
    /// The verbs for the order, such as "move from" and "moving".
    package var verbs: (plain: String, inProgress: String) {
        if isRestore { return ("restore to", "restoring") }
        let isCopy = keeps
        if publishes { return isCopy ? ("copy from", "copying") : ("move from", "moving") }
        return target == .nowhere ? ("drop from", "dropping from") : ("save from", "saving")
    }

    /// What the order does, in whole sentences.
    package var summary: String {
        sentence + (rate.map { " The rate is at most \($0.counting("message")) a second." } ?? "")
    }

    private var sentence: String {
        if case .file(let file) = source {
            return "The messages of \(file.path) are published to the end of the queue. The file stays."
        }
        let messages =
            if source != .queue {
                count.counting("message")
            } else if count == Self.all {
                "the ready messages"
            } else {
                "up to \(count.counting("message"))"
            }
        let filter = selection.isEmpty ? "" : " with \(selection.text)"
        let isCopy = keeps
        if target == .origin, !isCopy {
            let amount = source == .queue ? messages : "up to \(messages)"
            return "Send \(amount)\(filter) back to where they failed."
        }
        let verb = isCopy ? "Copy" : "Move"
        return "\(verb) \(messages)\(filter) to \(target.words)."
    }

    /// The part of a result that says why the reading has stopped, and how to go on.
    package func unreadRest(because reason: String) -> String {
        let option = AcceptedRisk.Kind.lostMessages.option(for: [from.name])
        let needsNewFile = if case .file = target { keeps } else { false }
        let offer = "; \(option) reads on" + (needsNewFile ? ", into a new file" : "")
        let advice = accepted.contains(.lostMessages) ? "" : offer
        return "the rest was not read: \(reason)\(advice)"
    }

    /// Whether a description of the order names the target as well as the queue.
    package var namesTarget: Bool { !isRestore && target != .nowhere }
}

extension MoveTally {
    /// How many destinations the result lists by name. If there are more, only their number is given, because a long
    /// list would push the warnings off the screen.
    private static let maxListedDestinations = 3

    /// The result of the move, as the end of a sentence.
    package func summary(for order: MoveOrder) -> String {
        var parts = [headline(order)]
        // Only a move by a shovel has an estimated count, and a shovel replaces the routing key.
        if isEstimate { parts.append("their routing key is now \(order.target.words)") }
        for reason in StayReason.allCases {
            guard let count = staying[reason] else { continue }
            let names = reason == .tooLarge ? " (\(oversized.joined(separator: ", and ")))" : ""
            parts.append(reason.clause(count: count) + names)
        }
        if delayed > 0 { parts.append("\(delayed.grouped) cannot be read yet, because the queue delays them") }
        if let missingField { parts.append(missingField) }
        parts += clausesAboutUnsearchedMessages(order)
        parts += caveats.clauses
        if unsure > 0, order.target != .nowhere { parts.append("up to \(unsure.grouped) may be duplicated") }
        parts += atRisk.map(\.clause)
        parts += returning.clauses
        if let problem { parts.append(problem) }
        if let nextLine { parts.append("rerun the restore to resume at line \(nextLine)") }
        let hasOnlyHeadline = parts.count == 1
        if moved == 0, !isEstimate, hasOnlyHeadline { parts.append(reasonWhyNothingMoved(order)) }
        return parts.joined(separator: "; ")
    }

    /// The first clause of the result, such as "3 messages restored from line 7 on".
    private func headline(_ order: MoveOrder) -> String {
        var text = "\(moved.counting("message")) \(pastTenseVerb(for: order))"
        if isEstimate { text = moved > 0 ? "about \(text) by a shovel" : "done by a shovel; no count is available yet" }
        if let firstLine, firstLine > 1 { text += " from line \(firstLine) on" }
        if !destinations.isEmpty {
            let list =
                destinations.count > Self.maxListedDestinations
                ? ["to \(destinations.count.grouped) queues"] : MoveNotice.destinations(destinations)
            text += " (\(list.joined(separator: ", ")))"
        }
        return text
    }

    private func pastTenseVerb(for order: MoveOrder) -> String {
        let isCopy = order.keeps
        let removedOriginal = !isCopy && moved != 0
        return switch order.target {
        case .nowhere: "dropped"
        case .file: isCopy ? "saved" : "saved and removed"
        case _ where order.isRestore: "restored"
        case _ where order.body != nil:
            removedOriginal ? "published with the new body; the original is removed" : "published with the new body"
        default: isCopy ? "copied" : "moved"
        }
    }

    private func clausesAboutUnsearchedMessages(_ order: MoveOrder) -> [String] {
        guard beyondLimit > 0 else { return [] }
        let limit = HoldStatus.maxMessages.grouped
        var parts = ["\(beyondLimit.grouped) were not searched: at most \(limit) or 64 MiB can be held"]
        if !order.selection.isEmpty {
            parts.append("to search all of them, use 'warren messages save --take' and then 'restore --only'")
        }
        return parts
    }

    private func reasonWhyNothingMoved(_ order: MoveOrder) -> String {
        if order.isRestore { return "the file has none left to restore" }
        return order.selection.isEmpty ? "the queue has no ready messages" : "no message matches the filter"
    }

    /// Whether every selected message was moved.
    package var isComplete: Bool {
        let onlyUnselectedStay = staying.keys.allSatisfy { $0 == .unselected }
        let hasSeenAll = beyondLimit == 0 && delayed == 0 && nextLine == nil
        return problem == nil && unsure == 0 && hasSeenAll && onlyUnselectedStay && !returning.isUnproven
    }
}

extension MoveOrder {
    /// The settings of the order, for the action log.
    package var logged: [String: JSONValue] {
        var logged: [String: JSONValue] = ["count": count == Self.all ? "all" : .integer(count)]
        if case .file(let file) = source { logged["from"] = .string(file.path) }
        if target != .nowhere { logged["keeps"] = .bool(keeps) }
        logged["rate"] = rate.map(JSONValue.integer)
        if namesTarget { logged["to"] = .string(target.words) }
        return logged
    }
}
