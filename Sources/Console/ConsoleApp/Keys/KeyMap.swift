import Foundation
import WarrenConfig
import WarrenConsoleKit
import WarrenFiles
package import WarrenPanelKit
import WarrenTerminal

/// Maps each action to its keys. The user's own keys for an action replace its standard ones.
package struct KeyMap: Sendable {
    /// The keys that the user has chosen.
    let bindings: [Action: [Key]]

    package static let standard = KeyMap(bindings: [:])

    /// The actions whose standard keys changed in version 0.4. An older key file may already bind those new keys to
    /// other actions.
    private static let movedActions: Set = [
        "change-reading", "diff-broker", "diff-file", "export-definitions", "fix", "fold", "group-by",
        "import-definitions", "probe", "route", "run-drill", "run-drill-here", "set-topic-permission", "show-drill",
        "tree", "upgrade-fix", "upgrade-to", "user-permissions",
    ]

    /// Creates a map from the user's bindings. Some standard keys changed in version 0.4 (``movedActions``). If the
    /// user has bound such a key to another action in the same panel or detail view, the user's binding wins.
    init(bindings userBindings: [Action: [Key]]) {
        var bindings = userBindings
        for action in Action.all where userBindings[action] == nil && Self.movedActions.contains(action.name) {
            let bindingsInSamePlaces = userBindings.filter { boundAction, _ in
                boundAction.places.contains(where: action.places.contains)
            }
            let takenKeys = bindingsInSamePlaces.values.joined()
            bindings[action] = action.defaultKeys.filter { !takenKeys.contains($0) }
        }
        self.bindings = bindings
    }

    func keys(of action: Action) -> [Key] { bindings[action] ?? action.defaultKeys }

    /// The first of `actions` that `key` triggers.
    func action(for key: Key, among actions: [Action]) -> Action? { actions.first { keys(of: $0).contains(key) } }

    /// Loads the user's keys from `path`, or else from `$XDG_CONFIG_HOME/warren/keys.yaml`. Without either, it returns
    /// the standard keys.
    ///
    /// - Throws: ``KeyFileErrors`` with all errors in the file.
    package static func load(path: String?, environment: [String: String]) throws(KeyFileErrors) -> KeyMap {
        guard let file = path.map({ URL(filePath: $0) }) ?? existingDefaultFile(environment) else { return standard }
        let text: String
        do throws(FileError) {
            text = try TextFile.read(file.path(percentEncoded: false))
        } catch {
            throw KeyFileErrors(errors: [error])
        }
        return try KeyFile.parse(text, file: file.path(percentEncoded: false))
    }

    private static func existingDefaultFile(_ environment: [String: String]) -> URL? {
        guard let file = YAMLFile.folder(environment)?.appending(path: "keys.yaml") else { return nil }
        return FileManager.default.fileExists(atPath: file.path(percentEncoded: false)) ? file : nil
    }
}

extension ConsoleState {
    /// How hints name an action: the short name of its first key, or `:command` if it has no key.
    package func keyName(of action: Action) -> String {
        settings.keys.keys(of: action).first?.shortName ?? ":\(action.name)"
    }

    package func keyName(opening panel: PanelID) -> String { keyName(of: .show(panel)) }

    /// The action that a key triggers in the current panel or detail view.
    func action(for key: Key) -> Action? { settings.keys.action(for: key, among: keyScope.actions) }
}
