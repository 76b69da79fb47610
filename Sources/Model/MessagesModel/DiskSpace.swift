import Foundation
import WarrenBasics

/// The room on a disk of this machine. Saved messages never fill it, because it may be the broker's disk too.
package struct DiskSpace: Sendable {
    /// What is left free: ten times RabbitMQ's default `disk_free_limit`, but at most a tenth of the disk.
    private static let maxReservedBytes = 500_000_000
    private static let reserveDivisor = 10

    package let freeBytes: Int
    private let reservedBytes: Int

    /// Measures the disk on which `path` is, or would be created. Nil if its file system reports no size.
    package init?(at path: String) {
        var disk = statvfs()
        guard statvfs(Self.existingPart(of: path), &disk) == 0, disk.f_blocks > 0 else { return nil }
        freeBytes = Int(clamping: disk.f_bavail &* disk.f_frsize)
        reservedBytes = min(Self.maxReservedBytes, Int(clamping: disk.f_blocks &* disk.f_frsize) / Self.reserveDivisor)
    }

    /// Why so many more bytes must not be written; nil if they fit.
    package func shortage(forBytes bytes: Int) -> String? {
        guard bytes > freeBytes - reservedBytes else { return nil }
        return
            "the disk is too full (\(Figures.bytes(bytes)) needed, \(Figures.bytes(freeBytes)) free, and \(Figures.bytes(reservedBytes)) must stay free)"
    }

    /// The system's reason why a file and its directories cannot be created or written; nil if there is none.
    package static func obstacle(toWriting path: String) -> String? {
        access(existingPart(of: path), W_OK) == 0 ? nil : String(cString: strerror(errno))
    }

    /// Why a copy of messages would be lost with the container; nil if it would not. The image sets the variable.
    package static func lackOfVolume(for path: String) -> String? {
        guard ProcessInfo.processInfo.environment["WARREN_COPIES_NEED_VOLUME"] == "1",
            device(of: existingPart(of: path)) == device(of: "/")
        else { return nil }
        return "a copy would be lost with the container; mount a volume, as with -v warren:/home/warren"
    }

    private static func device(of path: String) -> dev_t? {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_dev : nil
    }

    /// The path without its last components that have yet to be created.
    private static func existingPart(of path: String) -> String {
        var part = URL(filePath: path).standardizedFileURL.path
        while part.count > 1, access(part, F_OK) != 0, errno == ENOENT {
            part = (part as NSString).deletingLastPathComponent
        }
        return part
    }
}
