/// The result of a change, or a note: shown above the footer until the next one, or until it expires.
package struct StatusMessage: Hashable, Sendable {
    /// How the change ended.
    package enum Outcome: Hashable, Sendable {
        /// It has not ended yet.
        case pending
        case accepted
        /// The change did less than was requested, or nothing.
        case warning
        /// The change failed, or its result is unknown.
        case failed
        /// A message that is not about a change.
        case note
    }

    package var outcome: Outcome
    package var text: String

    package init(outcome: Outcome, text: String) {
        self.outcome = outcome
        self.text = text
    }

    package static func note(_ text: String) -> StatusMessage { StatusMessage(outcome: .note, text: text) }

    /// Whether it is a warning or a failure.
    package var isBadNews: Bool { outcome == .warning || outcome == .failed }

    /// How long the message is shown once its outcome is known.
    package var lifetime: Duration { isBadNews ? .seconds(120) : .seconds(20) }

    /// The message as it is drawn, with a sign for its outcome.
    package var footnote: Footnote {
        let (sign, role): (String, ThemeRole) =
            switch outcome {
            case .pending: ("…", .text)
            case .accepted: ("✓", .good)
            case .warning: ("▲", .warning)
            case .failed: ("!", .critical)
            case .note: ("·", .dim)
            }
        // A success colours only its sign.
        let textRole: ThemeRole = role == .good ? .text : role
        return Footnote(text, textRole, sign: (sign, role))
    }
}
