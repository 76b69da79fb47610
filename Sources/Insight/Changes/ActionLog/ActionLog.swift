package import Foundation
import WarrenConfig
import WarrenFiles
package import WarrenManagementModel
import WarrenMessagesModel
import WarrenPOSIX

/// The file to which every change is appended, one JSON object per line. Only its owner can read it.
package struct ActionLog: Sendable {
    package var file: URL

    /// The file and its directory are not created until the first line is written.
    package init(file: URL) { self.file = file }

    /// Warren's state directory, which also has the preferences and the histories of the brokers.
    package var directory: URL { file.deletingLastPathComponent() }

    /// `$XDG_STATE_HOME/warren/actions.jsonl`, by default under `~/.local/state`
    /// (https://specifications.freedesktop.org/basedir-spec/latest/).
    package static func standard(environment: [String: String]) -> ActionLog {
        let home = environment["HOME"].map { URL(filePath: $0) } ?? FileManager.default.homeDirectoryForCurrentUser
        // The specification says to ignore a relative path.
        let stateHome = environment["XDG_STATE_HOME"].flatMap { $0.hasPrefix("/") ? URL(filePath: $0) : nil }
        let directory = stateHome ?? home.appending(path: ".local/state")
        return ActionLog(file: directory.appending(path: "warren/actions.jsonl"))
    }

    /// Appends one line.
    /// - Throws: If the file cannot be written.
    package func append(_ record: ActionRecord) throws(EndpointError) {
        do { try file.appendLines([record], called: "the action log") } catch {
            throw failure(
                (error as? CocoaError)?.userInfo[NSLocalizedFailureReasonErrorKey] as? String ?? error.systemReason)
        }
    }

    /// Throws the error of ``append(_:)`` if it can be foreseen. It creates nothing.
    func checkWritable() throws(EndpointError) {
        let path = file.path(percentEncoded: false)
        if let obstacle = DiskSpace.obstacle(toWriting: path) { throw failure(obstacle) }
        // An existing file may have room in its last block.
        let needsBlock = !FileManager.default.fileExists(atPath: path)
        if needsBlock, DiskSpace(at: path)?.freeBytes == 0 { throw failure("the disk is full") }
    }

    private func failure(_ reason: String) -> EndpointError {
        .diskFailed(
            reason:
                "cannot write the action log \(file.path(percentEncoded: false)): \(reason); set XDG_STATE_HOME to another directory"
        )
    }

    /// Returns the moves whose process was killed and that have not been reported yet. Appends an end record for each,
    /// so that it is reported only once. Call this before this process starts a move.
    package func claimInterruptedMoves() throws -> [ActionRecord] {
        let path = file.path(percentEncoded: false)
        guard FileManager.default.fileExists(atPath: path) else { return [] }
        let unfinishedMoves = Self.unfinishedMoves(in: try readNewestLines())
        // This process has not started a move yet, so a move with its process id belongs to an earlier process. That is
        // common in a container, where the id is always the same.
        let interruptedMoves = unfinishedMoves.filter { $0.process == getpid() || Self.hasEnded($0.process) }
        for record in interruptedMoves { try append(record.interrupted(at: Date())) }
        return interruptedMoves
    }

    /// Reads only the last ``readBytes`` of the log. Any interrupted move before that is assumed to have been reported.
    func readNewestLines() throws -> Data {
        let handle = try FileHandle(forReadingFrom: file)
        defer { try? handle.close() }
        let size = try handle.seekToEnd()
        try handle.seek(toOffset: size - min(size, Self.readBytes))
        return try handle.readToEnd() ?? Data()
    }

    /// The moves whose start is in the log's text, but whose end is not.
    private static func unfinishedMoves(in text: Data) -> [ActionRecord] {
        var unfinishedMoves: [ActionRecord] = []
        for line in text.split(separator: UInt8(ascii: "\n")) {
            // Skip lines that do not decode: the first may be truncated, and other versions of Warren write other
            // fields.
            guard let record = try? JSONDecoder().decode(ActionRecord.self, from: line), record.isMove else { continue }
            // Only the latest record of each move counts. If that is its start record, the move did not finish.
            unfinishedMoves.removeAll { $0.isAboutSameMove(as: record) }
            if record.outcome == .requested { unfinishedMoves.append(record) }
        }
        return unfinishedMoves
    }

    /// Whether no process has this id any more. Sending signal 0 only checks whether the process exists.
    private static func hasEnded(_ process: Int32) -> Bool { kill(process, 0) != 0 && errno == ESRCH }

    /// The number of bytes at the end of the file that are searched for interrupted moves.
    private static let readBytes: UInt64 = 1 << 20
}
