import ManagementModel
import Monitor
import Terminal

/// One line for each problem: what, since when, and the key that mends it.
struct AttentionBox: BoxView {
    /// A narrower box gives each problem two lines.
    private static let oneLineWidth = 66

    private let state: ConsoleState
    private let items: [Attention.Item]
    /// Why the figures are old, above the problems.
    private let trouble: [String]
    private let height: Int

    init(_ state: ConsoleState) {
        let width = state.panelSize.columns - 4
        (self.state, items) = (state, state.attention.items)
        trouble = state.problem.map { TextWidth.wrap($0, width - 2, limit: 3) } ?? []
        height = width < Self.oneLineWidth ? 2 : 1
    }

    var wantedRows: Int { max(1, trouble.count + items.count * height) }
    var targets: [ObjectRef] { state.attention.targets }

    func slots(_ size: Size, selected: ObjectRef?) -> [Slot] {
        rows(size, from: trouble.count, height: height, selected: selected)
    }

    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        let more = items.count - slots.count
        return TitledBox(
            "Needs attention", count: items.isEmpty ? nil : Figures.exact(items.count),
            note: more > 0 ? "\(Figures.exact(more)) more" : nil)
    }

    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        for (row, line) in trouble.enumerated() {
            canvas.put((row == 0 ? "✖ " : "  ") + line, .critical, column: 0, row: row)
        }
        if items.isEmpty, trouble.isEmpty { canvas.put(allClear, row: 0) }
        let width = canvas.size.columns
        let shown = slots.compactMap { slot in items.first { $0.opens == slot.ref } }
        let names = shown.map { $0.opens.panel == .nodes ? state.nodeNames.fit($0.name, 16) : $0.name }
        let ages = shown.map { state[OverviewPanel.self].clock.age(of: $0, at: state.viewedAt) }
        let remedies = shown.map { hints($0).prefix(width < 110 ? 1 : 2) }
        let keys = remedies.widest { $0.map { "\($0.key) \($0.label)" }.joined(separator: "  ") }
        let end = width - keys - 2 - max(3, ages.widest { $0 })
        // The name gives way to the words, down to a part that can still be recognized.
        let name = min(names.widest { $0 }, height == 2 ? end - 3 : max(12, end - 5 - shown.widest(\.brief)))
        for (place, item) in shown.enumerated() {
            let (row, isOld) = (slots[place].area.row, state.showsOldFigures)
            let role = isOld ? .stale : item.role
            canvas.put(item.role == .critical ? "✖" : "▲", role, column: 0, row: row)
            canvas.put(names[place], role, column: 2, row: row, cell: name, alignsRight: false)
            let (start, limit) = height == 2 ? (0, width) : (name + 4, end - 1)
            let words: [Phrase] = [
                (state.nodeNames.fit(item.brief, limit - start), isOld ? .stale : .text), (item.advice, .dim),
            ]
            canvas.put(words, column: start, row: row + height - 1, end: limit, gap: 3)
            canvas.put(ages[place], .dim, endingAt: width - keys - 2, row: row)
            var pen = width - keys
            for hint in remedies[place] {
                pen = canvas.put([(hint.key, .key), (hint.label, .dim)], column: pen, row: row, gap: 1) + 1
            }
        }
    }

    /// The keys that mend a problem and are possible once it is selected; else the key that opens its object.
    private func hints(_ item: Attention.Item) -> [KeyHint] {
        guard !state.isSnapshot else { return [] }
        var selected = state
        selected[OverviewPanel.self].select(item.opens, in: .attention)
        let possible = item.remedies.filter { selected.refusal(of: $0) == nil }
        return (possible.isEmpty ? [.open] : possible).map { action in
            (state.keyName(of: action), action == .move && item.hasDeadLetters ? "send back" : action.label)
        }
    }

    /// Green only if everything was seen.
    private var allClear: [Phrase] {
        let monitor = state.monitor
        if let absence = monitor.queues.absence { return [(absence, .dim)] }
        if let gap = monitor.ratesGap {
            return [("No problem seen.", .text), ("Losses would not show: \(gap).", .dim)]
        }
        guard monitor.hasCheckedAllQueues else {
            return [("No problem seen.", .text), ("Only the fullest and the busiest queues are checked.", .dim)]
        }
        return [("✓ Nothing.", .good), ("No queue drops messages, and no consumer is stuck.", .dim)]
    }
}
