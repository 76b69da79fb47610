import WarrenConfig
package import WarrenFiles
import WarrenPanelKit
import WarrenTerminal
import Yams

/// Reads the user's keys from YAML: the name of an action, and its key or keys, which replace the standard ones. An
/// action that is not named keeps its keys; one with an empty list can only be typed after `:`.
///
/// ```yaml
/// purge: X
/// delete: [ctrl-d, delete]
/// help: ["?", F1]
/// problems: []
/// ```
///
/// The names are those that `:` takes; keys are written `a`, `space`, `ctrl-d`, `F1`, `esc`, `pgup`, as ``Key/name``.
struct KeyFile {
    /// Actions that must keep a key, so that the user can always go back, quit, and reach every other action.
    private static let indispensable: [Action] = [.back, .quit, .command]

    /// A key that a line of the file binds.
    private struct Binding {
        var action: Action
        var key: Key
        var node: Node
    }

    private let file: YAMLFile
    private var errors: [FileError] = []
    private var keys: [Action: [Key]] = [:]
    /// Every key binding in the file, in the order in which the file lists them.
    private var bindings: [Binding] = []

    /// Parses the text of a key file. `file` is the name to use in errors.
    ///
    /// - Throws: ``KeyFileErrors`` with all errors in the text.
    static func parse(_ text: String, file: String) throws(KeyFileErrors) -> KeyMap {
        var reader: KeyFile
        do throws(FileError) {
            reader = KeyFile(file: try YAMLFile(text, name: file))
            try reader.readAllActions()
        } catch {
            throw KeyFileErrors(errors: [error])
        }
        let map = KeyMap(bindings: reader.keys)
        reader.findConflicts(in: map)
        guard reader.errors.isEmpty else {
            throw KeyFileErrors(errors: reader.errors.sorted { ($0.line ?? 0) < ($1.line ?? 0) })
        }
        return map
    }

    private init(file: YAMLFile) { self.file = file }

    private mutating func readAllActions() throws(FileError) {
        guard let root = file.root else { return }
        for field in try file.fields(of: root, at: nil, expected: "action names, each with its keys") {
            guard let action = Action.named(field.name) else {
                errors.append(file.error(field.key, field.name, "there is no such action; : then Tab lists them all"))
                continue
            }
            readKeys(field.value, of: action)
        }
    }

    /// Reads the key or the list of keys of one action. Mistakes are collected in `errors`.
    private mutating func readKeys(_ node: Node, of action: Action) {
        guard let texts = file.texts(of: node) else {
            errors.append(file.error(node, action.name, "a key or a list of keys is expected, such as [x, ctrl-d]"))
            return
        }
        if texts.isEmpty, Self.indispensable.contains(action) {
            errors.append(file.error(node, action.name, "this action requires a key"))
        }
        keys[action] = []
        for (text, node) in texts {
            guard let key = Key(name: text) else {
                errors.append(file.error(node, action.name, Self.refusal(of: text)))
                continue
            }
            keys[action, default: []].append(key)
            bindings.append(Binding(action: action, key: key, node: node))
        }
    }

    /// Explains why `name` is not accepted as a key. Either there is no such key, or a terminal cannot tell it from
    /// another one, as with ctrl-i and Tab.
    private static func refusal(of name: String) -> String {
        for (letter, sameKey) in Key.indistinguishable {
            let names = ["ctrl-", "control-", "^"].map { "\($0)\(letter)" }
            guard names.contains(name.lowercased()) else { continue }
            return "a terminal cannot tell '\(name)' from '\(sameKey.name)'; choose another key"
        }
        return "there is no key '\(name)'; try a, space, ctrl-d, F1, esc, enter, tab, up, pgdn …"
    }

    /// Reports every key in the file that is already bound to another action in the same panel or detail view.
    private mutating func findConflicts(in map: KeyMap) {
        for (position, binding) in bindings.enumerated() {
            let action = binding.action
            for other in Action.all where other != action && map.keys(of: other).contains(binding.key) {
                let sharedPlaces = action.places.filter(other.places.contains)
                // If two lines of the file conflict, only the later one is reported.
                let isOtherBoundLater = bindings[position...].contains { $0.action == other && $0.key == binding.key }
                guard !sharedPlaces.isEmpty, !isOtherBoundLater else { continue }
                errors.append(
                    file.error(
                        binding.node, action.name,
                        "'\(binding.key.name)' is already bound to '\(other.name)' in "
                            + sharedPlaces.map(\.title).joined(separator: ", ") + "; give one of them another key"))
            }
        }
    }
}

package struct KeyFileErrors: Error, Hashable, Sendable, CustomStringConvertible {
    /// The errors in the order of the file's lines. There is always at least one.
    package var errors: [FileError]

    package var description: String { errors.map(\.description).joined(separator: "\n") }
}
