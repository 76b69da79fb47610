import WarrenBasics
package import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenQueuePanels

package struct VhostsPanel: ListPanel {
    package static let title = PanelTitle(tab: "Vhosts", summary: "virtual hosts: limits and default queue type")
    package static let polls: Set<Resource> = [.list(.listedVhosts)]
    package static let isPerVhost = false
    package static let actions = PanelActions(both: [.editVhost, .deleteVhost], list: [.addVhost])

    package static let listing = Listing(
        vhostColumns, items: { $0.monitor[.listedVhosts].page() }, ref: { .vhost($0.info.name) },
        unlisted: { _ in nil },
        rows: { vhosts, _ in vhosts.map(row) })

    package init() {}

    package static func relatedObjects(_ ref: ObjectRef, _ state: any PanelContext) -> RelatedObjects {
        .queues("Queues in \(ref.id.name)", state) { $0.vhost.exact == ref.id.name.exact }
    }

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let vhost = state.monitor.vhost(named: ref.id.name) else { return nil }
        var detail = ObjectDetail()
        detail.needsWholeWidth = true
        if !vhost.info.stoppedOn.isEmpty { detail.add("stopped on", vhost.info.stoppedOn.joined(separator: ", ")) }
        detail.add("description", vhost.info.description)
        detail.add("tags", vhost.info.tags.map { $0.isEmpty ? "none" : $0.joined(separator: " ") })
        detail.add("default queue type", vhost.info.defaultQueueType)
        detail.add(limits: vhost.limits, named: ListedVhost.limitNames)
        detail.add("tracing", flag: vhost.info.tracing)
        detail.add("ready", vhost.info.messagesReady.map(\.grouped))
        detail.add("unacknowledged", vhost.info.messagesUnacknowledged.map(\.grouped))
        if let permissions = vhost.permissions {
            detail.head("PERMISSIONS \(permissions.count)")
            for permission in permissions { detail.add(permission, named: permission.user) }
        }
        detail.add(vhost.info.messageStats)
        return detail
    }
}

extension PolledList<[ListedVhost]> {
    static let listedVhosts = Self(
        "vhosts with limits", rowCount: \.count,
        fetch: { endpoint, _ throws(EndpointError) in try await ListedVhost.read(endpoint) })
}

extension MonitorState {
    package func vhost(named name: String) -> ListedVhost? {
        self[.listedVhosts].value?.first { $0.info.name.exact == name.exact }
    }
}

extension VhostInfo {
    /// Nil if the broker does not report it.
    fileprivate var state: String? {
        if !stoppedOn.isEmpty { return "stopped" }
        return clusterState?.values.contains("running") == true ? "running" : nil
    }
}

private let vhostColumns: [Column<ListedVhost>] = [
    .name("VHOST", 12, "the vhost's name", \.info.name).field("name", "the vhost's full name").keptWhole,
    .text("STATE", 7, 1, "running, or stopped on at least one node", \.info.state).field("state")
        .styled(.critical) { !$0.info.stoppedOn.isEmpty },
    .text("TYPE", 7, 2, "the type of queues that are declared without one", \.info.defaultQueueType)
        .field("type", "its default queue type"),
    .count("READY", 5, 0, "messages that wait for a consumer", \.info.messagesReady).field("ready"),
    .count("UNACK", 5, 4, "deliveries that are not acknowledged yet", \.info.messagesUnacknowledged).id("unacked"),
    .count("USERS", 5, 3, "users with a permission in it", \.permissions?.count)
        .field("users", "the number of users with a permission in it"),
    .limit("MAX-CONN", 8, 1, "its connection limit") { $0.limits[LimitInfo.connections] }.id("max-connections"),
    .limit("MAX-QUEUES", 10, 1, "its queue limit") { $0.limits[LimitInfo.queues] }.id("max-queues"),
    .text("TAGS", 16, 6, "free-form labels") { ($0.info.tags ?? []).joined(separator: " ") }.styled(.dim).id("tags"),
    .text("DESCRIPTION", 16, 5, "a free-form description") { $0.info.description ?? "" }.wider((120, 32), (160, 64))
        .styled(.dim).id("description"),
]

private func row(_ vhost: ListedVhost) -> Row<ListedVhost> {
    let refusesConnections = vhost.limits[LimitInfo.connections] == 0
    let users = vhost.permissions.map { $0.isEmpty ? "no user" : Figures.some($0.map(\.user)) }
    let access = refusesConnections ? "Its limit refuses every connection. " : users.map { "Open to \($0). " }
    let type = vhost.info.defaultQueueType ?? "classic"
    let hasNoUsers = vhost.permissions?.isEmpty == true
    return Row(
        .vhost(vhost.info.name), vhost,
        words: "\(access ?? "")A durable queue that is declared without a type is \(type).",
        role: refusesConnections || hasNoUsers ? .warning : .dim)
}
