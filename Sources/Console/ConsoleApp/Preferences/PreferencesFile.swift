package import Foundation
package import WarrenChanges
import WarrenConfig
package import WarrenFiles
import WarrenManagementModel

/// Stores the ``Preferences`` in `console.json`. This is a separate state file, because Warren never writes to the
/// user's configuration.
package struct PreferencesFile: Sendable {
    package let file: URL

    package init(beside log: ActionLog) { file = log.directory.appending(path: "console.json") }

    private var path: String { file.path(percentEncoded: false) }

    /// The saved preferences, or empty ones if there is no file.
    ///
    /// - Throws: If the file cannot be read or is damaged.
    package func load() throws(FileError) -> Preferences { try read()?.decode(Preferences.self) ?? Preferences() }

    /// Nil if there is no file, or an empty one.
    private func read() throws(FileError) -> JSONFile? {
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        let file = try JSONFile(path: path)
        return file.isBlank ? nil : file
    }

    /// Saves what has changed between two values, and keeps the rest of the file, also what this version does not know.
    ///
    /// - Throws: If the file cannot be read or written. It then stays as it is.
    package func save(changesFrom old: Preferences, to new: Preferences) throws(FileError) {
        let existing = try read()
        let known = try existing?.decode(Preferences.self) ?? old
        let stored = try existing?.decode(JSONValue.self)
        var changed = known
        changed.apply(changesFrom: old, to: new)
        do {
            let changedJSON = try JSONValue(encoding: changed)
            let result = try stored?.applying(changesFrom: JSONValue(encoding: known), to: changedJSON) ?? changedJSON
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true,
                attributes: [.posixPermissions: 0o700])
            try Data(result.printableJSON().utf8).write(to: file, options: .atomic)
        } catch {
            throw FileError(file: path, reason: error.systemReason)
        }
    }
}
