import WarrenDrillModel
import WarrenManagementModel
import WarrenMonitor

/// The last report of each drill, and the drill that runs.
struct DrillReports: Sendable {
    /// A drill with its last report, if it has one.
    struct Entry: Sendable, Encodable {
        let drill: Drill
        var report: DrillReport?
        /// Whether the report is of the console's broker, not of a throw-away cluster.
        var isHere = false
    }

    var entries = Drill.allCases.map { Entry(drill: $0) }
    /// The drill that runs or begins next, and whether on the console's broker.
    var running: (drill: Drill, isHere: Bool)?
    var isStopping = false

    subscript(ref: ObjectRef) -> Entry? { entries.first { .drill($0.drill) == ref } }
}

extension ConsoleState {
    var drills: DrillReports {
        get { self[DrillsPanel.self].reports }
        set { self[DrillsPanel.self].reports = newValue }
    }
}

extension ConsoleEvent {
    /// The report of the running drill, so far or at its end.
    static func drilled(_ report: DrillReport) -> ConsoleEvent {
        .news { state in
            guard let isHere = state.drills.running?.isHere,
                let place = state.drills.entries.firstIndex(where: { $0.drill == report.drill })
            else { return }
            state.drills.running = (report.drill, isHere)
            state.drills.entries[place] = DrillReports.Entry(drill: report.drill, report: report, isHere: isHere)
            state.updateList(of: .drills)
        }
    }
}

extension Mutation.Job { static let drill = Self(name: "drill") }
