import Foundation
import WarrenConfig

/// A file of events as JSON lines, to which several processes may append.
struct EventFile {
    struct Line: Codable {
        let broker: String
        let event: LoggedEvent
        /// The run that has written it; nil in files from before version 0.6.
        let run: String?
    }

    let path: String

    /// Lines that cannot be decoded, such as one truncated by a crash, are skipped. A missing file has none.
    var lines: [Line] {
        let decoder = JSONDecoder()
        let data = FileManager.default.contents(atPath: path) ?? Data()
        return data.split(separator: UInt8(ascii: "\n")).compactMap { try? decoder.decode(Line.self, from: $0) }
    }

    /// Creates the file with mode 0600 if it is missing.
    /// - Throws: If the lines cannot be written.
    func append(_ lines: [Line]) throws { try URL(filePath: path).appendLines(lines, called: "the event log") }
}
