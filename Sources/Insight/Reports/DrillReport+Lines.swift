import WarrenBasics
internal import WarrenDiagnosis
package import WarrenDrillModel
import WarrenManagementModel

/// A report as lines, for the panel and for `warren drill run`.
extension DrillReport {
    /// The drill's verdict and the number of skipped experiments, or the current step while the drill runs.
    package var summary: String {
        guard let verdict else { return "running, step \(max(1, checks.count))" }
        let skippedCount = checks.count { $0.verdict == .skipped }
        let heldCount = checks.count { $0.verdict == .holds }
        if verdict == .skipped, heldCount > 0 { return "mostly skipped" }
        if verdict == .holds, skippedCount > 0 { return verdict.rawValue + ", \(skippedCount) skipped" }
        return verdict.rawValue
    }

    /// The style in which a line is drawn. The verdict is nil for a step that is still running.
    package enum Tone { case plain, dim, verdict(DrillReport.Conclusion?) }

    /// Formats the experiments and problems as lines of `width` columns. `wrap` breaks a text at a number of columns.
    package func lines(width: Int, wrap: (String, Int) -> [String]) -> [(text: String, tone: Tone)] {
        /// A text after a label. Continuation lines are indented by the label's width.
        func labelled(_ label: String, _ text: String, _ tone: Tone) -> [(text: String, tone: Tone)] {
            let minTextWidth = 10
            let indent = String(repeating: " ", count: label.count)
            return wrap(text, max(minTextWidth, width - label.count)).enumerated().map { index, line in
                ((index == 0 ? label : indent) + line, tone)
            }
        }
        var lines: [(text: String, tone: Tone)] = []
        for check in checks {
            // A step without a verdict is still running, unless the drill has ended.
            let hasDrillEnded = verdict != nil
            let verdictIfMissing: DrillReport.Conclusion? = hasDrillEnded ? .unfinished : nil
            let stepVerdict = check.verdict ?? verdictIfMissing
            lines.append(("", .plain))
            lines += labelled(
                "", "\(stepVerdict?.rawValue.uppercased() ?? "RUNNING"): \(check.claim)", .verdict(stepVerdict))
            if check.verdict != nil { lines += labelled("  did  ", check.did, .dim) }
            if stepVerdict == .skipped {
                lines += labelled("  why  ", check.saw, .dim)
            } else {
                lines += labelled("  saw  ", check.saw, .plain)
            }
            let tableIndent = "       "
            let tableLines = check.table?.lines(width: width - tableIndent.count) ?? []
            for (index, line) in tableLines.enumerated() {
                let isHeading = index == 0
                lines.append((tableIndent + line, isHeading ? .dim : .plain))
            }
        }
        for problem in problems { lines += [("", .plain)] + labelled("", problem, .verdict(.fails)) }
        return lines
    }
}

extension DrillReport.Table {
    /// The minimum and maximum width of the longest bar, in columns. If the minimum does not fit, no bars are drawn.
    private static let minBar = 5
    private static let maxBar = 40

    /// The headings and the rows, with bars if there is room. Columns of numbers are right-aligned.
    fileprivate func lines(width: Int) -> [String] {
        let gap = "  "
        let numberColumns = heads.indices.filter { column in
            rows.allSatisfy { Self.isNumber($0.dropFirst(column).first ?? "") }
        }
        return PlainTable.padded([heads] + rows, rightAligned: Set(numberColumns)).enumerated().map {
            lineIndex, cells in
            var line = cells
            // The first line holds the headings. Its row index is -1, for which there is no bar.
            let rowIndex = lineIndex - 1
            let roomForBar = width - line.count - gap.count
            if let bar = bar(at: rowIndex, maxWidth: roomForBar) { line += gap + bar }
            return line.withoutTrailingSpaces
        }
    }

    private static func isNumber(_ cell: String) -> Bool { cell.allSatisfy { $0.isNumber || ",.× %".contains($0) } }

    /// The bar of a row; nil if the row has no value or there is too little room.
    private func bar(at index: Int, maxWidth: Int) -> String? {
        let maxValue = bars.max() ?? 0
        let barWidth = min(Self.maxBar, maxWidth)
        guard barWidth >= Self.minBar, maxValue > 0, bars.indices.contains(index), bars[index] > 0 else { return nil }
        let length = max(1, Int((bars[index] / maxValue * Double(barWidth)).rounded()))
        return String(repeating: "▇", count: length)
    }
}
