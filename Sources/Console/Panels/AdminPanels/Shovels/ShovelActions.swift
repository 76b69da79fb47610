import WarrenChanges
package import WarrenManagementModel
package import WarrenPanelKit
import WarrenTerminal

extension Action {
    package static let restartShovel = Action(
        name: "restart-shovel", defaultKeys: ["r"], label: "restart", description: "stop the shovel and start it again",
        group: .change, isDangerous: true, needsSelection: true, needs: [.forwarding, .restarting, .restartableShovel],
        footerRank: 2, naming: .target,
        run: { state in state.act(on: state.list.target) { [.confirm(.restartShovel($0.id))] } })
}

extension Precondition {
    fileprivate static let restartableShovel = Precondition { $0.monitor.shovel($0.list.target)?.restartRefusal }
}

extension ShovelInfo {
    /// Why the shovel cannot be restarted; nil if it can. A shovel without a vhost is a static one.
    fileprivate var restartRefusal: String? {
        if vhost == nil { return "a static shovel restarts only with its node or its plugin" }
        return state == nil ? "no node reports this shovel; set its parameter again to start it" : nil
    }
}

extension ConsoleOrder {
    package static func restartShovel(_ id: ObjectID) -> ConsoleOrder {
        ConsoleOrder(
            words: Words(verb: "restart", inProgress: "Restarting", noun: "shovel", title: id.name),
            target: id, operations: [.restartShovel(id)],
            readBlastRadius: { endpoint, _ throws(EndpointError) in
                guard let shovel = try await endpoint.forwarding().shovels().first(where: { $0.ref.id == id }) else {
                    throw .notFound("shovel '\(id.name)' in vhost '\(id.vhost)'")
                }
                if let reason = shovel.restartRefusal { throw .notBegun("the restart", reason: reason) }
                return .restarting(shovel)
            },
            perform: { context throws(EndpointError) in
                try await context.endpoint(as: (any Forwarding).self).restartShovel(id)
                return .accepted
            })
    }
}

extension BlastRadius {
    static func restarting(_ shovel: ShovelInfo) -> BlastRadius {
        BlastRadius { age in
            [
                "Its state is \(shovel.stateText) (\(age)).",
                "It reconnects and moves messages from \(shovel.source.words) to \(shovel.destination.words).",
            ]
        }
    }
}
