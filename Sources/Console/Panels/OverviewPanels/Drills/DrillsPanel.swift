import WarrenBasics
import WarrenConsoleKit
import WarrenDrillModel
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenReports
import WarrenTerminal

/// Runs the experiments that test a broker's reliability, and shows their reports.
package struct DrillsPanel: ListPanel, BackgroundPanel {
    package static let title = PanelTitle(
        tab: "Drills", summary: "experiments that crash a broker and count what survives")
    package static let isPerVhost = false
    package static let actions = PanelActions(both: [.runDrill, .runDrillHere], list: [.runAllDrills])

    package static let listing = Listing(
        drillColumns, items: { Sample(value: $0.drills.entries).page() }, ref: { .drill($0.drill) },
        unlisted: { _ in nil },
        rows: { entries, _ in
            entries.map { entry in
                // Only a verdict that is worse than "holds" colours the row.
                let role = entry.report?.verdict.flatMap { $0 > .holds ? $0.role : nil }
                return Row(.drill(entry.drill), entry, words: entry.drill.claim, role: role ?? .dim)
            }
        })

    var reports = DrillReports()

    package init() {}

    /// Describes the running drill and how to stop it. The console cannot switch to another broker during a drill.
    package static func activity(_ state: any PanelContext) -> Activity? {
        guard let (drill, isHere) = state.drills.running else { return nil }
        let name = "drill \(drill.rawValue)"
        let stopHint = "\(state.keyName(of: .stopMove)) stops it"
        let line = "\(name) runs on \(isHere ? "this broker" : "a throw-away cluster")  \(stopHint)"
        return Activity(
            line: state.drills.isStopping ? "\(name): cleaning up" : line,
            onSwitch: .refuses(reason: "a drill is running; \(stopHint)"),
            stop: [change { $0.reports.isStopping = true }, .stop(.drill)])
    }

    package static func freshness(_ state: any PanelContext) -> Freshness { Freshness(state.monitor.overview) }

    /// Shows the drill's claim, followed by its last report or, if it has not run yet, by the keys that run it.
    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let entry = state.drills[ref] else { return nil }
        let borderAndMargins = 6
        let maxLineWidth = 130
        let minParagraphWidth = 10
        let width = min(state.panelSize.columns - borderAndMargins, maxLineWidth)
        func paragraph(_ text: String, _ role: ThemeRole) -> [ObjectDetail.Line] {
            TextWidth.wrap(text, max(minParagraphWidth, width)).map { .row($0, role, nil) }
        }
        var detail = ObjectDetail(lines: paragraph(entry.drill.claim, .text))
        detail.needsWholeWidth = true
        if let report = entry.report {
            if entry.isHere, !report.broker.isEmpty { detail.lines += paragraph("On \(report.broker).", .dim) }
            let reportLines = report.lines(width: width) { text, columns in TextWidth.wrap(text, columns) }
            for line in reportLines {
                detail.lines.append(line.text.isEmpty ? .empty : .row(line.text, line.tone.role, nil))
            }
        } else {
            detail.lines += paragraph(
                "\(state.keyName(of: .runDrill)) runs it on a throw-away cluster of three nodes, and cuts their power. "
                    + "\(state.keyName(of: .runDrillHere)) runs it on this broker, without the crashes.", .dim)
        }
        return detail
    }

    /// While a drill runs, the preview shows the end of its report.
    package static func preview(_ ref: ObjectRef, _ state: any PanelContext) -> Preview {
        let report = state.drills[ref]?.report
        let isRunning = report != nil && report?.verdict == nil
        return Preview(detail: detail(ref, state), showsEnd: isRunning)
    }
}

extension ObjectRef {
    static func drill(_ drill: Drill) -> ObjectRef { ObjectRef(.drills, ObjectID(vhost: "", name: drill.rawValue)) }
}

private let drillColumns: [Column<DrillReports.Entry>] = [
    .count("#", 2, 0, "the order of the drills: from the publisher to the cluster") {
        Drill.allCases.firstIndex(of: $0.drill).map { $0 + 1 }
    }.styled(.dim).id("number"),
    .name("DRILL", 12, "its name, also for warren drill run", \.drill.rawValue),
    .text("VERDICT", 19, 0, "holds, fails as documented, fails, skipped or unfinished") {
        $0.report?.summary ?? "not run"
    }
    .styled { $0.report == nil ? .dim : $0.report?.verdict?.role ?? .title }.id("verdict"),
    .field("verdict", "the verdict of its last report", text: \.report?.verdict?.rawValue),
    .number("TIME", 5, 2, "how long it ran", \.report?.seconds)
        .written { Figures.age($0.report.map { .seconds($0.seconds) }) }.id("time"),
    .text("RAN ON", 11, 1, "this broker, or a throw-away cluster") {
        guard $0.report != nil else { return "" }
        return $0.isHere ? "this broker" : "throw-away"
    }.id("ran-on"),
    .text("CLAIM", 60, 3, "what it tests", \.drill.claim).styled(.dim).id("claim"),
]

extension DrillReport.Conclusion {
    var role: ThemeRole {
        switch self {
        case .skipped: .dim
        case .measured, .holds: .good
        case .failsAsDocumented, .unfinished: .warning
        case .fails: .critical
        }
    }
}

extension DrillReport.Tone {
    fileprivate var role: ThemeRole {
        switch self {
        case .plain: .text
        case .dim: .dim
        case .verdict(let verdict): verdict?.role ?? .title
        }
    }
}
