import WarrenBasics
import WarrenChanges
import WarrenClientPanels
import WarrenConsoleKit
import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit

package struct UsersPanel: ListPanel {
    package static let title = PanelTitle(tab: "Users", summary: "users: passwords, tags and limits")
    package static let needs: [Precondition] = [.tag(.administrator)]
    package static let polls: Set<Resource> = [.list(.users), .channels]
    package static let isPerVhost = false
    package static let actions = PanelActions(
        both: [.editUser, .userPermissions, .deleteUser], list: [.addUser, .addWatcher])

    package static let listing = Listing(
        userColumns + ListedUser.fields, items: { $0.monitor[.users].page() }, ref: { .user($0.name) },
        unlisted: { _ in nil },
        rows: { users, state in
            users.map { row($0, isLogin: $0.name.exact == state.monitor.capabilities?.user?.name.exact) }
        })

    package init() {}

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let user = state.monitor.user(named: ref.id.name) else { return nil }
        var detail = ObjectDetail()
        detail.add("tags", user.tags.isEmpty ? "none" : user.tags.joined(separator: " "))
        detail.add("management", user.managementWords)
        detail.add("password", user.hasPassword ? "set" : "none: password login is disabled")
        if state.monitor.capabilities?.has(.userLimits) != false {
            detail.add(limits: user.limits, named: ListedUser.limitNames)
        }
        detail.head("PERMISSIONS \(user.permissions.count)")
        for permission in user.permissions { detail.add(permission, named: permission.vhost) }
        if user.permissions.isEmpty {
            detail.lines.append(
                .row("No access to any vhost. \(state.keyName(of: .userPermissions)) grants access.", .dim, nil))
        }
        return detail
    }

    /// The user's open channels. The title says so if they come from only one vhost, or from a partly loaded list.
    package static func relatedObjects(_ ref: ObjectRef, _ state: any PanelContext) -> RelatedObjects {
        let channels = state.monitor.channels
        let name = ref.id.name
        var title = "Channels of \(name)"
        if let vhost = state.pageRequest.vhost { title += " in \(vhost)" }
        if let page = channels.value, !page.isWhole { title += " among \(page.items.count.grouped) loaded" }
        let channelList = RelatedObjects.List(
            title,
            (channels.value?.items ?? []).filter { $0.user.exact == name.exact }, ChannelRows.columns,
            empty: channels.placeholderText
                ?? (state.monitor.areStatisticsOff ? "Unknown: statistics are off." : "None is open."))
        return RelatedObjects(lists: [channelList])
    }
}

private let userColumns: [Column<ListedUser>] = [
    .name("USER", 12, "the user's name", \.name).keptWhole,
    .text("TAGS", 22, 0, "what it may do in the management API; AMQP needs no tag") { $0.tags.joined(separator: " ") }
        .id("tags"),
    .text("PASSWORD", 8, 2, "whether it can log in with a password") { $0.hasPassword ? "yes" : "none" }
        .styled(.dim) { !$0.hasPassword }.id("password"),
    .text("VHOSTS", 18, 1, "the vhosts that it may connect to") {
        $0.permissions.isEmpty ? "no access" : $0.permissions.map(\.vhost).joined(separator: " ")
    }.wider((120, 44), (160, 80)).styled(.warning, if: \.permissions.isEmpty).id("vhosts"),
    .limit("MAX-CONN", 8, 3, "its connection limit") { $0.limits[LimitInfo.connections] }.id("max-connections"),
    .limit("MAX-CHAN", 8, 4, "its channel limit, across all its connections") { $0.limits[LimitInfo.channels] }
        .id("max-channels"),
]

private func row(_ user: ListedUser, isLogin: Bool) -> Row<ListedUser> {
    let vhosts = user.permissions.map(\.vhost)
    let access = vhosts.isEmpty ? "has no permission in any vhost" : "may connect to \(Figures.some(vhosts))"
    let words = "\(user.name)\(isLogin ? " (this console's login)" : "") \(access), and \(user.managementWords)."
    let canDoNothing = vhosts.isEmpty && user.tags.isEmpty
    return Row(.user(user.name), user, words: words, role: canDoNothing ? .warning : .dim)
}
