/// All records of one segment, read back so that compaction can rewrite those that are still needed.
package final class SegmentContents: @unchecked Sendable {
    package let segment: UInt64
    private var bytes: [UInt8] = []
    /// Where each record's header begins.
    private var recordOffsets: [UInt32] = []
    /// The first reason why a part could not be read; nil if all of it could.
    package private(set) var failure: StorageError?

    /// Makes empty contents, to be filled by `carryOut`.
    package init(segment: UInt64) { self.segment = segment }

    /// Reads the segment and notes where each record begins. Damaged parts are skipped, and the first problem is stored
    /// in `failure`. `read` returns the segment's bytes, and `describe` turns damage into an error message.
    package func carryOut(
        _ read: () throws(StorageError) -> [UInt8], describe: (JournalDamage) -> StorageError
    ) {
        do throws(StorageError) {
            bytes = try read()
        } catch {
            failure = error
            return
        }
        var reader = JournalReader(salvages: true)
        do throws(JournalDamage) {
            _ = try bytes.withUnsafeBufferPointer { bytes throws(JournalDamage) in
                try reader.read(segment: segment, UnsafeRawBufferPointer(bytes)) { record in
                    recordOffsets.append(UInt32(truncatingIfNeeded: record.location.offset))
                }
            }
        } catch {
            failure = describe(error)
        }
        // Damage that was skipped came before any error that ended the reading, so it is the first problem.
        if let damage = reader.recovered.damage.first { failure = describe(damage) }
    }

    /// The number of records that could be read.
    package var recordCount: Int { recordOffsets.count }

    /// Calls `body` with a record, valid during the call.
    package func withRecord<Value>(_ index: Int, _ body: (JournalRecord) -> Value) -> Value {
        let offset = Int(recordOffsets[index])
        return bytes.withUnsafeBytes { bytes in
            guard let record = JournalRecord(in: bytes, at: offset, of: segment) else {
                preconditionFailure("`carryOut` has read this record")
            }
            return body(record)
        }
    }
}
