package import WarrenDrillModel
package import WarrenPanelKit

/// The last report of each drill, and which drill is running.
package struct DrillReports: Sendable {
    package struct Entry: Sendable, Encodable {
        let drill: Drill
        package var report: DrillReport?
        /// Whether the drill ran on the broker that the console is connected to, and not on a throw-away cluster.
        var isHere = false
    }

    package var entries = Drill.allCases.map { Entry(drill: $0) }
    /// The drill that runs or begins next, and whether it uses the console's broker.
    package var running: (drill: Drill, isHere: Bool)?
    /// Whether the user has stopped the run, and the drill is still cleaning up.
    var isStopping = false

    subscript(ref: ObjectRef) -> Entry? { entries.first { .drill($0.drill) == ref } }
}

extension PanelContext {
    package var drills: DrillReports { self[DrillsPanel.self].reports }
}

extension PanelEffect {
    /// Stores the partial or final report of the running drill.
    static func storeDrillReport(_ report: DrillReport) -> PanelEffect {
        DrillsPanel.update { panel, _ in
            guard let isHere = panel.reports.running?.isHere,
                let index = panel.reports.entries.firstIndex(where: { $0.drill == report.drill })
            else { return [] }
            panel.reports.running = (report.drill, isHere)
            panel.reports.entries[index] = DrillReports.Entry(drill: report.drill, report: report, isHere: isHere)
            return [.reload(.drills)]
        }
    }
}

extension ConsoleOrder.Job { static let drill = Self(name: "drill") }
