import WarrenChanges
import WarrenConsoleKit
import WarrenDrillModel
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

extension Action {
    static let runDrill = Action(
        name: "run-drill", defaultKeys: ["D"], label: "run",
        description: "run the drill on a throw-away cluster, which it crashes",
        group: .console, needsSelection: true, needs: [.noRunningDrill], footerRank: 2, naming: .target,
        run: { state in state.act(on: state.targetDrill) { [.send(.runDrills([$0], isHere: false))] } })

    static let runAllDrills = Action(
        name: "run-all-drills", defaultKeys: ["A"], label: "run all",
        description: "run all drills on throw-away clusters", group: .console, needs: [.noRunningDrill], footerRank: 3,
        run: { _ in [.send(.runDrills(Drill.allCases, isHere: false))] })

    static let runDrillHere = Action(
        name: "run-drill-here", defaultKeys: ["H"], label: "run on this broker",
        description: "run the drill on this broker, without the crashes",
        group: .change, isDangerous: true, needsSelection: true, needs: [.noRunningDrill], footerRank: 3,
        naming: .target,
        run: { state in state.act(on: state.targetDrill) { [.confirm(.runDrills([$0], isHere: true))] } })
}

extension Precondition {
    fileprivate static let noRunningDrill = Precondition { state in
        state.drills.running.map {
            "the drill \($0.drill.rawValue) is running; \(state.keyName(of: .stopMove)) stops it"
        }
    }
}

extension PanelContext {
    fileprivate var targetDrill: Drill? { list.target.flatMap { drills[$0] }?.drill }
}

extension ConsoleOrder {
    /// Runs drills one after the other. If `isHere` is true, they run on the console's broker. Otherwise each runs on a
    /// throw-away cluster of its own.
    static func runDrills(_ drills: [Drill], isHere: Bool) -> ConsoleOrder {
        let title = drills.count == 1 ? drills[0].rawValue : "all drills"
        let work: ChangeOrder.Work = { context throws(EndpointError) in
            let console = try context.console
            guard let runner = isHere ? console.drills.here : console.drills.apart else {
                throw .notBegun("the drill", reason: "this console has no AMQP client")
            }
            for drill in drills where !Task.isCancelled {
                // An empty report replaces that of the previous run.
                console.post([.storeDrillReport(DrillReport(drill))])
                let finalReport = await runner.run(drill) { partialReport in
                    console.post([.storeDrillReport(partialReport)])
                }
                console.post([.storeDrillReport(finalReport)])
            }
            return .accepted
        }
        return ConsoleOrder(
            .runDrills(title, isHere: isHere, perform: work),
            willStart: { _ in
                let markRunning = DrillsPanel.change { panel in
                    panel.reports.running = drills.first.map { drill in (drill, isHere) }
                }
                return [markRunning, .status(nil)]
            }, job: .drill,
            didEnd: { state, result in
                effectsAfterRunning(drills, title: title, result, state)
            })
    }

    /// Marks the run as ended and, unless it failed or was stopped, shows the worst verdict in the status line.
    private static func effectsAfterRunning(
        _ drills: [Drill], title: String, _ result: Result<OrderResult, EndpointError>, _ state: any PanelContext
    ) -> [PanelEffect] {
        let clearRunning = DrillsPanel.change {
            $0.reports.running = nil
            $0.reports.isStopping = false
        }
        guard case .success = result else { return [clearRunning] }
        guard !state.drills.isStopping else { return [clearRunning, .note("\(title): stopped")] }
        let verdicts = state.drills.entries.filter { drills.contains($0.drill) }.compactMap(\.report?.verdict)
        let worstVerdict = verdicts.max() ?? .unfinished
        let isFailedOrUnfinished = worstVerdict >= .unfinished
        let text = "\(drills.count == 1 ? "drill" : "worst result of") \(title): \(worstVerdict.rawValue)"
        return [
            clearRunning,
            .status(StatusMessage(outcome: isFailedOrUnfinished ? .failed : .accepted, text: text)),
        ]
    }
}
