internal import CWarrenJournal

/// Records to be read back from the disk, and their payloads once they have been read.
///
/// The loop makes the request. The storage carries it out on a thread of its own, in as few reads as the locations
/// allow, and hands the same object back. Each payload is checked against the checksum in its record's header.
package final class JournalFetch: @unchecked Sendable {
    /// Records that are at most this far apart are fetched in one read, together with the bytes between them.
    static let gapBytes = 8192
    /// The maximum size of one read; a single record may be longer.
    static let spanBytes = 4 << 20

    /// A request for one record.
    package struct Piece: Sendable {
        package let location: JournalLocation
        /// The estimated size of the payload in bytes. An estimate that is too low costs a second read.
        package let expectedBytes: Int
        fileprivate var found: Found?

        package init(at location: JournalLocation, expectedBytes: Int) {
            self.location = location
            self.expectedBytes = max(0, expectedBytes)
        }
    }

    fileprivate enum Found {
        case payload(buffer: Int, start: Int, count: Int, kind: UInt8)
        case failed(StorageError)
    }

    /// The requested records, in any order.
    package private(set) var pieces: [Piece]
    private var buffers: [[UInt8]] = []

    package init(_ pieces: [Piece]) { self.pieces = pieces }

    /// Reads all records. `read` fills a buffer from an offset in a segment and returns the number of bytes read;
    /// `describe` turns damage into an error message.
    package func carryOut(
        _ read: (_ segment: UInt64, _ offset: Int, UnsafeMutableRawBufferPointer) throws(StorageError) -> Int,
        describe: (JournalDamage) -> StorageError
    ) {
        let order = pieces.indices.sorted { pieces[$0].location < pieces[$1].location }[...]
        // Group records that lie close together in one segment into runs, and fetch each run with a single read.
        var runStart = order.startIndex
        while runStart < order.endIndex {
            let first = pieces[order[runStart]]
            var end = Self.end(of: first)
            var runEnd = runStart + 1
            while runEnd < order.endIndex {
                let piece = pieces[order[runEnd]]
                guard piece.location.segment == first.location.segment,
                    piece.location.offset <= end + Self.gapBytes,
                    Self.end(of: piece) - first.location.offset <= Self.spanBytes
                else { break }
                end = max(end, Self.end(of: piece))
                runEnd += 1
            }
            readRun(order[runStart..<runEnd], from: first.location, count: end - first.location.offset, read, describe)
            runStart = runEnd
        }
    }

    private static func end(of piece: Piece) -> Int {
        piece.location.offset + RecordHeader.byteCount + piece.expectedBytes
    }

    private func readRun(
        _ indices: ArraySlice<Int>, from start: JournalLocation, count: Int,
        _ read: (UInt64, Int, UnsafeMutableRawBufferPointer) throws(StorageError) -> Int,
        _ describe: (JournalDamage) -> StorageError
    ) {
        do throws(StorageError) {
            let buffer = try fill(start, count, read)
            for index in indices {
                let place = pieces[index].location.offset - start.offset
                pieces[index].found = try found(
                    pieces[index].location, in: buffer, at: place, read, describe)
            }
        } catch {
            for index in indices where pieces[index].found == nil { pieces[index].found = .failed(error) }
        }
    }

    /// Reads a span into a new buffer; returns the buffer's index.
    private func fill(
        _ start: JournalLocation, _ count: Int,
        _ read: (UInt64, Int, UnsafeMutableRawBufferPointer) throws(StorageError) -> Int
    ) throws(StorageError) -> Int {
        var failure: StorageError?
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { target, filled in
            do throws(StorageError) {
                filled = try read(start.segment, start.offset, UnsafeMutableRawBufferPointer(target))
            } catch {
                failure = error
            }
        }
        if let failure { throw failure }
        buffers.append(bytes)
        return buffers.count - 1
    }

    private func found(
        _ location: JournalLocation, in buffer: Int, at place: Int,
        _ read: (UInt64, Int, UnsafeMutableRawBufferPointer) throws(StorageError) -> Int,
        _ describe: (JournalDamage) -> StorageError
    ) throws(StorageError) -> Found {
        func damage(_ reason: String) -> Found {
            .failed(
                describe(JournalDamage(segment: location.segment, offset: location.offset, reason: reason)))
        }
        let start = place + RecordHeader.byteCount
        guard let header = buffers[buffer].withUnsafeBytes({ RecordHeader($0, at: place) }) else {
            return damage("the record is missing")
        }
        let count = header.payloadBytes
        guard start + count <= buffers[buffer].count else {
            // The record is longer than expected: it is read again on its own.
            guard place > 0 || buffers[buffer].count < RecordHeader.byteCount + count,
                count <= JournalBatch.maxRecordBytes
            else { return damage("a record of \(count) bytes") }
            let whole = try fill(location, RecordHeader.byteCount + count, read)
            guard buffers[whole].count == RecordHeader.byteCount + count else {
                return damage("a record of \(count) bytes of which \(buffers[whole].count) are there")
            }
            return try found(location, in: whole, at: 0, read, describe)
        }
        let isWhole = buffers[buffer].withUnsafeBytes {
            header.matches(UnsafeRawBufferPointer(rebasing: $0[start..<start + count]))
        }
        guard isWhole else { return damage("the checksum of a record is wrong") }
        return .payload(buffer: buffer, start: start, count: count, kind: header.kind)
    }

    /// Calls `body` with a record's kind and payload, valid during the call.
    /// - Throws: If the record could not be read.
    package func withRecord<Value>(
        _ index: Int, _ body: (JournalRecord) -> Value
    ) throws(StorageError) -> Value {
        switch pieces[index].found {
        case .payload(let buffer, let start, let count, let kind)?:
            return buffers[buffer].withUnsafeBytes {
                body(
                    JournalRecord(
                        kind: kind, payload: UnsafeRawBufferPointer(rebasing: $0[start..<start + count]),
                        location: pieces[index].location))
            }
        case .failed(let error)?: throw error
        case nil: throw StorageError("the journal was not read: its storage keeps nothing")
        }
    }
}
