package import WarrenDrillModel
import WarrenManagementModel
import WarrenTerminal

/// A report as lines, for the panel and for `warren drill run`.
extension DrillReport {
    /// Its verdict, and how many experiments were skipped.
    package var summary: String {
        guard let verdict else { return "running, step \(max(1, checks.count))" }
        let (skipped, held) = (checks.count { $0.verdict == .skipped }, checks.count { $0.verdict == .holds })
        if verdict == .skipped, held > 0 { return "mostly skipped" }
        return verdict.rawValue + (skipped > 0 && verdict == .holds ? ", \(skipped) skipped" : "")
    }

    /// Its experiments and problems, in lines of some width that are safe to print.
    package func text(width: Int) -> [String] { lines(width: width).map(\.text.visible) }

    func lines(width: Int) -> [(text: String, role: ThemeRole)] {
        /// A text behind a label; further lines are indented as far.
        func labelled(_ label: String, _ text: String, _ role: ThemeRole) -> [(text: String, role: ThemeRole)] {
            TextWidth.wrap(text, max(10, width - label.count)).enumerated().map { place, line in
                ((place == 0 ? label : String(repeating: " ", count: label.count)) + line, role)
            }
        }
        var lines: [(text: String, role: ThemeRole)] = []
        for check in checks {
            let word = check.verdict ?? (verdict == nil ? nil : .unfinished)
            lines.append(("", .text))
            lines += labelled("", "\(word?.rawValue.uppercased() ?? "RUNNING"): \(check.claim)", word?.role ?? .title)
            if check.verdict != nil { lines += labelled("  did  ", check.did, .dim) }
            lines += labelled(word == .skipped ? "  why  " : "  saw  ", check.saw, word == .skipped ? .dim : .text)
            for (place, line) in (check.table?.lines(width: width - 7) ?? []).enumerated() {
                lines.append(("       " + line, place == 0 ? .dim : .text))
            }
        }
        for problem in problems { lines += [("", .text)] + labelled("", problem, .critical) }
        return lines
    }
}

extension DrillReport.Verdict {
    var role: ThemeRole {
        switch self {
        case .skipped: .dim
        case .measured, .holds: .good
        case .failsAsDocumented, .unfinished: .warning
        case .fails: .critical
        }
    }
}

extension DrillReport.Table {
    private static let maxBar = 40

    /// The heads and the rows, with bars if there is room. Columns of numbers end at the right.
    fileprivate func lines(width: Int) -> [String] {
        let all = [heads] + rows
        let columns = heads.indices.map { place -> [String] in
            let cells = all.map { $0.dropFirst(place).first ?? "" }
            let widest = cells.map(TextWidth.of).max() ?? 0
            let isNumber = cells.dropFirst().allSatisfy { $0.allSatisfy { $0.isNumber || ",.× %".contains($0) } }
            return cells.map { isNumber ? TextWidth.padLeft($0, widest) : TextWidth.padRight($0, widest) }
        }
        let most = bars.max() ?? 0
        return all.indices.map { row in
            var line = columns.map { $0[row] }.joined(separator: "  ")
            let room = min(Self.maxBar, width - TextWidth.of(line) - 2)
            if room >= 5, most > 0, bars.indices.contains(row - 1), bars[row - 1] > 0 {
                line +=
                    "  " + String(repeating: "▇", count: max(1, Int((bars[row - 1] / most * Double(room)).rounded())))
            }
            while line.last == " " { line.removeLast() }
            return line
        }
    }
}
