import WarrenChanges
package import WarrenManagementModel
package import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

/// Injecting and repairing faults. The Nodes panel offers these actions too.
extension Action {
    package static let faultMenu = Action(
        name: "fault", defaultKeys: ["f"], label: "fault",
        description: "inject a fault: crash, power loss, pause, isolate, cut, slow",
        group: .change, isDangerous: true, needs: [.faults], footerRank: 1,
        run: { state in
            guard let menu = FaultMenu(state.monitor, node: state.faultTarget) else {
                return [.note("fault: no node is known yet")]
            }
            return [.dialog(menu)]
        })

    package static let restartNode = Action(
        name: "restart", defaultKeys: ["r"], label: "restart",
        description: "repair a node: restart, resume or heal it",
        group: .change, isDangerous: true, needs: [.faults], footerRank: 2, naming: .target,
        run: { $0.repair() })
}

extension Precondition {
    fileprivate static let faults = Precondition.endpoint { endpoint, _ in
        endpoint.injectsFaults
            ? nil : "only Warren's own cluster supports faults (warren demo, or serve --faults)"
    }
}

extension ConsoleOrder {
    /// Injects a fault into a node or a link, or repairs it.
    package static func inject(_ fault: Fault) -> ConsoleOrder {
        ConsoleOrder(
            words: fault.words, target: ObjectID(vhost: "", name: fault.words.title), operations: [.injectFault],
            logged: fault.logged,
            readBlastRadius: { endpoint, _ throws(EndpointError) in
                .injecting(fault, try await ClusterSnapshot.read(endpoint, for: fault))
            },
            resources: FaultMenu.resources, willStart: { $0.showFailover(before: fault) },
            perform: { context throws(EndpointError) in
                try await context.endpoint(as: (any FaultInjecting).self).inject(fault)
                return .accepted
            })
    }
}

extension BlastRadius {
    static func injecting(_ fault: Fault, _ cluster: ClusterSnapshot) -> BlastRadius {
        BlastRadius { cluster.sentences(for: fault, age: $0) }
    }
}

extension Fault {
    fileprivate var words: ConsoleOrder.Words {
        switch self {
        case .node(let name, let fault):
            ConsoleOrder.Words(
                verb: fault.verb, inProgress: fault.inProgress, noun: "node", title: name,
                button: fault == .powerLoss ? "Cut the power" : nil)
        case .link(let one, let other, let fault):
            ConsoleOrder.Words(
                verb: fault.rawValue, inProgress: fault.inProgress, noun: "link", title: "\(one) – \(other)")
        }
    }

    fileprivate var logged: [String: JSONValue] {
        switch self {
        case .node(_, let fault): ["fault": .string(fault.rawValue)]
        case .link(let one, let other, let fault):
            ["fault": .string(fault.rawValue), "link": .array([.string(one), .string(other)])]
        }
    }
}

extension NodeFault {
    /// The fault as a verb that precedes the node's name, as in "cut the power to warren1".
    fileprivate var verb: String {
        switch self {
        case .powerLoss: "cut the power to"
        case .crash, .pause, .resume, .isolate, .heal, .restart: rawValue
        }
    }

    fileprivate var inProgress: String {
        switch self {
        case .crash: "Crashing"
        case .powerLoss: "Cutting the power to"
        case .pause: "Pausing"
        case .resume: "Resuming"
        case .isolate: "Isolating"
        case .heal: "Healing"
        case .restart: "Restarting"
        }
    }
}

extension FaultState.Link {
    var isCutOrSlow: Bool { isCut || slowMilliseconds > 0 }
}

extension LinkFault {
    fileprivate var inProgress: String {
        switch self {
        case .cut: "Cutting"
        case .slow: "Slowing down"
        case .heal: "Healing"
        }
    }
}
