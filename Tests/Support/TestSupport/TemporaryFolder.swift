internal import Foundation

/// A folder that is removed with this object.
public final class TemporaryFolder: Sendable {
    /// Its path.
    public let path: String

    /// Makes the folder.
    public init() throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "warren-test-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        path = folder.path
    }

    deinit {
        // If this fails, the system removes the folder with its other temporary files.
        try? FileManager.default.removeItem(atPath: path)
    }
}
