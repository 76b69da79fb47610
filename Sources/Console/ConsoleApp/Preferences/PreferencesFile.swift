import Foundation
import WarrenChanges
import WarrenConfig

/// Keeps the ``Preferences`` in `console.json`. The file is state: Warren never writes the user's configuration.
struct PreferencesFile: Sendable {
    let file: URL

    init(beside log: ActionLog) { file = log.file.deletingLastPathComponent().appending(path: "console.json") }

    private var path: String { file.path(percentEncoded: false) }

    /// The saved preferences; none if there is no file.
    ///
    /// - Throws: If the file cannot be read or is damaged.
    func load() throws(FileError) -> Preferences {
        guard FileManager.default.fileExists(atPath: path) else { return Preferences() }
        let text = try YAMLFile.text(of: file)
        do {
            return try JSONDecoder().decode(Preferences.self, from: Data(text.utf8))
        } catch {
            throw FileError(file: path, reason: "the file is damaged; your next choice replaces it")
        }
    }

    /// Saves what has changed between two values, and keeps the rest of the file.
    ///
    /// - Throws: If the file cannot be written.
    func save(changesFrom old: Preferences, to new: Preferences) throws(FileError) {
        // The console has reported a damaged file when it started.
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

extension ConsoleState {
    /// Starts with the saved preferences, or says why it cannot.
    mutating func restore(from file: PreferencesFile) -> [Effect] {
        do {
            return restore(try file.load())
        } catch {
            status = StatusMessage(outcome: .failed, text: "Theme, columns and sort order are not restored: \(error)")
            return []
        }
    }

    /// Saves the preferences if they differ from earlier ones, or says why it cannot.
    mutating func savePreferences(since old: Preferences, to file: PreferencesFile) {
        guard preferences != old else { return }
        do {
            try file.save(changesFrom: old, to: preferences)
        } catch {
            status = StatusMessage(outcome: .failed, text: "This choice is not saved for the next start: \(error)")
        }
    }
}
