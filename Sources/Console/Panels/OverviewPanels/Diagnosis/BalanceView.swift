import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenReports
import WarrenTerminal

/// The box above the list of problems: what has become of the recent messages, and where any were lost.
struct BalanceView {
    /// A smaller panel keeps all its rows for the problems.
    private static let minPanelRows = 14
    /// The table of losses takes at most this share of the panel's rows.
    private static let tableShare = 0.2
    private static let borderRows = 2
    private static let columnGap = 2

    private let sheet: BalanceSheet
    private let losses: ArraySlice<BalanceSheet.Row>
    private let state: any PanelContext

    /// Nil if there is no room, or nothing to count.
    init?(_ state: any PanelContext) {
        guard let sheet = state.verdict.balance, !sheet.isBlank,
            state.panelSize.rows >= Self.minPanelRows
        else { return nil }
        self.sheet = sheet
        self.state = state
        losses = sheet.rows.prefix(Int(Self.tableShare * Double(state.panelSize.rows)))
    }

    var rows: Int {
        let tableRows = losses.isEmpty ? 0 : 1 + losses.count
        return Self.borderRows + 1 + tableRows
    }

    func draw(_ canvas: inout Canvas) {
        let hidden = sheet.rows.count - losses.count
        let hiddenText = "\(hidden.grouped) smaller \(hidden == 1 ? "loss" : "losses") not shown"
        let notes = [hidden > 0 ? hiddenText : nil, sheet.uncountedText].compactMap { $0 }
        let box = TitledBox(
            sheet.totals.map { "Messages of the last \($0.period)" } ?? "Messages",
            note: notes.isEmpty ? nil : notes.joined(separator: ", "))
        canvas.draw(box, in: Rect(canvas.size).top(rows)) { inside in
            if let totals = sheet.totals {
                inside.put(state.phrases(of: totals, fitting: inside.size.columns), row: 0)
            } else {
                inside.put("No queue could be counted.", .dim, column: 0, row: 0)
            }
            drawLosses(&inside)
        }
    }

    private func drawLosses(_ canvas: inout Canvas) {
        guard !losses.isEmpty else { return }
        let showsVhosts = state.pageRequest.vhost == nil && state.monitor.hasSeveralVhosts
        let table = losses.map {
            (count: $0.count.grouped, place: name(of: $0.place, withVhost: showsVhosts), how: $0.how)
        }
        let header = (count: "LOST", place: "WHERE", how: "HOW")
        let countWidth = ([header] + table).widest(\.count)
        let placeWidth = min(([header] + table).widest(\.place), canvas.size.columns / 2)
        let placeColumn = countWidth + Self.columnGap
        let howColumn = placeColumn + placeWidth + Self.columnGap
        for (row, line) in zip(1..., [header] + table) {
            let role: ThemeRole = row == 1 ? .dim : .text
            canvas.put(TextWidth.padLeft(line.count, countWidth), role, column: 0, row: row)
            canvas.put(TextWidth.cutMiddle(line.place, placeWidth), role, column: placeColumn, row: row)
            canvas.put(TextWidth.cutEnd(line.how, canvas.size.columns - howColumn), role, column: howColumn, row: row)
        }
    }

    private func name(of place: BrokerObject, withVhost: Bool) -> String {
        if place.type == .vhost { return "vhost " + place.name }
        return withVhost && !place.vhost.isEmpty ? "\(place.vhost) \(place.title)" : place.title
    }
}

extension PanelContext {
    /// The figures of a balance that fit into a line. The loss is always among them, and the others give way from the end.
    func phrases(of totals: BalanceSheet.Totals, fitting columns: Int, after prefix: [Phrase] = []) -> [Phrase] {
        let gap = 2
        var phrases = prefix + totals.figures.map { ($0.text, $0.isLoss ? lossRole : .text) }
        while phrases.count > prefix.count + 1, phrases.reduce(-gap, { $0 + TextWidth.of($1.0) + gap }) > columns {
            phrases.remove(at: phrases.count - 2)
        }
        return phrases
    }

    /// The colour of a loss: that of its worst problem, so that one which is muted or over raises no alarm.
    private var lossRole: ThemeRole {
        let places = Set(verdict.balance?.rows.map(\.place) ?? [])
        let problems = verdict.alarms.flatMap(\.problems).filter {
            places.contains($0.subject) && $0.kind.losesMessages
        }
        return problems.map(\.severity).max()?.role ?? .text
    }
}
