package import Foundation
import WarrenFiles

/// A file into which the console has taken all messages of a queue, so that they exist nowhere else.
///
/// A marker file beside it lists the lines that have been restored since. A restore skips those lines, and removes the
/// marker once all messages are restored.
package struct TakenFile: Sendable {
    private static let suffix = ".taken"

    package let path: String
    /// The numbers of the lines that were restored, from 1.
    package var restored = IndexSet()
    /// Whether the marker cannot be read. It is then unknown which lines were restored.
    package private(set) var isDamaged = false

    /// Reads the marker of a file; nil if it has none.
    package init?(path: String) {
        guard FileManager.default.fileExists(atPath: path + Self.suffix) else { return nil }
        self.path = path
        let lines = (try? TextFile.read(path + Self.suffix, maxBytes: RestoreNotes.maxBytes)).flatMap(
            IndexSet.init(lineRanges:))
        restored = lines ?? IndexSet()
        isDamaged = lines == nil
    }

    /// Creates the marker. Do this before the file is written, so that a console that is killed while saving still
    /// leaves one.
    package init(creating path: String) throws(MessageFileError) {
        self.path = path
        FileManager.default.createPrivateDirectory((path as NSString).deletingLastPathComponent)
        try save()
    }

    /// The files in a directory that have a marker, sorted by name.
    package static func all(in directory: String) -> [TakenFile] {
        // The directory is created only when the first file is saved, so it may be missing.
        let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
        return names.sorted().filter { $0.hasSuffix(suffix) }.compactMap {
            TakenFile(path: directory + "/" + $0.dropLast(suffix.count))
        }
    }

    /// - Throws: If the marker is damaged.
    package func checkMarker() throws(MessageFileError) {
        if isDamaged { throw MessageFileError(damagedNote: path + Self.suffix) }
    }

    /// Writes the ``restored`` lines to the marker file.
    package func save() throws(MessageFileError) {
        try checkMarker()
        do { try restored.lineRanges.write(toFile: path + Self.suffix, atomically: true, encoding: .utf8) } catch {
            throw MessageFileError(cannot: "write", path + Self.suffix)
        }
    }

    /// Counts the messages that exist only in the file, by reading all of it. If there are none, or the file is gone,
    /// the marker is removed.
    package func countRest() throws(MessageFileError) -> Int {
        var count = 0
        if FileManager.default.fileExists(atPath: path) {
            let reader = try MessageFileReader(path: path)
            // Do not count an incomplete last line, because its message was never removed from the queue.
            while let (text, isEnded) = try reader.nextLine() {
                if isEnded || JSONExtent(text).isComplete, !text.isBlank, !restored.contains(reader.line) { count += 1 }
            }
        }
        if count == 0 { unlink(path + Self.suffix) }
        return count
    }
}

extension IndexSet {
    /// Parses the format of ``lineRanges``; nil for any other text.
    init?(lineRanges text: String) {
        self.init()
        for line in text.split(whereSeparator: \.isWhitespace) {
            let bounds = line.split(separator: "-").compactMap { UInt32($0) }
            guard bounds.count == 2, bounds[0] <= bounds[1] else { return nil }
            insert(integersIn: Int(bounds[0])...Int(bounds[1]))
        }
    }

    /// One range on each line, such as "1-19".
    var lineRanges: String { rangeView.map { "\($0.lowerBound)-\($0.upperBound - 1)\n" }.joined() }
}
