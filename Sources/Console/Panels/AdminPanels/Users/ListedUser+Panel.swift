package import WarrenChanges
package import WarrenConsoleKit
import WarrenManagementModel
package import WarrenMonitor

extension ListedUser {
    /// The fields by which users can be filtered, in both the Users panel and the Permissions panel.
    package static let fields: [Column<ListedUser>] = [
        .field("name", "the user's full name", text: \.name),
        .field("tags", "all its tags, with commas between them", text: { $0.tags.joined(separator: ",") }),
        .field("administrator", "whether it has the administrator tag", flag: \.isAdministrator),
        .field("password", "whether it has a password", flag: \.hasPassword),
        .field("vhosts", "the number of vhosts that it may connect to", count: \.permissions.count),
    ]
}

extension PolledList<[ListedUser]> {
    package static let users = Self(
        "users", rowCount: \.count, fetch: { endpoint, _ throws(EndpointError) in try await ListedUser.read(endpoint) })
}

extension MonitorState {
    package func user(named name: String) -> ListedUser? { self[.users].value?.first { $0.name.exact == name.exact } }
}
