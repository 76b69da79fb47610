import Foundation
import WarrenConfig
import WarrenFiles

/// `-` in place of a file's name: standard input or standard output.
enum StandardStream {
    static let name = "-"
    static let inputPath = "/dev/stdin"

    /// The path at which to read the file that the user has named.
    ///
    /// Warren reads its files more than once, which a pipe does not allow. Standard input is therefore copied to an
    /// unlinked temporary file, which then replaces it.
    static func path(toRead file: String) throws(Failure) -> String {
        guard file == name else { return file }
        try replaceWithCopy(STDIN_FILENO, named: "standard input")
        return inputPath
    }

    /// Reads a descriptor to its end, and makes it refer to the beginning of an unlinked copy.
    static func replaceWithCopy(_ descriptor: Int32, named input: String) throws(Failure) {
        let directory = try TemporaryDirectory()
        let copy = directory.url.appending(path: "input")
        do {
            let handle: FileHandle
            do {
                // Remove the file as soon as it is open, so that nothing is left behind if the process is killed.
                defer { directory.remove() }
                try Data().write(to: copy)
                handle = try FileHandle(forUpdating: copy)
            }
            try transfer(from: FileHandle(fileDescriptor: descriptor), to: handle)
            try handle.seek(toOffset: 0)
            guard dup2(handle.fileDescriptor, descriptor) >= 0 else { throw POSIXError(.EBADF) }
        } catch {
            throw Failure("\(input) cannot be copied to a temporary file: \(error.systemReason)", .ioError)
        }
    }

    /// Calls `write` with the path of a temporary file, and then copies that file to standard output. If `write`
    /// throws, whatever it has written is still printed.
    static func printFile(writtenBy write: (_ path: String) async throws -> Void) async throws {
        let directory = try TemporaryDirectory()
        defer { directory.remove() }
        let file = directory.url.appending(path: "standard-output")
        let result = await Result { try await write(file.path(percentEncoded: false)) }
        if let handle = try? FileHandle(forReadingFrom: file) {
            do { try transfer(from: handle, to: .standardOutput) } catch {
                throw Failure("standard output cannot be written: \(error.systemReason)", .ioError)
            }
        }
        try result.get()
    }

    private static func transfer(from source: FileHandle, to target: FileHandle) throws {
        while let piece = try source.read(upToCount: 1 << 20), !piece.isEmpty { try target.write(contentsOf: piece) }
    }
}

/// A new directory that only the user can read.
struct TemporaryDirectory {
    let url = FileManager.default.temporaryDirectory.appending(path: "warren-\(UUID().uuidString)")

    init() throws(Failure) {
        do {
            try FileManager.default.createDirectory(
                at: url, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
        } catch {
            throw Failure(
                "\(url.path()) cannot be created: \(error.systemReason). Set TMPDIR to another place", .ioError)
        }
    }

    func remove() {
        do { try FileManager.default.removeItem(at: url) } catch {
            Main.warn("\(url.path()) cannot be removed: \(error.systemReason)")
        }
    }
}
