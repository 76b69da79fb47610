import CWarrenZlib
import Foundation
import WarrenBasics
import WarrenDiagnosis
import WarrenFiles
import WarrenManagementModel
import WarrenMonitor
import WarrenPOSIX

/// Why a recording cannot be written or read: what, where, and what to do.
package struct RecordingError: Error, CustomStringConvertible {
    /// A sentence without its full stop.
    package let description: String

    package init(description: String) { self.description = description }
}

/// Writes a recording: JSON lines in a gzip file of mode 0600. Each line is flushed, so that a file that is cut off can
/// be read up to there. Used by one thread at a time.
package final class RecordingWriter: @unchecked Sendable {
    /// The size in bytes at which a recording ends, unless the user sets another.
    package static let defaultLimit = 100_000_000

    package let path: String
    private let limit: Int
    private var file: gzFile?
    private var encoder = RecordingEncoder()
    /// The time of the last moment that was written.
    private var lastWrittenTime: Duration?
    private var hasHead = false

    /// Creates the file.
    /// - Throws: If it exists, or cannot be created.
    package convenience init(path: String, limit: Int = defaultLimit) throws(RecordingError) {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else {
            let reason = errno == EEXIST ? "it exists; choose a new name" : String(cString: strerror(errno))
            throw RecordingError(description: "cannot record to \(path): \(reason)")
        }
        self.init(descriptor: descriptor, name: path, limit: limit)
    }

    /// Writes to an open file or pipe, and closes it at the end. `name` is what errors call it.
    package init(descriptor: Int32, name: String, limit: Int = defaultLimit) {
        path = name
        self.limit = limit
        file = gzdopen(descriptor, "wb")
    }

    deinit { close() }

    /// Writes the moments of `past` that have not been written yet, followed by `events`. The first call also writes
    /// the head of the file, which names `broker`. Does nothing once the file is closed.
    /// - Throws: If the disk is full or the limit is reached. The file is then closed.
    package func add(_ past: StateHistory, _ events: [LoggedEvent], of broker: String) throws(RecordingError) {
        guard file != nil else { return }
        try writeHead(of: broker)
        let lastWrittenIndex = lastWrittenTime.flatMap { time in past.moments.lastIndex { $0.state.time <= time } }
        let writtenCount = lastWrittenIndex.map { $0 + 1 } ?? 0
        for moment in past.moments.dropFirst(writtenCount) { try add(moment, of: broker) }
        // Events carry their own times, so the time of their line is not used.
        if !events.isEmpty { try write(RecordingLine(time: 0, events: events)) }
    }

    func add(_ moment: Moment, of broker: String) throws(RecordingError) {
        try writeHead(of: broker)
        try write(encoder.line(for: moment))
        lastWrittenTime = moment.state.time
    }

    func add(_ knowledge: Knowledge, of broker: String) throws(RecordingError) {
        try writeHead(of: broker)
        try write(RecordingLine(time: 0, knowledge: knowledge))
    }

    private func writeHead(of broker: String) throws(RecordingError) {
        if !hasHead { try write(RecordingLine.Head(broker: broker)) }
        hasHead = true
    }

    /// The bytes that have been written; 0 once the file is closed.
    var size: Int { file.map { Int(gzoffset($0)) } ?? 0 }

    /// Closes the file. Every line has already been flushed, so this adds only gzip's checksum.
    package func close() { if let file = file.take() { gzclose(file) } }

    /// Appends one line of JSON and flushes it.
    /// - Throws: If the line cannot be encoded or written, or the file has reached its limit. The file is then closed.
    private func write(_ line: some Encodable) throws(RecordingError) {
        func closeWithError(_ reason: String) -> RecordingError {
            close()
            return RecordingError(description: "the recording to \(path) has ended: \(reason)")
        }
        let json = JSONEncoder()
        // Sort the keys, because lines with the same key order compress better.
        json.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        // Encoding fails only for a number that JSON cannot represent, such as NaN.
        guard let data = try? json.encode(line) + [UInt8(ascii: "\n")] else {
            throw closeWithError("a value is not a number")
        }
        let bytesWritten = data.withUnsafeBytes { gzwrite(file, $0.baseAddress, UInt32(clamping: $0.count)) }
        guard bytesWritten == data.count, gzflush(file, Z_SYNC_FLUSH) == Z_OK else {
            throw closeWithError(String(cString: strerror(errno)))
        }
        if size >= limit { throw closeWithError("it has reached its limit of \(Figures.bytes(limit))") }
    }
}

/// A recording that was read from a file.
package struct Recording: Sendable {
    /// The maximum length of a line in bytes. A file with a longer line is rejected as not being a recording.
    private static let maxLineBytes = 64 << 20
    /// A queue's arguments may be as deep as any JSON, and lie some levels down in a line.
    private static let maxDepth = JSONExtent.maxDepth + 10

    package let broker: String
    package let past: StateHistory
    package let events: [LoggedEvent]
    /// Whether the file ends before the recording was closed.
    package let isCutOff: Bool

    /// Reads a recording. A truncated file is read up to its last complete line.
    /// - Throws: If it cannot be read, is damaged, has another format or a newer version, or has no moment.
    package init(path: String) throws(RecordingError) {
        var decoder = RecordingDecoder()
        (broker, isCutOff) = try Self.read(path, into: &decoder)
        guard !decoder.moments.isEmpty else {
            throw RecordingError(description: "\(path) is empty: the recording ended before the broker answered")
        }
        past = StateHistory(decoder.moments)
        events = decoder.events
    }

    package init(of broker: String, past: StateHistory, events: [LoggedEvent]) {
        self.broker = broker
        self.past = past
        self.events = events
        isCutOff = false
    }

    /// The moments of a file up to any damage; none if it cannot be read at all.
    static func readableMoments(at path: String, skipsLists: Bool = false) -> [Moment] {
        var decoder = RecordingDecoder()
        _ = try? read(path, skipsLists: skipsLists, into: &decoder)
        return decoder.moments
    }

    private static func read(_ path: String, skipsLists: Bool = false, into decoder: inout RecordingDecoder)
        throws(RecordingError) -> (broker: String, isCutOff: Bool)
    {
        var head: RecordingLine.Head?
        let notARecording = RecordingError(
            description: "\(path) is not a Warren recording; make one with 'warren watch --record'")
        let json = JSONDecoder()
        if skipsLists, let key = CodingUserInfoKey.skipsLists { json.userInfo[key] = true }
        let isCutOff = try readLines(path) { line, lineNumber throws(RecordingError) in
            // The first line is the head.
            if head == nil {
                head = try decodeHead(line, of: path)
                guard head != nil else { throw notARecording }
                return
            }
            guard let decodedLine = try? json.decode(RecordingLine.self, from: line) else {
                throw RecordingError(
                    description:
                        "\(path) is damaged at line \(lineNumber); only a copy that ends before that line can be replayed"
                )
            }
            decoder.add(decodedLine)
        }
        guard let head else { throw notARecording }
        return (head.broker, isCutOff)
    }

    /// Decodes the first line of a file; nil if it is not the head of a recording.
    /// - Throws: If the recording has a newer version.
    static func decodeHead(_ line: Data, of path: String) throws(RecordingError) -> RecordingLine.Head? {
        guard let head = try? JSONDecoder().decode(RecordingLine.Head.self, from: line),
            head.format == RecordingLine.Head.format
        else { return nil }
        if head.version > RecordingLine.Head.version {
            throw RecordingError(description: "\(path) has version \(head.version); it requires a newer Warren")
        }
        return head
    }

    /// Calls `handleLine` with each whole line that is not empty and its number, and returns whether the file is truncated.
    static func readLines(_ path: String, _ handleLine: (Data, Int) throws(RecordingError) -> Void)
        throws(RecordingError) -> Bool
    {
        guard let file = gzopen(path, "rb") else {
            throw RecordingError(description: "cannot read \(path): \(String(cString: strerror(errno)))")
        }
        defer { gzclose(file) }
        // After a failure, zlib is asked for the reason below.
        var reader = LineReader(maxLineBytes: maxLineBytes) {
            max(0, Int(gzread(file, $0.baseAddress, UInt32($0.count))))
        }
        func failure(line: Int, _ reason: String) -> RecordingError {
            RecordingError(description: "\(path) is not a Warren recording: line \(line) is \(reason)")
        }
        func nextLine() throws(RecordingError) -> (text: Data, isEnded: Bool)? {
            do { return try reader.next() } catch {
                throw failure(line: reader.line + 1, "longer than \(Figures.bytes(maxLineBytes))")
            }
        }
        var hasPartialLine = false
        while let (text, isEnded) = try nextLine() {
            if text.isBlank { continue }
            let extent = JSONExtent(text)
            guard extent.depth <= maxDepth else {
                throw failure(line: reader.line, "nested more than \(maxDepth) deep")
            }
            hasPartialLine = !isEnded && !extent.isComplete
            if !hasPartialLine { try handleLine(text, reader.line) }
        }
        return try endedInCompressedData(file, path: path) || hasPartialLine
    }

    /// Whether reading stopped in the middle of the compressed data.
    /// - Throws: If it stopped because of a read error or invalid data.
    private static func endedInCompressedData(_ file: gzFile, path: String) throws(RecordingError) -> Bool {
        var code = Z_OK
        gzerror(file, &code)
        if code == Z_ERRNO {
            throw RecordingError(description: "cannot read \(path): \(String(cString: strerror(errno)))")
        }
        // zlib reports `Z_BUF_ERROR` if the file ends in the middle of its compressed data.
        guard code == Z_OK || code == Z_BUF_ERROR else {
            throw RecordingError(description: "\(path) is damaged: its compressed data is not valid")
        }
        return code == Z_BUF_ERROR
    }
}
