import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// Adding a watcher: a user who can see everything and change nothing.
extension Action {
    static let addWatcher = Action(
        name: "add-watcher", defaultKeys: ["W"], label: "add watcher",
        description: "add a user who can only watch: the monitoring tag, and no access to messages",
        group: .change, isDangerous: true, needs: [.tag(.administrator)], footerRank: 2,
        run: { [.form(.watcher(taken: $0.monitor[.users].value?.map(\.name) ?? [], at: $0.now))] })
}

extension Form {
    /// The form that adds a watcher. `taken` holds the names of the existing users.
    fileprivate static func watcher(taken: [String], at now: Duration) -> Form {
        Form(
            "Add a user who can only watch", verb: "Add",
            fields: [.text(.name), .secret(.password), .secret(.passwordAgain)], at: now
        ) { fields throws(Problem) in
            try check(newName: fields[.name].text, field: .name, of: "user", taken: taken)
            if fields[.password].text.isEmpty { throw Problem(.password, "type a password") }
            guard fields[.password].text == fields[.passwordAgain].text else {
                throw Problem(.passwordAgain, "type the same password again")
            }

            return .addWatcher(
                UserChange(
                    name: fields[.name].text, isNew: true, password: .new(fields[.password].text),
                    tags: [EndpointUser.Tag.monitoring.rawValue]))
        }.about(
            "The user gets the monitoring tag and the permissions ^$ ^$ ^$ in every vhost. "
                + "Any wider read permission would allow purging queues."
        )
    }
}

extension ConsoleOrder {
    fileprivate static func addWatcher(_ change: UserChange) -> ConsoleOrder {
        ConsoleOrder(.addWatcher(change), creates: .user(change.name))
    }
}
