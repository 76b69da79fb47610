import WarrenBasics
import WarrenChanges
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit

/// Every shovel, including those that are defined but not running.
package struct ShovelsPanel: ListPanel {
    package static let title = PanelTitle(tab: "Shovels", summary: "every shovel with its state")
    package static let needs: [Precondition] = [.forwarding, .seesShovels]
    package static let polls: Set<Resource> = [.list(.shovels)]
    package static let actions = PanelActions(both: [.restartShovel])

    package static let listing = Listing(
        ShovelRows.columns,
        emptyHint: "Define one with a shovel parameter: rabbitmqctl set_parameter shovel NAME '{…}'.",
        items: { $0.monitor[.shovels].page() }, ref: { $0.ref }, unlisted: { ObjectRef(.shovels, $0) },
        rows: { shovels, state in shovels.map { ShovelRows.row($0, showsVhost: state.monitor.showsVhost) } })

    package init() {}

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        state.monitor.shovel(ref).map { ObjectDetail($0) }
    }
}

extension PolledList<[ShovelInfo]> {
    /// The shovels. Static shovels belong to no vhost, so they are listed only when all vhosts are shown.
    package static let shovels = Self(
        "shovels", rowCount: \.count,
        fetch: { endpoint, vhost throws(EndpointError) in
            try await endpoint.forwarding().shovels().filter { vhost == nil || $0.vhost.exact == vhost.exact }
        })
}

extension Precondition {
    static let forwarding = Precondition.feature { endpoint in
        endpoint.has(.forwarders) ? nil : endpoint.noForwarding
    }

    /// In RabbitMQ 4.3, restarting a shovel or a link requires the `policymaker` tag.
    static let restarting = Precondition.endpoint { endpoint, state in
        !endpoint.has(.restartableForwarders)
            ? "\(endpoint.product.name) cannot restart it on request; it reconnects automatically"
            : Precondition.tag(.policymaker).refusal(state)
    }

    fileprivate static let seesShovels = Precondition.endpoint { endpoint, state in
        Precondition.tag(endpoint.shovelTag).refusal(state)
    }
}

extension ShovelInfo {
    package var ref: ObjectRef { ObjectRef(.shovels, id) }
}

extension MonitorState {
    func shovel(_ ref: ObjectRef?) -> ShovelInfo? { self[.shovels].value?.first { $0.ref == ref } }
}
