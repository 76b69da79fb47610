import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit

/// The consequences of submitting the open form. They are read from the broker while the user fills the form in.
struct FormPreview: Sendable {
    let consoleOrder: ConsoleOrder
    let ticket: Ticket
    var lookup = ConfirmDialog.Lookup.pending
}

extension Form {
    /// The change that the form would send with its current values; nil if the values are invalid or the change has no
    /// preview.
    fileprivate var previewed: ConsoleOrder? {
        guard case .change(let consoleOrder)? = try? make(fields), consoleOrder.hasPreview else { return nil }
        return consoleOrder
    }
}

extension ConsoleState {
    /// Requests the preview of the open form when the form opens, and again whenever the user pauses after an edit.
    mutating func requestFormPreview() -> [Effect] {
        guard let form = dialog as? Form else {
            formPreview = nil
            return []
        }
        guard let consoleOrder = form.previewed, formPreview?.consoleOrder != consoleOrder else { return [] }
        let hasJustOpened = form.openedAt == now
        let hasUserPaused = now - inputAt >= Self.restTime
        guard hasJustOpened || hasUserPaused else { return [] }
        let ticket = nextTicket()
        formPreview = FormPreview(consoleOrder: consoleOrder, ticket: ticket)
        return [.reread(ticket, consoleOrder)]
    }

    /// The plan that the form has shown for long enough to read it, so that no confirmation dialog is needed; nil if there
    /// is none. If the change may delete messages, the user must also have pressed Enter on the submit button rather than
    /// in a field.
    func previewedRadius(of consoleOrder: ConsoleOrder, in form: Form) -> BlastRadius? {
        guard formPreview?.consoleOrder == consoleOrder, case .known(let radius)? = formPreview?.lookup,
            !radius.needsTypedName, radius.harms.isEmpty
        else { return nil }
        if radius.isHarmless { return radius }

        let wasShownLongEnough = now - radius.readAt >= .confirmDelay
        guard wasShownLongEnough else { return nil }

        // An unknown number of lost messages (nil) also counts as a possible deletion.
        let mayDeleteDirectly = radius.lostMessages != 0
        let mayDelete = mayDeleteDirectly || radius.effects.lostMessages > 0
        let isSubmitButtonFocused = form.focus == form.submit
        return isSubmitButtonFocused || !mayDelete ? radius : nil
    }

    /// The lines below the fields of a form: its summary, followed by what submitting it would do.
    func previewLines(of form: Form, width: Int) -> [DialogLine] {
        let summary = form.summary.flatMap { DialogLine.wrap($0, .text, width) }
        guard let consoleOrder = form.previewed else { return summary }
        let lookup = formPreview?.consoleOrder == consoleOrder ? formPreview?.lookup : nil
        return switch lookup {
        // The decision is left out, because it repeats the form's summary.
        case .known(let radius): summary + consequenceLines(of: radius, listsHarms: true, width: width)
        case .failed(let error): summary + DialogLine.wrap(error.reason.capitalizedFirst + ".", .dim, width)
        case .pending, nil: summary + [.text("Checking the queues …", .dim)]
        }
    }
}
