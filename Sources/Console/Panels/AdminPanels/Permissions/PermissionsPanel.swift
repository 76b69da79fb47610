import WarrenBasics
package import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit

/// The matrix of users and vhosts. A row is a user; the selected cell is that user's permission in one vhost.
package struct PermissionsPanel: ListPanel {
    package static let title = PanelTitle(tab: "Permissions", summary: "what each user may do in each vhost")
    package static let needs: [Precondition] = [.tag(.administrator)]
    package static let polls: Set<Resource> = [.list(.users)]
    package static let actions = PanelActions(
        both: [.setPermission, .clearPermission, .setTopicPermission, .clearTopicPermission])

    package static let listing = Listing(
        permissionColumns, drawTable: PermissionMatrixView.draw,
        items: { $0.monitor[.users].page() }, ref: { .permission(user: $0.name, vhost: "") },
        unlisted: { _ in nil },
        export: export, words: describeSelectedCell,
        rows: { users, _ in users.map { Row(.permission(user: $0.name, vhost: ""), $0) } })

    /// The vhost of the selected cell; nil until the user chooses one.
    fileprivate var vhost: String?

    package init() {}

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let cell = state.cell(ref) else { return nil }
        // The rights on each queue and exchange are requested only for the cell that is shown in detail.
        let isShownInDetail = ref == objectShownInDetail(state)
        return ObjectDetail(rightsOf: cell, listsObjects: isShownInDetail, state)
    }

    /// The cell whose detail view is open. If there is none, a tall screen shows the selected cell in detail, unless
    /// the broker has more queues or exchanges than one request can return.
    package static func objectShownInDetail(_ state: any PanelContext) -> ObjectRef? {
        if let openCell = state.list.opened { return openCell }
        let totals = state.monitor.overview.value?.objectTotals
        guard let (queueCount, exchangeCount) = both(totals?.queues, totals?.exchanges) else { return nil }
        let fitsInOneRequest = max(queueCount, exchangeCount) <= EndpointCapabilities.largestPage
        return state.isTall && fitsInOneRequest ? state.list.selection : nil
    }

    /// The matrix as the lines of a plain table, with the expressions of each permission that covers only some names.
    package static func plainMatrix(_ state: any PanelContext) -> [String] {
        let vhostColumns = state.matrixVhosts.map { vhost in
            Column<ListedUser>.text(vhost, 1, 0, "the user's rights in this vhost") { user in
                PermissionMatrixView.cellText(PermissionCell(user: user, vhost: vhost), isWide: true)
            }
        }
        let columns = [permissionColumns[0]] + vhostColumns
        let users = state.list.rows.compactMap { $0.item as? ListedUser }
        return Table(columns, longestCells: columns.map { _ in 0 }).plainLines(users)
    }

    package static func request(_ ref: ObjectRef, _ state: any PanelContext) -> DetailTarget? {
        state.cell(ref)?.permission.map(DetailTarget.permission)
    }

    package static func target(_ state: any PanelContext) -> ObjectRef? {
        state.list.opened ?? state.cell(state.list.selection)?.ref
    }

    /// Makes the left and right actions select the neighbouring vhost. Returns nil to let any other action run as
    /// usual.
    package mutating func perform(_ action: Action, _ state: any PanelContext) -> [PanelEffect]? {
        guard action == .columnsLeft || action == .columnsRight else { return nil }
        let vhosts = state.matrixVhosts
        guard let index = vhosts.firstIndex(where: { $0.exact == state.selectedMatrixVhost.exact }) else { return [] }
        let step = action == .columnsLeft ? -1 : 1
        vhost = vhosts[min(max(0, index + step), vhosts.count - 1)]
        return []
    }
}

extension ObjectRef {
    /// Refers to a cell of the permissions matrix. If `vhost` is empty, it refers to the user's whole row.
    static func permission(user: String, vhost: String) -> ObjectRef {
        ObjectRef(.permissions, ObjectID(vhost: vhost, name: user))
    }
}

/// A cell of the permissions matrix: one user's permissions in one vhost.
package struct PermissionCell: Sendable {
    package let user: ListedUser
    package let vhost: String

    package var ref: ObjectRef { .permission(user: user.name, vhost: vhost) }
    var permission: PermissionInfo? { user.permission(in: vhost) }
    var topics: [TopicPermissionInfo] { user.topicPermissions(in: vhost) }
    package var title: String { "\(user.name) in \(vhost)" }
}

extension PanelContext {
    /// The vhosts that are the columns of the matrix: the one that the console is limited to, or else all of them.
    var matrixVhosts: [String] { pageRequest.vhost.map { [$0] } ?? vhosts }

    var selectedMatrixVhost: String? {
        let vhosts = matrixVhosts
        let chosenVhost = self[PermissionsPanel.self].vhost
        return vhosts.first { $0.exact == chosenVhost.exact } ?? vhosts.first
    }

    /// The cell of the permissions matrix that `ref` names. If `ref` names only a user, the selected vhost is used.
    /// Nil if the user is not listed.
    package func cell(_ ref: ObjectRef?) -> PermissionCell? {
        guard let id = ref?.id, let user = monitor.user(named: id.name) else { return nil }
        let vhost: String? = id.vhost.isEmpty ? selectedMatrixVhost : id.vhost
        return vhost.map { PermissionCell(user: user, vhost: $0) }
    }

}

private let permissionColumns: [Column<ListedUser>] =
    [.name("USER", 12, "a row for each user, a column for each vhost; ←→ choose the vhost", \.name)] + ListedUser.fields

private func describeSelectedCell(_ state: any PanelContext) -> RowDescription? {
    guard let cell = state.cell(state.list.selection) else { return nil }
    guard let permission = cell.permission else {
        let keyHint =
            state.refusal(of: .setPermission) == nil ? " \(state.keyName(of: .setPermission)) sets a permission." : ""
        return RowDescription(text: "\(cell.user.name) cannot connect to vhost \(cell.vhost).\(keyHint)", role: .dim)
    }
    let topics = cell.topics.isEmpty ? nil : "Keys are limited on \(Figures.some(cell.topics.map(\.exchange)))."
    return RowDescription(text: "\(cell.title) \(permission.words).", more: topics, role: .dim)
}

/// The matrix as a table to export, with a row for each permission and each topic permission.
private func export(_ rows: [ObjectRow]) -> TableExport {
    let users = rows.compactMap { $0.item as? ListedUser }
    let permissionRows = users.flatMap(\.permissions).map { [$0.user, $0.vhost, "", $0.configure, $0.write, $0.read] }
    let topicRows = users.flatMap(\.topicPermissions).map { [$0.user, $0.vhost, $0.exchange, "", $0.write, $0.read] }
    return TableExport(
        name: "permissions", heads: ["user", "vhost", "topic exchange", "configure", "write", "read"],
        rows: permissionRows + topicRows)
}
