import WarrenChanges
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal
import WarrenTopology

/// Every link from an upstream to a federated exchange or queue.
package struct FederationPanel: ListPanel {
    package static let title = PanelTitle(tab: "Federation", summary: "every federation link with its state")
    package static let needs: [Precondition] = [.forwarding, .seesLinks]
    package static let polls: Set<Resource> = [.list(.federationLinks)]
    package static let actions = PanelActions(both: [.restartLink])

    package static let listing = Listing(
        FederationRows.columns,
        emptyHint:
            "A link requires a federation-upstream parameter and a policy that applies it to an exchange or a queue.",
        items: { $0.monitor[.federationLinks].page() }, ref: { $0.ref }, unlisted: { ObjectRef(.federationLinks, $0) },
        rows: { links, state in links.map { FederationRows.row($0, showsVhost: state.monitor.showsVhost) } })

    package init() {}

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        state.monitor[.federationLinks].value?.first { $0.ref == ref }.map {
            ObjectDetail($0)
        }
    }
}

extension PolledList<[FederationLink]> {
    package static let federationLinks = Self(
        "federation links", rowCount: \.count,
        fetch: { endpoint, vhost throws(EndpointError) in
            try await endpoint.forwarding().federationLinks().filter { vhost == nil || $0.vhost.exact == vhost.exact }
                .distinct
        })
}

extension FederationLink {
    package var ref: ObjectRef { ObjectRef(.federationLinks, identity) }
}

extension [FederationLink] {
}

extension Precondition {
    /// Requires the `monitoring` tag on RabbitMQ. LavinMQ shows its federation links to every user.
    fileprivate static let seesLinks = Precondition.endpoint { endpoint, state in
        endpoint.has(.monitoringSeesForwarders) ? Precondition.tag(.monitoring).refusal(state) : nil
    }
}

extension Action {
    package static let restartLink = Action(
        name: "restart-link", defaultKeys: ["r"], label: "restart",
        description: "stop the federation link and start it again",
        group: .change, isDangerous: true, operation: .restartLink, needsSelection: true,
        needs: [.forwarding, .restarting], footerRank: 2,
        naming: .target,
        run: { state in state.act(on: state.list.target) { [.confirm(.restartLink($0.id))] } })
}

extension ConsoleOrder {
    package static func restartLink(_ id: ObjectID) -> ConsoleOrder { ConsoleOrder(.restartLink(id)) }
}
