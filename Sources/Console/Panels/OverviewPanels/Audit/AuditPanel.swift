import WarrenAudit
import WarrenBasics
package import WarrenConsoleKit
import WarrenDrillModel
import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// The paths on which messages can be lost, with the changes that prevent the loss.
package struct AuditPanel: ListPanel {
    package static let title = PanelTitle(
        tab: "Audit", summary: "where messages can be lost, and the change that prevents it")
    package static let polls: Set<Resource> = [.list(AuditResults.list)]
    package static let actions = PanelActions(both: [.fix, .showDrill])

    package static let listing = Listing(
        auditColumns, firstOrder: ListOrder(key: 2),
        emptyHint: "The broker has no queue to audit.",
        items: { $0.monitor[AuditResults.list].map(\.page) }, ref: { $0.ref }, unlisted: { _ in nil },
        rows: { items, _ in items.map(auditRow) })

    package init() {}

    package static func write(_ state: any PanelContext, to document: inout SnapshotDocument) {
        document.add("audit", state.monitor[AuditResults.list].value?.report.json)
    }

    /// Describes a finding: what is lost and on which path, the remedy, and the drill that shows the loss. Any other
    /// row gets a single paragraph.
    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let item = state.auditItem(ref) else { return nil }
        var detail = ObjectDetail()
        detail.needsWholeWidth = true
        let marginColumns = 6
        let minWrapWidth = 10
        let maxParagraphLines = 20
        func add(_ text: String, _ role: ThemeRole = .text, opens: ObjectRef? = nil) {
            let width = max(minWrapWidth, state.panelSize.columns - marginColumns)
            let lines = TextWidth.wrap(text, width, limit: maxParagraphLines)
            let link = opens.map { ObjectDetail.Link(opens: $0) }
            detail.lines += lines.enumerated().map { index, line in .row(line, role, index == 0 ? link : nil) }
        }
        guard let finding = item.finding else {
            let isAboutQueue = item.grade != nil
            add(item.summary, opens: isAboutQueue ? .queue(ref.id) : nil)
            return detail
        }
        let grade = item.grade.map { " The queue's grade is \($0.rawValue)." } ?? ""
        add("\(finding.severity.rawValue.capitalizedFirst): \(finding.loss)\(grade)", finding.severity.role)
        detail.lines += pathLines(of: finding, vhost: ref.id.vhost)
        detail.head("THE CHANGE")
        add(finding.remedy)
        if !finding.changes.isEmpty {
            let steps = finding.changes.map(\.sentence).joined(separator: " ")
            add("\(state.keyName(of: .fix)) makes the change, after a confirmation. \(steps)", .dim)
        }
        let drill = finding.rule.drill
        add(
            "\(state.keyName(of: .showDrill)) opens the drill \(drill.rawValue), which shows the loss.", .dim,
            opens: .drill(drill))
        return detail
    }

    /// The path on which messages are lost, with each step indented under the previous one.
    private static func pathLines(of finding: Finding, vhost: String) -> [ObjectDetail.Line] {
        finding.path.steps.enumerated().map { depth, step in
            let id = ObjectID(vhost: vhost, name: step.name)
            let opens: ObjectRef? =
                switch step.kind {
                case .queue: .queue(id)
                case .exchange: .exchange(id)
                default: nil
                }
            let maxIndentLevels = 6
            var arrow = ""
            if depth > 0 {
                let indent = String(repeating: " ", count: min(depth - 1, maxIndentLevels) * 2 + 1)
                let label = step.via.isEmpty ? "" : "(\(step.via))"
                arrow = "\(indent)└─\(label)→ "
            }
            let text = arrow + (step.isWeak ? "\(Path.mark) " : "") + step.title
            return .row(text, step.isWeak ? finding.severity.role : .dim, opens.map { .init(opens: $0) })
        }
    }

    /// The list, with the broker's grade and the path of the selected finding in its border.
    package static func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        ObjectListView.draw(state, &canvas)
        guard state.list.opened == nil, let results = state.monitor[AuditResults.list].value else { return }
        let box = state.listLayout.box
        canvas.putInCorner([results.headline, results.grade], results.report.grade?.role ?? .warning, of: box)
        guard let path = state.auditItem(state.list.selection)?.finding?.path else { return }
        // At each end of the border, the corner, a dash and a space take three columns.
        let borderColumns = 6
        let drawing = TextWidth.cutMiddle(path.drawing, box.columns - borderColumns)
        canvas.putInBorder([(drawing, .title)], column: 2, row: box.endRow - 1, of: box)
    }
}

private let auditColumns: [Column<AuditResults.Item>] = [
    .searched(\.ref.name),
    .name("OBJECT", 21, "the queue, exchange, client or node that has the weakness", \.title).keptWhole,
    .text(
        "GRADE", 5, 2, "the queue's grade: A no findings, B notes, C a warning, D several, F critical",
        \.grade?.rawValue
    )
    .field("grade", "the grade of its queue, A to F").styled { $0.grade?.role ?? .dim },
    .count(
        "SEVERITY", 9, 0, "critical: lost now or at a restart; warning: after a rare event; note: probably intended",
        \.level.rank
    ).aligned(right: false).written(\.level.word).styled(\.level.role).id("severity"),
    .field("severity", "critical, warning or note", text: \.finding?.severity.rawValue),
    .text("RULE", 28, 0, "the kind of weakness; warren audit --list-rules explains each", \.finding?.rule.rawValue)
        .field("rule", "the rule that found it").written { $0.finding?.rule.rawValue ?? "" },
    .text("FIX", 3, 1, "yes: the console can make the change; otherwise a client must change") {
        $0.hasFix ? "yes" : ""
    }.styled(.key).id("fix"),
    .field("fix", "whether the console can fix it", flag: \.hasFix),
    .text("VHOST", 8, 3, "the vhost it is in", \.ref.id.vhost).field("vhost", "its vhost").minTableWidth(100),
    .text("WHAT IS LOST", 60, 4, "what is lost, and when", \.summary).minTableWidth(150).wider((200, 110))
        .drawn { TextWidth.cutEnd($0.summary, $1) }.styled(.dim).id("loss"),
]

extension Severity {
    var role: ThemeRole {
        switch self {
        case .critical: .critical
        case .warning: .warning
        case .note: .text
        }
    }
}

extension Grade {
    fileprivate var role: ThemeRole {
        switch self {
        case .f: .critical
        case .c, .d: .warning
        case .a, .b: .good
        }
    }
}

extension AuditResults.Item {
    fileprivate var hasFix: Bool { finding?.changes.isEmpty == false }

    fileprivate var title: String {
        switch content {
        case .finding(let finding): finding.subject.title
        case .remark: "this audit"
        case .safe(let queue): "queue \(queue.name)"
        }
    }

    /// How serious the item is; the most serious has rank 0.
    fileprivate var level: (rank: Int, word: String, role: ThemeRole) {
        switch content {
        case .finding(let finding):
            let moreSevereCount = Severity.allCases.count { $0 > finding.severity }
            return (moreSevereCount, finding.severity.rawValue, finding.severity.role)
        case .remark: return (3, "remark", .dim)
        case .safe: return (4, "none", .good)
        }
    }

    fileprivate var summary: String {
        switch content {
        case .finding(let finding): finding.loss
        case .remark(let text, _): text
        case .safe: "No rule found a way for this queue to lose messages."
        }
    }
}

private func auditRow(_ item: AuditResults.Item) -> Row<AuditResults.Item> {
    let severity = item.finding?.severity
    return Row(item.ref, item, words: item.summary, role: severity?.role ?? .dim, isUrgent: severity == .critical)
}
