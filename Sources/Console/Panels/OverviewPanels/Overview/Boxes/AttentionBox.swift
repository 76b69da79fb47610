import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenReports
import WarrenTerminal

/// The overview's list of problems. Each root cause gets a line with its headline, its object, one figure, its age and
/// the key that fixes it. Its worst effect is listed below it if there is room.
struct AttentionBox: BoxView {
    /// One line of the box: a root cause, or its worst effect.
    private struct Entry {
        let row: Int
        let sign, headline, name, figure: String
        let role: ThemeRole
        let isOld: Bool
        var age = ""
        var hint: KeyHint?
    }

    /// Identifies the line that says that there are no problems.
    private static let allClearLine = ObjectRef(.diagnosis, ObjectID(vhost: "", name: ""))
    /// An audit that is older than this is shown with its age.
    private static let oldAudit = Duration.seconds(90)
    /// In a narrower box, the name goes on a second line.
    private static let minWidthForOneLine = 54
    /// A name that is longer than this is shortened to make room for the figure.
    private static let maxNameWidth = 40
    private static let maxNodeNameWidth = 16
    private static let gap = 2
    /// The room for an age such as ">10m" and for a hint such as "M send back", with the space before each.
    private static let ageWidth = 5
    private static let usualHintWidth = 13

    private let state: any PanelContext
    /// The root causes, each with its effects.
    private let lines: [Verdict.Line]
    /// The lines above the problems that explain why the figures are old.
    private let endpointErrorLines: [String]
    /// The number of lines for each problem and each effect, 1 or 2.
    private let entryHeight: Int

    init(_ state: any PanelContext) {
        let width = state.panelSize.columns - 4
        self.state = state
        lines = state.problems.causes
        endpointErrorLines = state.problem.map { TextWidth.wrap($0, width - 2, limit: 3) } ?? []
        entryHeight = width < Self.minWidthForOneLine ? 2 : 1
    }

    /// The selectable rows: the root causes, or else the line that says that there are none.
    static func targets(_ state: any PanelContext) -> [ObjectRef] {
        guard state.problems.causes.isEmpty else { return state.problems.causeRefs }
        // Do not say that there are no problems if the data is out of date.
        return state.problem == nil ? [allClearLine] : []
    }

    /// The rows of each of the ``targets``, if the effects are shown.
    private var slotHeights: [Int] {
        guard !lines.isEmpty else { return targets.map { _ in 1 } }
        return lines.map { $0.effects.isEmpty ? entryHeight : 2 * entryHeight }
    }

    var wantedRows: Int { slotHeights.reduce(endpointErrorLines.count, +) }
    var targets: [ObjectRef] { Self.targets(state) }

    /// Lays out the rows. If they do not all fit, the list scrolls and effects get no row of their own.
    func slots(_ size: Size, selected: ObjectRef?) -> [Slot] {
        guard wantedRows <= size.rows else {
            return rows(size, from: endpointErrorLines.count, height: entryHeight, selected: selected)
        }
        var row = endpointErrorLines.count
        return zip(targets, slotHeights).map { ref, rows in
            defer { row += rows }
            return Slot(ref: ref, area: Rect(column: 0, row: row, columns: size.columns, rows: rows))
        }
    }

    /// Whether each line has room for its figure and its key. This does not depend on the figures, which keep changing.
    private func showsFigures(in width: Int) -> Bool {
        let nameWidth = min(lines.widest { state.name(of: $0.problem) }, Self.maxNameWidth)
        let textWidth = lines.widest(\.problem.headline) + nameWidth + Problem.maxFigureWidth + 3 * Self.gap
        return textWidth + Self.ageWidth + Self.usualHintWidth <= width
    }

    // MARK: The border

    /// The border's note counts the problems that do not fit. It has the figure and the key of the selected problem if
    /// its line has no room for them. The remarks and the audit's result get the room that is left.
    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        let hiddenCount = lines.count - slots.count
        let selected = showsFigures(in: size.columns) ? [] : selectionNotes(slots, width: size.columns)
        let essentials = selected + (hiddenCount > 0 ? ["\(hiddenCount.grouped) more"] : [])
        // Without problems, the remarks are inside the box.
        let wholeRemarks = lines.isEmpty ? [] : remarks
        let long = [false, true].map { wholeRemarks + auditRemark(isBrief: $0) }
        let brief = (lines.isEmpty ? [] : briefRemarks) + auditRemark(isBrief: true)
        let choices = long + (0...brief.count).map { Array(brief.dropLast($0)) }
        let notes = choices.map { (essentials + $0).joined(separator: " · ") }
        let note = notes.first { TextWidth.of($0) <= size.columns - Self.gap } ?? notes.last
        return TitledBox(
            "Needs attention", count: lines.isEmpty ? nil : lines.count.grouped,
            key: lines.isEmpty ? nil : "\(state.keyName(of: .open)) why?", note: note,
            noteRole: selected.isEmpty ? .dim : .text)
    }

    /// The selected problem's key, and its figure unless its line has that; empty if another box has the focus.
    private func selectionNotes(_ slots: [Slot], width: Int) -> [String] {
        let selection = OverviewPanel.selection(state)
        guard !state.isSnapshot, let slot = slots.first(where: { $0.ref == selection }),
            let entry = entries(in: slot).first
        else { return [] }
        let room = roomAfter(entry.name, among: slots.flatMap(entries), width: width)
        let figures = TextWidth.of(entry.figure) <= room ? [] : [entry.figure]
        return figures + (entry.hint.map { ["\($0.key) \($0.label)"] } ?? [])
    }

    /// Counts the audit's critical risks; empty if it has found none.
    private func auditRemark(isBrief: Bool) -> [String] {
        guard let (count, sampledAt) = state.monitor.criticalRisks, count > 0 else { return [] }
        let age = state.viewedAt - sampledAt
        let time = age > Self.oldAudit ? " \(Figures.wholeAge(age)) ago" : ""
        let risks = isBrief ? count.counting("risk") : "\(count.counting("critical risk")) of losing messages"
        return ["\(risks) in \(state.keyName(opening: .audit))\(time)"]
    }

    // MARK: The lines

    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        for (row, line) in endpointErrorLines.enumerated() {
            canvas.put((row == 0 ? "✖ " : "  ") + line, .critical, column: 0, row: row)
        }
        if let slot = slots.first(where: { $0.ref == Self.allClearLine }) {
            canvas.put(noProblemsText + remarks.map { ("· " + $0, .dim) }, row: slot.area.row)
        }
        draw(slots.flatMap(entries), &canvas)
    }

    /// The line of a root cause, and that of its worst effect if the slot has room for it.
    private func entries(in slot: Slot) -> [Entry] {
        guard let line = state.problem(at: slot.ref) else { return [] }
        let worstEffect = line.effects.first { $0.severity == line.severity } ?? line.effects.first
        let hasRowForEffect = slot.area.rows > entryHeight
        // Without a line of its own, an effect that is worse than its cause speaks for their common object.
        let worstOfSubject = line.problemsOfSubject.first { $0.severity == line.severity } ?? line.problem
        var cause = entry(
            hasRowForEffect ? line.problem : worstOfSubject, sign: line.severity.sign, line.severity, row: slot.area.row
        )
        cause.age = line.problem.age(at: state.viewedAt) ?? ""
        cause.hint = state.isSnapshot ? nil : hint(line)
        guard hasRowForEffect, let worstEffect else { return [cause] }
        let effect = entry(
            worstEffect, sign: "└", worstEffect.severity, row: slot.area.row + entryHeight,
            others: line.effects.count - 1)
        return [cause, effect]
    }

    private func entry(_ problem: Problem, sign: String, _ severity: Problem.Severity, row: Int, others: Int = 0)
        -> Entry
    {
        let isNode = problem.subject.type == .node
        let name = isNode ? state.nodeNames.fit(problem.title, Self.maxNodeNameWidth) : state.name(of: problem)
        let isOld = state.showsOldFigures || problem.freshness != .current
        return Entry(
            row: row, sign: sign, headline: problem.headline,
            name: others > 0 ? "\(name) and \(others.grouped) more" : name, figure: problem.figure,
            role: isOld ? .stale : severity.role, isOld: isOld)
    }

    /// Draws the entries in aligned columns: sign, headline, name, figure, age and key hint.
    private func draw(_ entries: [Entry], _ canvas: inout Canvas) {
        let width = canvas.size.columns
        let showsFigures = showsFigures(in: width)
        let hints = showsFigures ? entries.compactMap(\.hint) : []
        let hintColumn = width - hints.widest { hint in "  \(hint.key) \(hint.label)" }
        let textEnd = hintColumn - Self.ageWidth
        let nameColumn = nameColumn(of: entries)
        let figureWidth = showsFigures ? min(entries.widest(\.figure), Problem.maxFigureWidth) + Self.gap : 0
        let nameRoom = (isNameBelow ? width : textEnd - figureWidth) - nameColumn
        let nameWidth = max(0, min(entries.widest(\.name), nameRoom))
        let neighbours = state[OverviewPanel.self].dashboard.queueNames
        let names = TextWidth.cutDistinct(entries.map(\.name), nameWidth, among: neighbours)

        for (entry, name) in zip(entries, names) {
            let textRole: ThemeRole = entry.isOld ? .stale : .text
            canvas.put([(entry.sign + " " + entry.headline, entry.role)], row: entry.row)
            canvas.put(name, textRole, column: nameColumn, row: entry.row + entryHeight - 1)
            guard showsFigures else {
                drawFigureOrAge(of: entry, in: roomAfter(name, among: entries, width: width), &canvas)
                continue
            }
            canvas.put(entry.age, .dim, endingAt: hintColumn, row: entry.row)
            let figureColumn = nameColumn + nameWidth + Self.gap
            canvas.put([(entry.figure, textRole)], column: figureColumn, row: entry.row, end: textEnd)
            if let hint = entry.hint {
                canvas.put(
                    [(hint.key, .key), (hint.label, .dim)], column: hintColumn + Self.gap, row: entry.row, gap: 1)
            }
        }
    }

    private var isNameBelow: Bool { entryHeight > 1 }

    private func nameColumn(of entries: [Entry]) -> Int {
        isNameBelow ? Self.gap : entries.widest(\.headline) + 2 * Self.gap
    }

    /// The columns that a name leaves for a figure; none if the name has a line of its own.
    private func roomAfter(_ name: String, among entries: [Entry], width: Int) -> Int {
        isNameBelow ? 0 : width - nameColumn(of: entries) - TextWidth.of(name) - Self.gap
    }

    /// Fills the `room` that a name leaves at the end of its line. The figure, or its first part, outranks the age.
    private func drawFigureOrAge(of entry: Entry, in room: Int, _ canvas: inout Canvas) {
        let width = canvas.size.columns
        let firstPart = entry.figure.split(separator: ", ").first.map(String.init) ?? ""
        let figure = [entry.figure, firstPart].first { TextWidth.of($0) <= room } ?? ""
        let roomForAge = Self.ageWidth + 1
        let showsAge = figure.isEmpty || TextWidth.of(figure) + roomForAge <= room
        let figureEnd = showsAge ? width - roomForAge : width
        canvas.put(figure, entry.isOld ? .stale : .text, endingAt: figureEnd, row: entry.row)
        if showsAge { canvas.put(entry.age, .dim, endingAt: width, row: entry.row) }
    }

    /// The key hint for the first remedy that would be available if this problem were selected.
    private func hint(_ line: Verdict.Line) -> KeyHint? {
        var overview = state[OverviewPanel.self]
        overview.select(line.problem.ref, in: .attention)
        let stateWithSelection = state.with(overview)
        let remedies = line.remedies.compactMap(\.action)
        guard let remedy = remedies.first(where: { stateWithSelection.refusal(of: $0.action) == nil }) else {
            return nil
        }
        let consoleAction = remedy.action
        // Sending back uses the console's action for moving, so it needs a label of its own.
        return (state.keyName(of: consoleAction), remedy == .sendBack ? "send back" : consoleAction.label)
    }

    /// The text for a broker without problems. It is green only if everything was checked.
    private var noProblemsText: [Phrase] {
        guard lines.isEmpty else { return [] }
        let verdict = state.verdict
        if verdict.notChecked.contains(.notRead) {
            return [(state.monitor.isRecorded ? "This recording has no diagnosis." : "Checking …", .dim)]
        }
        if verdict.health == .unknown {
            // The remarks are left out if they do not fit, so this names the first gap itself.
            let reason = verdict.blindSpots.first.map { ": could not check " + $0.subject } ?? ""
            return [verdict.isChecking ? ("Checking …", .dim) : ("Health unknown\(reason).", .text)]
        }
        let isAllClear = verdict.notChecked.isEmpty && verdict.muted.isEmpty && state.monitor.status == .live
        return isAllClear ? [("✓ Nothing.", .good)] : [("No problem seen.", .text)]
    }

    /// The ``remarks`` as bare counts, the most important first.
    private var briefRemarks: [String] {
        let verdict = state.verdict
        let counts = [
            (gaps.count, "\(gaps.count.grouped) not checked"),
            (verdict.muted.count, "\(verdict.muted.count.grouped) muted"),
            (verdict.notes.count, verdict.notes.count.counting("note")),
        ]
        return counts.filter { count, _ in count > 0 }.map { _, text in text }
    }

    /// `.notRead` only means that the first answers are still to come, which gets no remark.
    private var gaps: [Gap] {
        (state.verdict.blindSpots + state.verdict.notChecked).uniqued().filter { $0 != .notRead }
    }

    /// Short texts about what was not checked, how many problems are muted, and the informational notes.
    private var remarks: [String] {
        let verdict = state.verdict
        var texts: [String] = []
        if !gaps.isEmpty {
            // The reason is long, so it is added only if little else shares the line.
            let showsReason = gaps.count == 1 && verdict.muted.isEmpty
            let subjects = gaps.map { gap in showsReason ? "\(gap.subject) (\(gap.reason))" : gap.subject }
            texts.append("not checked: " + subjects.joined(separator: "; "))
        }
        if !verdict.muted.isEmpty { texts.append("\(verdict.muted.count.grouped) muted") }
        if verdict.notes.count > 1 {
            texts.append("\(verdict.notes.count.counting("note")) in \(state.keyName(opening: .diagnosis))")
        } else if let note = verdict.notes.first {
            texts.append("\(note.problem.title): \(note.problem.summary)")
        }
        return texts
    }
}
