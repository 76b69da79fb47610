import Testing
import WarrenJournal
import WarrenRaft

@testable import WarrenEngine

@Suite("A Raft group's records in the journal")
struct StoredGroupTests {
    private let voters = Membership(voters: [1, 2, 3].map { MemberID(node: $0) })

    /// The member that a restart makes of group 7's records.
    private func restarted(_ write: (inout Journal) -> Void) throws -> RaftGroup {
        var journal = Journal(storage: CrashingDisk())
        write(&journal)
        let flushed = journal.beginFlush()
        let batch = try #require(flushed?.batch)
        batch.seal()
        var groups = StoredGroups()
        var reader = JournalReader()
        _ = try reader.read(segment: batch.segment, batch.bytes) { record in
            let isRead =
                record.kind == RecordKind.raftWrite.rawValue
                ? groups.applyWrite(record.payload, in: record.location.segment) : groups.applySnapshot(record.payload)
            #expect(isRead)
        }
        let state = try groups.remove(7).state(beginning: voters)
        return RaftGroup(id: 7, member: MemberID(node: 1), stored: state, seed: 1, now: 0)
    }

    private func entries(_ indices: ClosedRange<UInt64>, term: UInt64) -> [RaftEntry] {
        indices.map { RaftEntry(index: $0, term: term, kind: .command, payload: RaftPayload([1])) }
    }

    @Test("what follows a snapshot is there after two crashes, also if the snapshot has replaced the log's last entry")
    func replacedLastEntry() throws {
        /// Entry 2 of term 3 was never committed. The leader of term 4 has another one there, and sends a snapshot of it.
        func writeSnapshot(_ journal: inout Journal) {
            RaftRecord.append(
                group: 7, hardState: HardState(term: 3), firstIndex: 1, entries(1...2, term: 3), to: &journal)
            var journaled = 0
            let mark = SnapshotMark(position: LogPosition(index: 2, term: 4), membership: voters)
            RaftRecord.append(group: 7, mark, [1], from: &journaled, isWhole: true, to: &journal)
        }
        var first = try restarted(writeSnapshot)
        #expect(first.lastPosition == LogPosition(index: 2, term: 4))
        var output = RaftOutput()
        first.flush(now: 0, into: &output)
        let second = try restarted { journal in
            writeSnapshot(&journal)
            for write in output.writes {
                RaftRecord.append(
                    group: 7, hardState: write.hardState, firstIndex: write.firstIndex, output.entries(of: write),
                    to: &journal)
            }
            RaftRecord.append(group: 7, hardState: nil, firstIndex: 3, entries(3...3, term: 4), to: &journal)
        }
        #expect(second.lastPosition == LogPosition(index: 3, term: 4))
    }
}
