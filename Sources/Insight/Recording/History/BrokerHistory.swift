import CWarrenZlib
package import Foundation
import WarrenBasics
package import WarrenDiagnosis
package import WarrenMonitor
import WarrenPOSIX

/// The past of one broker on disk, as one run of the console, of `warren watch` or of `warren check` uses it.
///
/// Its directory has three kinds of files, whose names begin with a time in seconds since 1970 or with "known":
/// - `TIME-RUN.jsonl.gz` is a recording of up to 15 minutes. It covers the time until its modification time.
/// - `TIME.events.jsonl` has the events of one hour.
/// - `known-VIEWER.jsonl.gz` is a recording with only the `Knowledge` of the last run that had this viewer.
///
/// No locks are needed, so a suspended process holds up no other: each recording has one writer, events are appended in
/// one call, and knowledge is replaced by a rename. Whatever cannot be read is left out.
package struct BrokerHistory: Hashable, Sendable {
    /// How much is kept. The oldest files go first.
    package struct Limits: Hashable, Sendable {
        package var age: Seconds = 7 * 86_400
        package var bytes = 350_000_000
        /// This much of the newest data stays, however old it seems to be.
        package var newest: Seconds = 86_400
    }

    /// One recording.
    struct Segment {
        let path: String
        let run: String
        /// In seconds since 1970.
        let times: ClosedRange<Double>
    }

    private struct File {
        let name: String
        let size: Int
        let modifiedAt: Double
    }

    /// The seconds after which a writer starts a new recording, so that any moment can be read quickly.
    static let segmentTime: Seconds = 900

    /// A file counts as at least this large, which also limits the number of files.
    private static let minFileBytes = 10_000
    private static let recordingSuffix = ".jsonl.gz"
    private static let eventsSuffix = ".events.jsonl"
    /// At most this much of a broker's name is in the name of its directory.
    private static let maxNameBytes = 80

    package let broker: String
    package let directory: String
    package var limits = Limits()
    /// Tells the files and events of this run from those of others.
    let run = String(UInt32.random(in: .min ... .max), radix: 16)
    /// The event logs of all brokers from before version 0.6, the newest first.
    let formerEventFiles: [String]
    private let viewer: String

    /// Touches no file.
    ///
    /// - Parameters:
    ///   - broker: The name of its context, or its address.
    ///   - user: With `vhost`, it decides what a run can see, and so whose knowledge it may start from.
    package init(of broker: String, in stateDirectory: URL, user: String = "", vhost: String? = nil) {
        self.broker = broker
        // Commands use this address by default, and people type the name.
        let name = broker.replacing("://localhost:", with: "://127.0.0.1:")
        let readable = name.utf8.prefix(Self.maxNameBytes).map { $0.isPlainInFileName ? $0 : UInt8(ascii: "_") }
        func path(_ rest: String) -> String { stateDirectory.appending(path: rest).path(percentEncoded: false) }
        directory = path("history/\(String(decoding: readable, as: UTF8.self))-\(Self.checksum(of: name))")
        formerEventFiles = [path("events.jsonl"), path("events.jsonl.1")]
        viewer = Self.checksum(of: user + (vhost.map { ":" + $0 } ?? ""))
    }

    private static func checksum(of text: String) -> String {
        String(crc32(0, Array(text.utf8), UInt32(clamping: text.utf8.count)), radix: 16)
    }

    package var exists: Bool { !Self.files(in: directory).isEmpty }

    // MARK: Knowledge

    var knowledgePath: String { "\(directory)/known-\(viewer)\(Self.recordingSuffix)" }

    /// What the last run with the same user and vhost knew; nil if there was none, or if its file is damaged.
    package func knowledge() -> Knowledge? { knowledge(with: JSONDecoder()) }

    /// Gives the file of knowledge another name if this version does not understand all of it, so that it is not
    /// overwritten. It is then deleted only with the other files of its age.
    func setUnknownKnowledgeAside() {
        let decoder = JSONDecoder()
        if let key = CodingUserInfoKey.skipsNothing { decoder.userInfo[key] = true }
        if knowledge(with: decoder) == nil { rename(knowledgePath, "\(knowledgePath).unread-\(run)") }
    }

    private func knowledge(with decoder: JSONDecoder) -> Knowledge? {
        var knowledge: Knowledge?
        let isCutOff = try? Recording.readLines(knowledgePath) { line, lineNumber throws(RecordingError) in
            if lineNumber == 1 { _ = try Recording.decodeHead(line, of: knowledgePath) }
            knowledge = (try? decoder.decode(RecordingLine.self, from: line))?.knowledge
        }
        return isCutOff == false ? knowledge : nil
    }

    // MARK: Files

    func pathOfSegment(from start: Double) -> String { "\(directory)/\(Int(start))-\(run)\(Self.recordingSuffix)" }

    func eventFile(at time: Double) -> EventFile {
        let secondsPerHour = 3_600
        return EventFile(path: "\(directory)/\(Int(time) / secondsPerHour * secondsPerHour)\(Self.eventsSuffix)")
    }

    /// The recordings, in the order in which they began.
    var segments: [Segment] {
        let segments = Self.files(in: directory).compactMap { file -> Segment? in
            guard file.name.hasSuffix(Self.recordingSuffix) else { return nil }
            let parts = file.name.dropLast(Self.recordingSuffix.count).split(separator: "-")
            guard parts.count == 2, let start = UInt32(parts[0]).map(Double.init) else { return nil }
            // A copy of the file may have lost its modification time.
            let end = min(max(file.modifiedAt, start), start + Self.segmentTime + HistoryWriter.maxPause)
            return Segment(path: "\(directory)/\(file.name)", run: String(parts[1]), times: start...end)
        }
        return segments.sorted { $0.times.lowerBound < $1.times.lowerBound }
    }

    /// The newest first.
    var eventFiles: [EventFile] {
        let names = Self.names(in: directory).filter { $0.hasSuffix(Self.eventsSuffix) }
        return names.sorted(by: >).map { EventFile(path: "\(directory)/\($0)") }
    }

    /// Deletes the oldest files until the history is within its limits. A file that cannot be deleted is tried again next
    /// time.
    ///
    /// The clock may be wrong, so the newest day of data is never deleted for its age.
    func prune(at now: Double) {
        let files = Self.files(in: directory).sorted { $0.modifiedAt > $1.modifiedAt }
        // What was written under a clock that has jumped ahead does not count as the newest data.
        let newestTime = files.first { now - $0.modifiedAt > limits.newest }?.modifiedAt ?? now
        let keptSince = min(now - limits.age, newestTime - limits.newest)
        var bytes = 0
        for file in files {
            bytes += max(file.size, Self.minFileBytes)
            if bytes > limits.bytes || file.modifiedAt < keptSince { unlink("\(directory)/\(file.name)") }
        }
    }

    private static func names(in directory: String) -> [String] {
        (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    }

    /// The files and directories in a directory. Links are left out, so that nothing elsewhere is ever deleted.
    private static func files(in directory: String) -> [File] {
        names(in: directory).compactMap { name in
            var status = stat()
            guard lstat("\(directory)/\(name)", &status) == 0, [S_IFREG, S_IFDIR].contains(status.st_mode & S_IFMT)
            else { return nil }
            #if canImport(Darwin)
                let modifiedAt = status.st_mtimespec
            #else
                let modifiedAt = status.st_mtim
            #endif
            return File(name: name, size: Int(status.st_size), modifiedAt: Double(modifiedAt.tv_sec))
        }
    }
}

extension UInt8 {
    fileprivate var isPlainInFileName: Bool {
        switch Unicode.Scalar(self) {
        case "a"..."z", "A"..."Z", "0"..."9", "-": true
        default: false
        }
    }
}

extension DiagnosisOptions {
    /// The same options for a diagnosis that starts from what the last run with this history knew.
    package func recalling(_ history: BrokerHistory?) -> DiagnosisOptions {
        var options = self
        options.recall = { history?.knowledge() }
        return options
    }
}
