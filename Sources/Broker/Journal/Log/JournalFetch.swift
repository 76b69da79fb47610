internal import CWarrenJournal

/// Records to be read back from the disk, and their payloads once they have been read.
///
/// The loop makes the request. The storage carries it out on a thread of its own, in as few reads as the locations
/// allow, and hands the same object back. Each payload is checked against the checksum in its record's header.
package final class JournalFetch: @unchecked Sendable {
    /// The maximum distance, in bytes, between two records that are fetched in one read. The bytes between them are
    /// read too.
    static let gapBytes = 8192
    /// The maximum size of one read, in bytes. A single record that is larger is still read whole.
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
        var remainingIndices = pieces.indices.sorted { pieces[$0].location < pieces[$1].location }[...]
        while let firstIndex = remainingIndices.first {
            let start = pieces[firstIndex].location
            let run = firstRun(of: remainingIndices)
            readRun(run.indices, from: start, count: run.byteCount, read, describe)
            remainingIndices = remainingIndices.dropFirst(run.indices.count)
        }
    }

    /// Returns the leading pieces that lie so close together in one segment that a single read fetches them, and the
    /// size of that read. `sortedIndices` must not be empty.
    private func firstRun(of sortedIndices: ArraySlice<Int>) -> (indices: ArraySlice<Int>, byteCount: Int) {
        let firstPiece = pieces[sortedIndices[sortedIndices.startIndex]]
        var endOffset = Self.end(of: firstPiece)
        var pieceCount = 1
        for index in sortedIndices.dropFirst() {
            let piece = pieces[index]
            guard piece.location.segment == firstPiece.location.segment else { break }
            let isNearby = piece.location.offset <= endOffset + Self.gapBytes
            let fitsIntoRead = Self.end(of: piece) - firstPiece.location.offset <= Self.spanBytes
            guard isNearby, fitsIntoRead else { break }
            endOffset = max(endOffset, Self.end(of: piece))
            pieceCount += 1
        }
        return (sortedIndices.prefix(pieceCount), endOffset - firstPiece.location.offset)
    }

    /// The offset in its segment at which a record is expected to end.
    private static func end(of piece: Piece) -> Int {
        piece.location.offset + RecordHeader.byteCount + piece.expectedBytes
    }

    /// Reads `count` bytes from `start` in one go, and stores the result for each of the pieces at `indices`. If a read
    /// fails, all of those pieces that have no result yet get the error.
    private func readRun(
        _ indices: ArraySlice<Int>, from start: JournalLocation, count: Int,
        _ read: (UInt64, Int, UnsafeMutableRawBufferPointer) throws(StorageError) -> Int,
        _ describe: (JournalDamage) -> StorageError
    ) {
        do throws(StorageError) {
            let buffer = try readIntoNewBuffer(start, count, read)
            for index in indices {
                let offsetInBuffer = pieces[index].location.offset - start.offset
                pieces[index].found = try findPayload(
                    pieces[index].location, in: buffer, at: offsetInBuffer, read, describe)
            }
        } catch {
            for index in indices where pieces[index].found == nil { pieces[index].found = .failed(error) }
        }
    }

    /// Reads up to `count` bytes from `start` into a new element of `buffers`, and returns that element's index.
    private func readIntoNewBuffer(
        _ start: JournalLocation, _ count: Int,
        _ read: (UInt64, Int, UnsafeMutableRawBufferPointer) throws(StorageError) -> Int
    ) throws(StorageError) -> Int {
        // The closure would lose the error's type if it threw, so it passes the error out in this variable.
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

    /// Finds the payload of the record at `offsetInBuffer` in `buffers[buffer]`, and verifies its checksum. A damaged
    /// record is returned as `.failed`.
    ///
    /// - Throws: If the record must be read again and that read fails.
    private func findPayload(
        _ location: JournalLocation, in buffer: Int, at offsetInBuffer: Int,
        _ read: (UInt64, Int, UnsafeMutableRawBufferPointer) throws(StorageError) -> Int,
        _ describe: (JournalDamage) -> StorageError
    ) throws(StorageError) -> Found {
        func damage(_ reason: String) -> Found {
            .failed(
                describe(JournalDamage(segment: location.segment, offset: location.offset, reason: reason)))
        }
        let start = offsetInBuffer + RecordHeader.byteCount
        guard let header = buffers[buffer].withUnsafeBytes({ RecordHeader($0, at: offsetInBuffer) }) else {
            return damage("the record is missing")
        }
        let count = header.payloadBytes
        guard start + count <= buffers[buffer].count else {
            // The record is longer than expected: it is read again on its own.
            guard count <= JournalBatch.maxRecordBytes else { return damage("a record of \(count) bytes") }
            let ownBuffer = try readIntoNewBuffer(location, RecordHeader.byteCount + count, read)
            guard buffers[ownBuffer].count == RecordHeader.byteCount + count else {
                return damage("a record of \(count) bytes of which \(buffers[ownBuffer].count) are there")
            }
            return try findPayload(location, in: ownBuffer, at: 0, read, describe)
        }
        let isChecksumValid = buffers[buffer].withUnsafeBytes {
            header.matches(UnsafeRawBufferPointer(rebasing: $0[start..<start + count]))
        }
        guard isChecksumValid else { return damage("the checksum of a record is wrong") }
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
