import Foundation
import WarrenChanges
import WarrenRecording
import WarrenReports

/// Keeps the events of all brokers in `events.jsonl`, so that they survive a restart of the console.
struct EventFile: Sendable {
    /// The maximum file size in bytes. A larger file is renamed to `events.jsonl.1`, replacing any file of that name.
    private static let maxSize = 500_000

    private struct Line: Codable {
        let broker: String
        let event: LoggedEvent
    }

    private let file: URL
    private var older: URL { file.appendingPathExtension("1") }

    init(beside log: ActionLog) { file = log.file.deletingLastPathComponent().appending(path: "events.jsonl") }

    /// The newest events of a broker. Lines that cannot be decoded, such as one truncated by a crash, are skipped.
    func load(of broker: String) throws -> [LoggedEvent] {
        let files = [older, file].filter { FileManager.default.fileExists(atPath: $0.path(percentEncoded: false)) }
        let rawLines = try files.flatMap { try Data(contentsOf: $0).split(separator: UInt8(ascii: "\n")) }
        let lines = rawLines.compactMap { try? JSONDecoder().decode(Line.self, from: $0) }
        return lines.filter { $0.broker == broker }.suffix(EventHistory.maxEvents).map(\.event)
    }

    /// Appends a broker's events, and rotates the file if it has grown beyond ``maxSize``.
    func append(_ events: [LoggedEvent], of broker: String) throws {
        let size = try file.appendLines(events.map { Line(broker: broker, event: $0) }, called: "the event log")
        guard size > Self.maxSize else { return }
        if FileManager.default.fileExists(atPath: older.path(percentEncoded: false)) {
            try FileManager.default.removeItem(at: older)
        }
        try FileManager.default.moveItem(at: file, to: older)
    }
}
