import WarrenChanges
import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal

extension PanelID { static let permissions = PanelID(PermissionsPanel.self) }

/// The matrix of users and vhosts. A row is a user; the selected cell is that user's permission in one vhost.
struct PermissionsPanel: ListPanel {
    static let title = PanelTitle(
        name: "permissions", tab: "Permissions", summary: "what each user may do in each vhost")
    static let needs: [Precondition] = [.tag(.administrator)]
    static let polls: Set<Resource> = [.list(.users)]
    static let actions = PanelActions(
        both: [.setPermission, .clearPermission, .setTopicPermission, .clearTopicPermission])

    static let listing = Listing(
        "user", permissionColumns, plural: "users", drawTable: PermissionMatrixView.draw,
        items: { $0.monitor[.users].page() }, ref: { .permission(user: $0.name, vhost: "") },
        unlisted: { _ in nil },
        export: export, words: words,
        rows: { users, _ in users.map { Row(.permission(user: $0.name, vhost: ""), $0) } })

    /// The vhost of the selected cell; nil until the user chooses one.
    fileprivate var vhost: String?

    static func detail(_ ref: ObjectRef, _ state: ConsoleState) -> ObjectDetail? {
        state.cell(ref).flatMap { ObjectDetail(rightsOf: $0, isWhole: ref == detailed(state), state) }
    }

    /// On a tall screen also the selected cell, unless the broker's lists of queues and exchanges are long.
    static func detailed(_ state: ConsoleState) -> ObjectRef? {
        let totals = state.monitor.overview.value?.objectTotals
        let isSmall = both(totals?.queues, totals?.exchanges).map { max($0, $1) <= EndpointCapabilities.largestPage }
        return state.list.opened ?? (state.isTall && isSmall == true ? state.list.selection : nil)
    }

    static func request(_ ref: ObjectRef, _ state: ConsoleState) -> DetailTarget? {
        state.cell(ref)?.permission.map(DetailTarget.permission)
    }

    static func target(_ state: ConsoleState) -> ObjectRef? {
        state.list.opened ?? state.cell(state.list.selection)?.ref
    }

    static func perform(_ action: Action, _ state: inout ConsoleState) -> [Effect]? {
        guard action == .columnsLeft || action == .columnsRight else { return nil }
        let vhosts = state.matrixVhosts
        guard let place = vhosts.firstIndex(where: { $0 === state.selectedMatrixVhost }) else { return [] }
        state[Self.self].vhost = vhosts[min(max(0, place + (action == .columnsLeft ? -1 : 1)), vhosts.count - 1)]
        return []
    }
}

extension ObjectRef {
    /// A cell of the matrix, or with an empty vhost the row of a user.
    static func permission(user: String, vhost: String) -> ObjectRef {
        ObjectRef(.permissions, ObjectID(vhost: vhost, name: user))
    }
}

/// One user in one vhost.
struct PermissionCell: Sendable {
    let user: ListedUser
    let vhost: String

    var ref: ObjectRef { .permission(user: user.name, vhost: vhost) }
    var permission: PermissionInfo? { user.permission(in: vhost) }
    var topics: [TopicPermissionInfo] { user.topicPermissions(in: vhost) }
    var title: String { "\(user.name) in \(vhost)" }
}

extension ConsoleState {
    /// The columns of the matrix.
    var matrixVhosts: [String] { pageRequest.vhost.map { [$0] } ?? vhosts }

    /// The vhost of the selected column.
    var selectedMatrixVhost: String? {
        let (vhosts, chosen) = (matrixVhosts, self[PermissionsPanel.self].vhost)
        return vhosts.first { $0 === chosen } ?? vhosts.first
    }

    /// The cell that a reference names; for a row, its cell in the selected column. Nil if the user is not listed.
    func cell(_ ref: ObjectRef?) -> PermissionCell? {
        guard let id = ref?.id, let user = monitor.user(named: id.name) else { return nil }
        return (id.vhost.isEmpty ? selectedMatrixVhost : id.vhost).map { PermissionCell(user: user, vhost: $0) }
    }

    /// Opens the matrix at the row of a user.
    mutating func showMatrix(user: String) -> [Effect] {
        (self[.permissions].opened, self[.permissions].filter) = (nil, "")
        let effects = show(.permissions)
        if let row = list.rows.firstIndex(where: { $0.ref.id.name === user }) { list.select(row: row) }
        return effects
    }

}

private let permissionColumns: [Column<ListedUser>] =
    [.name("USER", 12, "a row for each user, a column for each vhost; ←→ choose the vhost", \.name)] + ListedUser.fields

private func words(_ state: ConsoleState) -> RowDescription? {
    guard let cell = state.cell(state.list.selection) else { return nil }
    guard let permission = cell.permission else {
        let key =
            state.refusal(of: .setPermission) == nil ? " \(state.keyName(of: .setPermission)) sets a permission." : ""
        return RowDescription(text: "\(cell.user.name) cannot connect to vhost \(cell.vhost).\(key)", role: .dim)
    }
    let topics = cell.topics.isEmpty ? nil : "Keys are limited on \(Figures.some(cell.topics.map(\.exchange)))."
    return RowDescription(text: "\(cell.title) \(permission.words).", more: topics, role: .dim)
}

/// A line for each permission and each topic permission.
private func export(_ rows: [ObjectRow]) -> TableExport {
    let users = rows.compactMap { $0.item as? ListedUser }
    let names = users.flatMap(\.permissions).map { [$0.user, $0.vhost, "", $0.configure, $0.write, $0.read] }
    let keys = users.flatMap(\.topicPermissions).map { [$0.user, $0.vhost, $0.exchange, "", $0.write, $0.read] }
    return TableExport(
        name: "permissions", heads: ["user", "vhost", "topic exchange", "configure", "write", "read"],
        rows: names + keys)
}
