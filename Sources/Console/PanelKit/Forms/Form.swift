package import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenMonitor
package import WarrenTerminal

/// A form: text fields, choices and switches, one below the other.
///
/// Submitting a valid form produces a ``FormSequel``. Text fields can complete names from the monitor's lists.
///
/// Its fields come from `Form+Field.swift`, each with a key from `FieldKey+All.swift`. `KnownSettings` lists the
/// arguments and policy keys that forms complete and check.
package struct Form: Sendable {
    /// What is wrong with the form, and in which field.
    package struct Problem: Error, Hashable {
        package var field: FieldKey
        package var text: String

        package init(_ field: FieldKey, _ text: String) {
            self.field = field
            self.text = text
        }
    }

    /// What a form shows on the line of a field, besides its value.
    package struct Annotation: Sendable {
        /// The value that the field began with; nil unless it has changed.
        let oldValue: String?
        let note: String

        package init(oldValue: String?, note: String) {
            self.oldValue = oldValue
            self.note = note
        }
    }

    package let title: String
    /// Shown below the fields.
    package let warning: String?
    /// The label of the submit button.
    package let verb: String
    package var fields: [Field]
    /// Whether the action that the form starts connects over AMQP. If so, the form shows the AMQP address.
    package private(set) var usesAMQP = false
    /// Whether the form affects the broker that is on the screen. False for a form about another broker.
    package var changesBroker = true
    /// Sentences that describe the change. They are shown below the fields.
    package var summary: [String] { summarize(fields) }
    private var summarize: @Sendable ([Field]) -> [String] = { _ in [] }
    private(set) var annotate: @Sendable ([Field]) -> [FieldKey: Annotation] = { _ in [:] }
    package private(set) var openedAt: Duration
    /// The index of the focused field. The Cancel button and the submit button follow the last field.
    package private(set) var focus = 0
    /// Whether the user has tried to submit the form. Errors are shown only after the first attempt.
    package private(set) var wasTried = false
    /// Why the broker did not accept these fields; nil if they were not sent yet.
    package private(set) var refusal: String?
    /// Validates the fields, and returns what submitting the form does.
    package let make: @Sendable ([Field]) throws(Problem) -> FormSequel

    package init(
        _ title: String, verb: String, warning: String?, fields: [Field], at now: Duration,
        sequel: @escaping @Sendable ([Field]) throws(Problem) -> FormSequel
    ) {
        self.title = title
        self.verb = verb
        self.warning = warning
        self.fields = fields
        openedAt = now
        make = sequel
        updateDerivedChoices()
    }

    /// A copy of the form with ``usesAMQP`` set.
    package var overAMQP: Self {
        var form = self
        form.usesAMQP = true
        return form
    }

    /// The same form with a ``summary``.
    package func about(_ summary: String) -> Self { about { _ in [summary] } }

    /// A copy of the form whose ``summary`` is computed from the current values of its fields.
    package func about(_ summarize: @escaping @Sendable ([Field]) -> [String]) -> Self {
        var form = self
        form.summarize = summarize
        return form
    }

    /// A copy of the form whose fields have annotations, which are computed from their current values.
    package func annotated(_ annotate: @escaping @Sendable ([Field]) -> [FieldKey: Annotation]) -> Self {
        var form = self
        form.annotate = annotate
        return form
    }

    /// The values of ``focus`` for the Cancel button and the submit button.
    package var cancel: Int { fields.count }
    package var submit: Int { fields.count + 1 }

    /// The focused field; nil on a button.
    package var focused: Field? { fields.indices.contains(focus) ? fields[focus] : nil }

    /// The broker data that the monitor must poll, so that the fields can offer names as completions.
    package var resources: Set<Resource> { Set(fields.flatMap { $0.names?.resources ?? [] }) }

    /// The error that prevents sending; nil if there is none.
    package var problem: Problem? {
        do throws(Problem) {
            _ = try make(fields)
            return nil
        } catch {
            return error
        }
    }

    /// The completions for the focused field. Each press of the right arrow key inserts the next one.
    package func completions(_ monitor: MonitorState) -> [String] { focused?.completions(fields, monitor) ?? [] }

    /// What a key press does to the form: it stays open, is cancelled, or is completed.
    package enum Outcome {
        case stays, cancelled
        case done(FormSequel)
    }

    /// Handles a key press. Enter does not submit the form until it has been open for `Duration.confirmDelay`.
    package mutating func press(_ key: Key, _ monitor: MonitorState, at now: Duration) -> Outcome {
        let isFieldFocused = focused != nil
        // In a text with several lines, the arrows move between those lines before they leave the field.
        let isVerticalArrow = key == .up || key == .down
        if isVerticalArrow, isFieldFocused, fields[focus].moveLine(key) { return .stays }
        let buttonCount = 2
        let controlCount = fields.count + buttonCount
        switch key {
        case .escape, .control("c"): return .cancelled
        case .tab, .down: focus = (focus + 1) % controlCount
        case .backTab, .up: focus = (focus - 1 + controlCount) % controlCount
        case .enter: return pressEnter(at: now)
        case .left where focus == submit: focus = cancel
        case .right where focus == cancel: focus = submit
        case .right where !completions(monitor).isEmpty:
            let completions = completions(monitor)
            fields[focus].complete(completions)
        default: if isFieldFocused { fields[focus].press(key) }
        }
        updateDerivedChoices()
        return .stays
    }

    /// Updates the choices that are derived from other fields.
    private mutating func updateDerivedChoices() {
        let currentFields = fields
        for index in fields.indices { fields[index].follow(currentFields) }
    }

    /// Cancels the form if Cancel is focused, and otherwise submits it. If a field is invalid, the form stays open and
    /// that field gets the focus.
    private mutating func pressEnter(at now: Duration) -> Outcome {
        if focus == cancel { return .cancelled }
        wasTried = true
        do throws(Problem) {
            let sequel = try make(fields)
            // The key that opened the form may still be repeating.
            guard now - openedAt >= .confirmDelay else { return .stays }
            return .done(sequel)
        } catch {
            focus = fields.firstIndex { $0.key == error.field } ?? 0
            return .stays
        }
    }

    /// Inserts a pasted text if a text field is focused.
    package mutating func paste(_ text: String) {
        if focused != nil { fields[focus].paste(text) }
        updateDerivedChoices()
    }

    /// A copy of the form to show again after the broker has rejected it. With a nil `reason`, it shows no error. The
    /// focus moves to a field and the form counts as newly opened, so that a repeating Enter key does not submit it
    /// again.
    package func refused(_ reason: String?, at now: Duration) -> Self {
        var form = self
        form.refusal = reason
        form.openedAt = now
        // The broker's reason often names the argument that it rejected, so focus the field that has that argument.
        func hasRejectedArgument(_ field: Field) -> Bool {
            guard let reason else { return false }
            let arguments = field.text.split(separator: " ").filter { $0.contains("=") }
            let names = arguments.map { argument in argument.prefix { $0 != "=" } }
            return names.contains { reason.contains($0) }
        }
        form.focus = fields.lastIndex(where: hasRejectedArgument) ?? 0
        return form
    }
}
