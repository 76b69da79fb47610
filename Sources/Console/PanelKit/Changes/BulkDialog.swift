import WarrenBasics
package import WarrenChanges
package import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
package import WarrenTerminal

/// The confirmation of several changes at once. It shows their combined effect, using the numbers from the list.
package struct BulkDialog: Sendable {
    package enum Focus: Hashable, Sendable { case cancel, field, confirm, option }

    /// One way to make the changes, with or without safety copies, and its description.
    package struct Variant: Sendable {
        package let consoleOrders: [ConsoleOrder]
        /// Why the user must type the number of queues to confirm; nil if a single key press is enough.
        package var typingReason: String?
        /// Describes what the changes do. `age` says how old the figures are.
        package let words: @Sendable (_ age: String) -> [String]

        package init(
            consoleOrders: [ConsoleOrder], typingReason: String? = nil,
            words: @escaping @Sendable (_ age: String) -> [String]
        ) {
            self.consoleOrders = consoleOrders
            self.typingReason = typingReason
            self.words = words
        }
    }

    package let title: String
    package let button: String
    package private(set) var variant: Variant
    /// The variant that becomes active when the user toggles "keep a copy"; nil if the dialog has no such switch.
    package private(set) var alternative: Variant?
    package private(set) var keepsCopies = false
    /// One line for each affected object. The dialog shows these lines last, because there may be many.
    package var objects: [String] = []
    /// When the figures in the description were read; nil if it has none.
    private let listedAt: Duration?
    /// The undo that these changes carry out; nil if they are not an undo.
    package let undo: Undo?
    package let openedAt: Duration
    /// Identifies the request that reads the side effects from the broker; nil until that request is sent.
    package var ticket: Ticket?
    /// The state of the request that reads the side effects.
    package var lookup: ConfirmDialog.Lookup
    package private(set) var focus = Focus.cancel
    package private(set) var field = TextField()

    /// Creates the dialog. `alternative` is the variant that keeps safety copies, if the user may choose that.
    package init(
        _ title: String, button: String, _ variant: Variant, keepingCopies alternative: Variant? = nil,
        undo: Undo? = nil,
        listedAt: Duration? = nil, at now: Duration
    ) {
        self.title = title
        self.button = button
        self.variant = variant
        self.alternative = alternative
        self.undo = undo
        self.listedAt = listedAt
        openedAt = now
        lookup = variant.initialLookup
    }

    /// The changes to send. Once the side effects are known, they are prepared by ``ConsoleOrder/confirmed(after:)``.
    package var consoleOrders: [ConsoleOrder] {
        guard case .known(let radius) = lookup else { return variant.consoleOrders }
        return variant.consoleOrders.map { $0.confirmed(after: radius) }
    }

    /// Why the user must type the number of changes to confirm; nil if a single key press is enough.
    package var typingReason: String? {
        if case .known(let radius) = lookup, radius.needsTypedName { return "Messages may be lost" }
        return variant.typingReason
    }

    package var isConfirmedByY: Bool { typingReason == nil }

    /// Whether the side effects are known and, if it is required, the number of changes has been typed.
    package var canConfirm: Bool {
        guard case .known = lookup else { return false }
        return typingReason == nil || field.text == "\(consoleOrders.count)"
    }

    /// What the changes do, in whole sentences.
    package func phrases(at now: Duration) -> [Phrase] {
        let sideEffects: [Phrase] =
            switch lookup {
            case .pending: [("Checking for side effects …", .text)]
            // `describe` takes the age of the figures, which the side effects of a bulk change do not mention.
            case .known(let radius): radius.warningPhrases + radius.describe("").map { ($0, .text) }
            case .failed(let error): [("Could not check for side effects: \(error.message)", .text)]
            }
        let mainSentences = variant.words(Figures.age(age(at: now)))
        return mainSentences.map { ($0, .text) } + sideEffects
    }

    package func sentences(at now: Duration) -> [String] { phrases(at: now).map(\.text) }

    /// The age of the figures; nil if there are none.
    private func age(at now: Duration) -> Duration? { listedAt.map { max(.zero, now - $0) } }

    /// Whether the figures are too old to base a decision on.
    package func isOutdated(at now: Duration) -> Bool {
        guard let age = age(at: now) else { return false }
        return age > BlastRadius.maxAge
    }

    /// The controls that can currently have the focus, in tab order.
    private var focusOrder: [Focus] {
        var controls: [Focus] = [.cancel]
        if typingReason != nil { controls.append(.field) }
        controls.append(.confirm)
        if alternative != nil { controls.append(.option) }
        return controls
    }

    /// Moves the focus, toggles "keep a copy" or edits the typed number, and returns what happens to the dialog.
    package mutating func press(_ key: Key, at now: Duration) -> ConfirmDialog.Outcome {
        // The key that opened the dialog may still be repeating, so nothing confirms it during a short delay.
        let isPastDelay = now - openedAt >= .confirmDelay
        let needsTypedNumber = typingReason != nil
        switch (key, focus) {
        case (.escape, _), (.control("c"), _): return .cancelled
        case (.enter, _) where !isPastDelay: return .stays
        case (.enter, .cancel): return .cancelled
        case (.tab, _), (.down, _), (.right, .cancel): moveFocus(by: 1)
        case (.backTab, _), (.up, _), (.left, .confirm): moveFocus(by: -1)
        case (" ", .option), (.enter, .option): toggleCopies()
        case (.enter, _): return canConfirm ? .confirmed : .stays
        case ("y", _) where isConfirmedByY: return isPastDelay && canConfirm ? .confirmed : .stays
        case ("n", _) where isConfirmedByY: return .cancelled
        case (_, .field): field.handle(key)
        // The focus starts on Cancel even if the number is required, so typing a digit moves it to the field.
        case (.character(let digit), .cancel) where digit.isNumber && needsTypedNumber && isPastDelay:
            focus = .field
            field.handle(key)
        default: break
        }
        return .stays
    }

    /// Swaps the two variants. The lookup of side effects and the typed number belong to the previous one, so both
    /// start afresh.
    private mutating func toggleCopies() {
        guard let other = alternative else { return }
        alternative = variant
        variant = other
        keepsCopies.toggle()
        ticket = nil
        lookup = other.initialLookup
        field = TextField()
    }

    private mutating func moveFocus(by step: Int) {
        let position = focusOrder.firstIndex(of: focus) ?? 0
        focus = focusOrder[(position + step + focusOrder.count) % focusOrder.count]
    }
}

extension BulkDialog.Variant {
    /// The initial state of the request for side effects. If the changes cannot have any, the request is not needed.
    fileprivate var initialLookup: ConfirmDialog.Lookup {
        guard SideEffects.areRuledOut(for: consoleOrders.flatMap(\.operations)) else { return .pending }
        let emptyRadius = BlastRadius { _ in [] }
        return .known(emptyRadius)
    }
}
