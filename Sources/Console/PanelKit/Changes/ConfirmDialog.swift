package import WarrenChanges
import WarrenConsoleKit
package import WarrenManagementModel
package import WarrenMessagesModel
import WarrenMonitor
package import WarrenTerminal

/// The dialog that confirms a change of one object or many.
///
/// The focus starts on Cancel, so the user confirms with `y`, or with Tab and then Enter. If many messages would be
/// lost, the user must type the object's name, or the number of objects. Neither pasted text nor a repeat of the key
/// that opened the dialog can confirm it (see `Duration.confirmDelay`).
///
/// Each harm that the verb does not name is a box that starts empty. Confirming does everything but the unticked items.
package struct ConfirmDialog: Sendable {
    /// The maximum age of the figures in the dialog. Once they are older, the object is read from the broker again.
    static let maxRadiusAge: Duration = .seconds(5)
    /// How long a new plan must have been on the screen before it counts as seen.
    package static let readingTime: Duration = .seconds(1)

    package enum Focus: Hashable, Sendable { case cancel, harm(Int), option(Int), name, confirm }

    /// Why the name must be typed: many messages would be lost, their number is unknown, or the change always asks.
    package enum TypingReason: Hashable, Sendable { case manyMessages, unknown, always }

    /// The state of the request that reads what the change would affect.
    package enum Lookup: Sendable {
        /// The broker has not answered yet.
        case pending
        /// The broker has reported what the change would affect.
        case known(BlastRadius)
        /// The request failed, so the change cannot be confirmed.
        case failed(EndpointError)

        package init(_ result: Result<BlastRadius, EndpointError>) {
            switch result {
            case .success(let radius): self = .known(radius)
            case .failure(let error): self = .failed(error)
            }
        }
    }

    package private(set) var consoleOrder: ConsoleOrder
    /// Until this time, no key confirms.
    private var armedAt: Duration
    /// What has changed since the question was first asked; nil if nothing has.
    package private(set) var notice: String?
    /// The plan that the current one has replaced.
    private var previousRadius: BlastRadius?
    private var isSecondQuestion = false
    /// Matches the broker's answer about the blast radius to this dialog's latest request.
    package var ticket: Ticket
    package private(set) var lookup = Lookup.pending
    /// Whether a request to read the object again is in flight.
    private(set) var isReadingAgain = false
    /// Whether the user has toggled an option that alters the change, and the object has not been read again since.
    private var awaitsReadAfterToggle = false
    package private(set) var focus = Focus.cancel
    package private(set) var acceptance = Acceptance()
    package private(set) var typedName = TextField()
    /// Why the name must be typed. The requirement stays if the number of messages falls later. It is lifted only if an
    /// unknown number turns out to be small.
    package private(set) var typingReason: TypingReason?
    /// Whether to tell the user that pasted text is refused.
    package private(set) var refusedPaste = false

    /// Whether the user has already submitted the change in a form. The dialog then asks only if there are side
    /// effects.
    package let followsForm: Bool

    package init(_ consoleOrder: ConsoleOrder, followsForm: Bool = false, at now: Duration, ticket: Ticket) {
        self.followsForm = followsForm
        self.consoleOrder = consoleOrder
        armedAt = now + .confirmDelay
        self.ticket = ticket
    }

    /// Asks again about an order that the executor has not carried out. `radius` is its current plan.
    package init(
        askingAgain consoleOrder: ConsoleOrder, _ radius: BlastRadius, notice: String, at now: Duration, ticket: Ticket
    ) {
        self.init(consoleOrder, at: now, ticket: ticket)
        recordLookup(.success(radius))
        self.notice = notice
        isSecondQuestion = true
        armedAt = now + Self.readingTime
    }

    /// The switches that the dialog shows. Conditions, such as "only if it is empty", appear only once the broker is
    /// known to support them. The other switches stay visible while the object is read again after a toggle.
    package var options: [ConsoleOrder.Option] {
        guard case .known(let radius) = lookup else {
            let switches = consoleOrder.options.filter { !$0.isCondition }
            return awaitsReadAfterToggle ? switches : switches.filter(\.isOn)
        }
        return consoleOrder.options.filter { radius.allowsOptions || !$0.isCondition }
    }

    /// The harms that the user can tick.
    package var harms: [Harm] { if case .known(let radius) = lookup { radius.harms } else { [] } }

    /// Whether an unticked harm keeps the whole change from being made.
    package var awaitsAcceptance: Bool {
        guard case .known(let radius) = lookup else { return false }
        return consoleOrder.order.obstacle(in: radius, accepting: acceptance) != nil
    }

    /// The index of the first unticked harm, which Space ticks while a button has the focus, unless it toggles the
    /// ``copyOption`` or the user must type the object's name.
    package var nextHarm: Int? {
        guard copyOption == nil, !focusOrder.contains(.name) else { return nil }
        return harms.firstIndex { !acceptance.covers($0) }
    }

    /// The index of the option, usually "keep a copy", that Space toggles while a button has the focus. There is no
    /// such shortcut while the user must type the object's name.
    package var copyOption: Int? {
        if focusOrder.contains(.name) { return nil }
        return options.firstIndex { !$0.isCondition }
    }

    /// The change to send, bound to the plan that the user has seen. If that was replaced a moment ago, the executor finds
    /// the difference and asks again.
    package func confirmed(at now: Duration) -> ConsoleOrder {
        guard case .known(let radius) = lookup else { return consoleOrder }
        let isUnseen = now - radius.readAt < Self.readingTime
        return consoleOrder.confirmed(after: isUnseen ? previousRadius ?? radius : radius, accepting: acceptance)
    }

    /// What the user must type if a key is not enough: the object's name, or the number of objects.
    package var textToType: String {
        if consoleOrder.isGroup { return "\(consoleOrder.steps.count)" }
        // Control characters in a name cannot be typed.
        return String(consoleOrder.target.name.unicodeScalars.filter { $0.properties.generalCategory != .control })
    }

    /// The controls that can currently have the focus, in tab order.
    package var focusOrder: [Focus] {
        var controls: [Focus] = [.cancel]
        // A switch that has made the change impossible can be turned off again.
        if case .failed = lookup { return controls + options.indices.map(Focus.option) }
        if typingReason != nil { controls.append(.name) }
        controls.append(.confirm)
        return controls + harms.indices.map(Focus.harm) + options.indices.map(Focus.option)
    }

    /// Whether `y` confirms. Once the user has begun to type a name, `y` is a letter of that name.
    package var isConfirmedByY: Bool { typingReason == nil && typedName.text.isEmpty && focusOrder.contains(.confirm) }

    /// Whether the blast radius is known and, if it is required, the object's name has been typed correctly.
    package var canConfirm: Bool {
        guard case .known = lookup, !awaitsAcceptance else { return false }
        return typingReason == nil || typedName.text == textToType
    }

    /// Whether the change can be sent without asking: the user has already submitted it in a form, and `result`, the
    /// first reading of its blast radius, shows nothing to warn about.
    package func isNeedless(after result: Result<BlastRadius, EndpointError>) -> Bool {
        guard followsForm, case .pending = lookup, case .success(let radius) = result else {
            return false
        }
        return radius.isHarmless
    }

    /// Records the result of reading the object, and updates whether its name must be typed.
    package mutating func recordLookup(_ result: Result<BlastRadius, EndpointError>) {
        isReadingAgain = false
        switch result {
        case .success(let radius):
            // The focus must not end up on another harm than the one that the user was looking at.
            if case .harm = focus, radius.harms.map(\.id) != harms.map(\.id) { focus = .cancel }
            if case .known(let previous) = lookup {
                previousRadius = previous
                if let change = radius.newConsequences(since: previous) { notice = "Meanwhile, \(change)." }
            }
            lookup = .known(radius)
            // The conditions were hidden during the request, and now reappear above the option that the user toggled.
            // Keep the focus on that option, which is the last one.
            if awaitsReadAfterToggle, case .option = focus { focus = .option(options.count - 1) }
            awaitsReadAfterToggle = false
            updateTypingReason(for: radius)
        case .failure(let error):
            lookup = .failed(error)
            focus = .cancel
            awaitsReadAfterToggle = false
        }
    }

    /// Decides whether the name must be typed, and moves the focus if the name field appears or disappears.
    private mutating func updateTypingReason(for radius: BlastRadius) {
        let previousReason = typingReason
        if radius.needsTypedName {
            typingReason = .always
        } else if radius.losesManyMessages == true {
            typingReason = .manyMessages
        } else if radius.lostMessages == nil {
            // The broker does not say how many messages would be lost.
            typingReason = previousReason ?? .unknown
        } else if previousReason == .unknown {
            // The number that was unknown has turned out to be small. Any other reason stays in force.
            typingReason = nil
        }
        // The user pressed Tab before the object was read: focus the name, which must be typed first.
        if previousReason == nil, typingReason != nil, focus == .confirm { focus = .name }
        if typingReason == nil, focus == .name { focus = .cancel }
    }

    /// Returns whether the object should be read from the broker again. If so, it also records that the request with
    /// `ticket` is in flight, and the caller must send that request.
    package mutating func beginRereadIfDue(at now: Duration, ticket: Ticket) -> Bool {
        let needsReading: Bool
        switch lookup {
        case .known(let radius): needsReading = now - radius.readAt > Self.maxRadiusAge
        case .pending, .failed: needsReading = awaitsReadAfterToggle
        }
        guard needsReading, !isReadingAgain else { return false }
        isReadingAgain = true
        self.ticket = ticket
        return true
    }

    /// What a key press does to the dialog: it stays open, is cancelled, or confirms the change.
    package enum Outcome: Hashable { case stays, cancelled, confirmed }

    /// Moves the focus, toggles an option or edits the typed name, and returns what happens to the dialog.
    package mutating func press(_ key: Key, at now: Duration) -> Outcome {
        refusedPaste = false
        // The key that opened the dialog may still be repeating, so nothing confirms it during a short delay.
        let isPastDelay = now >= armedAt
        // The key that confirmed the first question is the one that confirms the second, so it must be released first.
        let mayBeHeldDown = key == "y" || key == .enter
        if isSecondQuestion, !isPastDelay, mayBeHeldDown { armedAt = max(armedAt, now + .confirmDelay) }
        switch (key, focus) {
        case (.escape, _), (.control("c"), _): return .cancelled
        case (.tab, _), (.down, _): moveFocus(by: 1)
        case (.backTab, _), (.up, _): moveFocus(by: -1)
        case (.enter, .cancel), (.enter, .confirm), (.enter, .name):
            guard isPastDelay else { return .stays }
            if focus == .cancel { return .cancelled }
            return canConfirm ? .confirmed : .stays
        case ("y", _) where isConfirmedByY:
            return isPastDelay && canConfirm ? .confirmed : .stays
        case ("n", _) where isConfirmedByY: return .cancelled
        case (_, .name): typedName.handle(key)
        // The focus starts on Cancel even if the name is required, so typing a character moves it to the name field.
        case (.character, .cancel) where focusOrder.contains(.name) && isPastDelay:
            focus = .name
            typedName.handle(key)
        case (.right, .cancel): moveFocus(by: 1)
        case (.left, .confirm): moveFocus(by: -1)
        // Space on a button toggles the option to keep a copy, or else ticks a harm.
        case (" ", .cancel), (" ", .confirm):
            if let index = copyOption {
                focus = .option(index)
                toggleOption(at: index)
            } else if let index = nextHarm, isPastDelay {
                focus = .harm(index)
                acceptance.toggle(harms[index])
            }
        case (" ", .harm(let index)), (.enter, .harm(let index)):
            if harms.indices.contains(index) { acceptance.toggle(harms[index]) }
        case (" ", .option(let index)), (.enter, .option(let index)): toggleOption(at: index)
        default: break
        }
        return .stays
    }

    private mutating func toggleOption(at index: Int) {
        guard options.indices.contains(index) else { return }
        let option = options[index]
        consoleOrder = option.toggled()
        // A condition, such as "only if it is empty", leaves what was read about the object valid.
        if option.isCondition { return }
        // Any other option alters what the change does, so discard what was read and read the object again.
        lookup = .pending
        previousRadius = nil
        acceptance = Acceptance()
        notice = nil
        typingReason = nil
        typedName = TextField()
        // Keep the focus on the toggled option. It becomes the first one, because `options` hides the conditions
        // until the object has been read.
        focus = .option(0)
        awaitsReadAfterToggle = true
        isReadingAgain = false
    }

    /// Refuses pasted text, because the user must type the name to confirm.
    package mutating func paste(_ line: String) { refusedPaste = true }

    private mutating func moveFocus(by step: Int) {
        let controls = focusOrder
        let position = controls.firstIndex(of: focus) ?? 0
        focus = controls[(position + step + controls.count) % controls.count]
    }
}

/// Identifies a request of the console, so that its answer reaches the dialog that sent it.
package struct Ticket: Hashable, Sendable {
    package var number: Int

    package init(number: Int) { self.number = number }
}
