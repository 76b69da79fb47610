import Testing
import WarrenManagementModel
import WarrenPanelKit

@testable import WarrenAdminPanels
@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenMonitor

extension Fixture {
    static let appPermission = PermissionInfo(
        user: "app", vhost: "/", configure: #"^app\."#, write: #"^app\.|^orders$"#, read: "")

    static let upstream = ListedParameter(
        vhost: "/", component: "federation-upstream", name: "dc2",
        value: ["uri": "amqp://fed:s3cret@dc2/%2F", "prefetch-count": 100])

    /// Adds users, vhosts and parameters as their panels poll them.
    static func addSettings(to monitor: inout MonitorState) {
        let topic = TopicPermissionInfo(
            user: "app", vhost: "/", exchange: "orders", write: #"^{username}\."#, read: ".*")
        let all = PermissionInfo(user: "guest", vhost: "/")
        let users = [
            ListedUser(
                name: "app", limits: [LimitInfo.channels: 50], permissions: [appPermission], topicPermissions: [topic]),
            ListedUser(name: "guest", tags: ["administrator"], permissions: [all]),
            ListedUser(name: "new", hasPassword: false),
        ]
        let vhost = ListedVhost(
            info: VhostInfo(name: "/"), limits: [LimitInfo.queues: 500], permissions: [appPermission, all])
        monitor[.users] = Sample(value: users, sampledAt: .seconds(60))
        monitor[.listedVhosts] = Sample(value: [vhost], sampledAt: .seconds(60))
        monitor[.parameters] = Sample(value: [upstream.hidingPasswords], sampledAt: .seconds(60))
    }
}

extension ActionCheck {
    /// The title of the dialog that each action of these panels opens.
    static let administration: [Action: String] = [
        .addUser: "Add a user", .addWatcher: "Add a user who can only watch", .editUser: "Edit user app",
        .deleteUser: "Delete user?",
        .setPermission: "Permission of app in /", .clearPermission: "Clear permission?",
        .setTopicPermission: "Topic permissions of app in /", .clearTopicPermission: "Clear topic permission?",
        .addVhost: "Add a vhost", .editVhost: "Edit vhost /", .deleteVhost: "Delete vhost?",
        .addParameter: "Add a parameter", .editParameter: "Edit federation-upstream parameter dc2",
        .clearParameter: "Clear parameter?", .exportDefinitions: "Export definitions",
        .compareWithFile: "Compare with a file", .compareWithBroker: "Compare with another broker",
        .importDefinitions: "import: compare first", .userPermissions: "[cw- +T",
    ]

    mutating func checkAdministration() throws {
        #expect(!press().contains { if case .perform = $0 { true } else { false } })
        let words = try #require(Self.administration[action])
        #expect(state.lines.contains { $0.contains(words) }, "\(state.lines.joined(separator: "\n"))")
    }
}
