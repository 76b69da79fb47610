import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
import WarrenPanelKit
import WarrenTerminal

extension Dialog {
    /// The keys that show and hide the details of the consequences. `d` is a letter wherever the user can type.
    var detailKeys: [Key] { isConfirmedByY ? ["d", .control("o")] : [.control("o")] }
}

extension ConsoleState {
    /// A move or a conversion shows at most this many consequences, unless the user asks for the details.
    private static let maxFoldedImpacts = 3

    /// What follows from a decision: one line for each consequence, the remarks, and the key that shows the details. A form
    /// has no boxes for the harms, so it `listsHarms` too.
    func consequenceLines(of radius: BlastRadius, listsHarms: Bool = false, width: Int) -> [DialogLine] {
        let harms = radius.harms.map(Impact.init)
        let allImpacts = (listsHarms ? harms : []) + radius.impacts
        let isFolded = radius.details != nil && !showsDialogDetails
        let impacts =
            isFolded ? Array(allImpacts.sorted { $0.severity < $1.severity }.prefix(Self.maxFoldedImpacts)) : allImpacts
        func noteLines(_ sentences: [String]) -> [DialogLine] {
            sentences.flatMap { DialogLine.wrap($0, after: [Impact.Severity.note.sign], width) }
        }
        let remarks = radius.description(at: now).remarks
        // Where the messages go comes first.
        var lines = radius.details == nil ? [] : remarks.flatMap { DialogLine.wrap($0, .text, width) }
        lines += impacts.lines(showsDetails: showsDialogDetails, width: width)
        let notes = radius.details.map { showsDialogDetails ? $0 : [] } ?? remarks
        // The notes do not belong under LATER.
        if impacts.hasLaterOnes, !notes.isEmpty { lines.append(.empty) }
        lines += noteLines(notes)

        let hiddenCount = allImpacts.count - impacts.count
        let hasDetails = (harms + allImpacts).hasDetails || radius.details?.isEmpty == false || hiddenCount > 0
        guard hasDetails, let key = dialog?.detailKeys.first else { return lines }
        let offer =
            hiddenCount > 0 ? "show \(hiddenCount.counting("more warning")) and the details" : "show the details"
        let hint = DialogLine.phrases([
            (key.shortName, .key), ("  " + (showsDialogDetails ? "hide the details" : offer), .dim),
        ])
        return lines.isEmpty ? [hint] : lines + [.empty, hint]
    }
}
