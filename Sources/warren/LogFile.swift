import Foundation
import Logging
import WarrenBasics
import WarrenChanges
import WarrenPOSIX

/// The backend of swift-log. It writes "TIME LEVEL TEXT" for each event, with the time in UTC and without control
/// characters. Metadata is not written.
struct LogFile: LogHandler {
    private let file: FileHandle
    var logLevel = Logger.Level.info
    var metadata: Logger.Metadata = [:]

    static let standardError = LogFile(file: .standardError)

    /// `console.log` is emptied when it is opened, if it is larger than this.
    private static let maxConsoleLogBytes = 4 << 20

    var isTerminal: Bool { isatty(file.fileDescriptor) == 1 }

    /// Opens a file for appending. A regular file gets mode 0600, even if it existed with another.
    static func open(_ path: String, emptying: Bool = false) throws(Failure) -> LogFile {
        func failure(_ what: String) -> Failure {
            Failure("the log \(path) \(what): \(String(cString: strerror(errno))). Use another --log-file", .usage)
        }
        let flags = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | (emptying ? O_TRUNC : 0)
        let descriptor = WarrenPOSIX.open(path, flags, 0o600)
        var status = stat()
        guard descriptor >= 0, fstat(descriptor, &status) == 0 else { throw failure("cannot be written") }
        let isRegularFile = status.st_mode & S_IFMT == S_IFREG
        if isRegularFile, fchmod(descriptor, 0o600) != 0 { throw failure("cannot be made private") }
        return LogFile(file: FileHandle(fileDescriptor: descriptor, closeOnDealloc: true))
    }

    /// Opens `console.log` beside the action log. If that fails, it warns and returns nil, because the console must
    /// also work with a read-only home directory.
    static func ofConsole() -> LogFile? {
        let directory = ActionLog.standard(environment: ProcessInfo.processInfo.environment).file
            .deletingLastPathComponent()
        // If the directory cannot be created, `open` fails and says why.
        try? FileManager.default.createDirectory(
            at: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        let path = directory.appending(path: "console.log").path(percentEncoded: false)
        let size = try? FileManager.default.attributesOfItem(atPath: path)[.size] as? Int
        do {
            return try open(path, emptying: (size ?? 0) > maxConsoleLogBytes)
        } catch {
            Main.warn("logging is disabled: \(error)")
            return nil
        }
    }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        let time = Date().formatted(Date.ISO8601FormatStyle(includingFractionalSeconds: true))
        // Ignore a full disk or a closed pipe: neither may end a broker or a move.
        try? file.write(contentsOf: Data("\(time) \(event.level) \(event.message.description.visible)\n".utf8))
    }
}
