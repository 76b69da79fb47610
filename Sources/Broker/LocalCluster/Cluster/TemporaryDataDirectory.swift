internal import Foundation
internal import WarrenJournal

/// The data directory of a cluster that was started without one. It is removed when the cluster ends.
struct TemporaryDataDirectory: Sendable {
    let path: String

    /// Creates the directory inside the system's temporary directory, accessible only to this user.
    init() throws(StorageError) {
        let url = FileManager.default.temporaryDirectory.appendingPathComponent("warren-\(UUID().uuidString)")
        do {
            try FileManager.default.createDirectory(
                at: url, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        } catch {
            throw StorageError(
                "\(url.path) could not be made: \(error.localizedDescription). Name a directory with --data.")
        }
        path = url.path
    }

    /// Removes the directory with its contents. If that fails, it is left to the system to clean up.
    func remove() { try? FileManager.default.removeItem(atPath: path) }
}
