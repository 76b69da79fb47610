import WarrenChanges
import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

extension Dialog {
    /// The keys that show and hide the details of the consequences. `d` is a letter wherever the user can type.
    var detailKeys: [Key] { isConfirmedByY ? ["d", .control("o")] : [.control("o")] }
}

extension ConsoleState {
    /// What follows from a decision: one line for each consequence, the remarks, and the key that shows the details.
    func consequenceLines(of radius: BlastRadius, width: Int) -> [DialogLine] {
        let impacts = radius.impacts
        var lines = impacts.lines(showsDetails: showsDialogDetails, width: width)
        let remarks = radius.description(at: now).remarks
        // The remarks do not belong under LATER.
        if impacts.hasLaterOnes, !remarks.isEmpty { lines.append(.empty) }
        lines += remarks.flatMap { DialogLine.wrap($0, after: [Impact.Severity.note.sign], width) }
        guard impacts.hasDetails, let key = dialog?.detailKeys.first else { return lines }
        let label = showsDialogDetails ? "hide the details" : "show the details"
        return lines + [.empty, .phrases([(key.shortName, .key), ("  " + label, .dim)])]
    }
}
