import WarrenAdminPanels
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

extension Action {
    static let admit = Action(
        name: "admit", defaultKeys: ["@"], label: "fix",
        description: "open the form that lets a refused client in, such as its permission",
        group: .change, isDangerous: true, needsSelection: true, needs: [.admittableClient], footerRank: 2,
        run: { state in
            state.act(on: state.selectedProblem?.problem.refusedClient) {
                [.request(AdmissionRequest($0, from: state.panel))]
            }
        })
}

extension Precondition {
    fileprivate static let admittableClient = Precondition { state in
        guard let problem = state.selectedProblem?.problem, let client = problem.refusedClient,
            problem.cause.remedies.contains(where: { $0.action == .admit })
        else { return "no refused client that a form can let in is selected" }
        switch client.reason {
        case .missing, .notFoundByTest: return nil
        default:
            let isAdministrator = state.monitor.capabilities?.user?.has(.administrator) != false
            return isAdministrator ? nil : "this requires the administrator tag"
        }
    }
}
