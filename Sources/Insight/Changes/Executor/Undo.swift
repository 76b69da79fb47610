package import WarrenManagementModel
package import WarrenMessagesModel

/// The changes that undo another change.
package struct Undo: Sendable {
    /// The object that the undo restores.
    package let target: ObjectID
    /// What the undo key does, for the status message: "declares it again".
    package let hint: String
    /// The title, the button and the text of the confirmation.
    package let question: String
    package let button: String
    package let sentences: [String]
    /// The first change restores the object. The others are sent only if the first one succeeds.
    package var steps: [ChangeOrder]
    /// Why it cannot be done; nil if it can.
    package var refusal: String?

    package init(
        target: ObjectID, hint: String, question: String, button: String, sentences: [String], steps: [ChangeOrder],
        refusal: String? = nil
    ) {
        self.target = target
        self.hint = hint
        self.question = question
        self.button = button
        self.sentences = sentences
        self.steps = steps
        self.refusal = refusal
    }

    /// Whether completing this undo makes `other` unnecessary. If `other` restores a different safety copy, it is still
    /// needed, because that copy holds different messages.
    package func supersedes(_ other: Undo) -> Bool {
        guard other.target == target else { return false }
        let restoreSteps = other.steps.filter { $0.restore != nil }
        return restoreSteps.allSatisfy { steps.contains($0) }
    }

}

extension ChangeOrder {
    /// The move with which this order restores messages from a file; nil if it does something else.
    package var restore: MoveOrder? {
        guard let move = request as? MoveOrder, move.isRestore else { return nil }
        return move
    }
}
