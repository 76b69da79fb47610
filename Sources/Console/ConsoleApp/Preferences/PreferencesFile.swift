package import Foundation
package import WarrenChanges
package import WarrenConfig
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
    package func load() throws(FileError) -> Preferences {
        guard FileManager.default.fileExists(atPath: path) else { return Preferences() }
        let text = try YAMLFile.text(of: file)
        do {
            return try JSONDecoder().decode(Preferences.self, from: Data(text.utf8))
        } catch {
            throw FileError(file: path, reason: "the file is corrupt; your next change replaces it")
        }
    }

    /// Saves what has changed between two values, and keeps the rest of the file.
    ///
    /// - Throws: If the file cannot be written.
    package func save(changesFrom old: Preferences, to new: Preferences) throws(FileError) {
        // Overwrite a damaged file silently, because the console already reported it at startup.
        var saved = (try? load()) ?? old
        saved.apply(changesFrom: old, to: new)
        do {
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true,
                attributes: [.posixPermissions: 0o700])
            try Data(saved.printableJSON().utf8).write(to: file, options: .atomic)
        } catch {
            throw FileError(file: path, reason: error.systemReason)
        }
    }
}
