import Testing

@testable import WarrenRaft

@Suite("Snapshots")
struct SnapshotTests {
    private let membership = Membership(voters: [1, 2, 3].map { MemberID(node: $0) })

    private func mark(_ index: UInt64, _ term: UInt64) -> SnapshotMark {
        SnapshotMark(position: LogPosition(index: index, term: term), membership: membership)
    }

    private func chunk(_ mark: SnapshotMark, _ offset: UInt64, _ bytes: [UInt8], isLast: Bool) -> RaftMessage.Body {
        .snapshotChunk(SnapshotChunk(mark: mark, offset: offset, payload: RaftPayload(bytes), isLast: isLast))
    }

    /// A leader with a snapshot at 3 and a log that begins after it, and a follower 3 that has nothing.
    private func leader(_ settings: RaftSettings = RaftSettings()) throws -> ManualNode {
        let hand = ManualNode(settings: settings)
        hand.becomeLeader()
        _ = try hand.propose()
        _ = try hand.propose()
        hand.sync()
        hand.acknowledge(3, from: 2)
        hand.acknowledge(3, from: 2)
        hand.group.snapshotTaken(at: 3)
        hand.peerDown(3)
        hand.peerUp(3)
        _ = hand.take()
        hand.receive(
            .appendRefusal(AppendRefusal(previousIndex: 1, hint: LogPosition(index: 0, term: 0), round: 0)), from: 3)
        return hand
    }

    @Test("the owner drops what a snapshot covers, and may keep some for followers that are a little behind (Raft §7)")
    func compaction() throws {
        let hand = ManualNode(of: [1])
        hand.becomeLeader()
        for _ in 0..<5 { _ = try hand.propose() }
        hand.sync()
        hand.group.snapshotTaken(at: 4, keeping: 2)
        #expect(hand.group.basePosition == LogPosition(index: 2, term: 1))
        #expect(hand.group.snapshot.position == LogPosition(index: 4, term: 1))
        hand.group.snapshotTaken(at: 6)
        #expect(hand.group.basePosition.index == 6)
        #expect(hand.group.entry(at: 6) == nil)
    }

    @Test("an entry that was dropped keeps no memory, also while the entries behind it stay")
    func droppedPayload() {
        var log = RaftLog(base: LogPosition(index: 0, term: 0))
        var bytes = [UInt8](repeating: 1, count: 1000)
        log.append(RaftEntry(index: 1, term: 1, kind: .command, payload: RaftPayload(bytes)))
        log.append(RaftEntry(index: 2, term: 1, kind: .command, payload: RaftPayload([2])))
        log.drop(through: 1)
        // A change copies the bytes if the log still holds them.
        let before = bytes.withUnsafeBytes { $0.baseAddress }
        bytes[0] = 2
        let after = bytes.withUnsafeBytes { $0.baseAddress }
        #expect(before == after)
        #expect(log[2].payload.bytes == [2])
    }

    @Test("a log knows the bytes of its entries, whatever is dropped")
    func byteCount() {
        var log = RaftLog(base: LogPosition(index: 0, term: 0))
        func append(through last: UInt64) {
            for index in log.last.index + 1...last {
                let bytes = [UInt8](repeating: 1, count: Int(index))
                log.append(RaftEntry(index: index, term: 1, kind: .command, payload: RaftPayload(bytes)))
            }
        }
        func isRight() -> Bool {
            let indices = log.base.index..<log.last.index
            return log.byteCount == indices.reduce(0) { $0 + log[$1 + 1].payload.bytes.count }
        }
        append(through: 700)
        #expect(log.byteCount == 700 * 701 / 2)
        log.drop(through: 300)
        #expect(isRight())
        log.truncate(from: 500)
        #expect(isRight())
        append(through: 600)
        #expect(isRight())
        log.drop(through: 600)
        #expect(log.byteCount == 0)
    }

    @Test("what is kept for followers that are a little behind has a limit in bytes too")
    func keptBytes() throws {
        let hand = ManualNode(of: [1])
        hand.becomeLeader()
        for count in [10, 1000, 10, 10] { _ = try hand.propose([UInt8](repeating: 1, count: count)) }
        hand.sync()
        hand.group.snapshotTaken(at: 5, keeping: 4, bytes: 100)
        #expect(hand.group.basePosition.index == 3)
        #expect(hand.group.logBytes == 20)
    }

    @Test("what is kept behind a snapshot on its way can go when the follower has it")
    func keptForFollower() throws {
        let hand = try leader()
        try supply([1, 2], isLast: true, by: hand)
        try replaceSnapshot(of: hand)
        hand.group.dropCovered()
        #expect(hand.group.basePosition.index == 3 && hand.group.logBytes == 1)
        hand.acknowledge(4, from: 3)
        hand.group.dropCovered()
        #expect(hand.group.basePosition.index == 4 && hand.group.logBytes == 0)
    }

    private func isCatchingUp(_ hand: ManualNode) -> Bool { hand.group.isFollowerCatchingUp(now: hand.now) }

    /// A leader whose follower 3 has got the snapshot at 3, and has still to get an entry that the next snapshot covers.
    private func leaderBeforeLastEntry() throws -> ManualNode {
        let hand = try leader()
        try supply([1, 2], isLast: true, by: hand)
        try replaceSnapshot(of: hand)
        hand.acknowledge(3, from: 3)
        #expect(isCatchingUp(hand))
        return hand
    }

    @Test("a follower that is slow to answer is still catching up")
    func slowFollower() throws {
        let hand = try leaderBeforeLastEntry()
        while hand.group.progress.last?.state != .probe {
            let isDue = hand.timeOut()
            try #require(isDue)
        }
        #expect(isCatchingUp(hand))
        hand.acknowledge(4, from: 3)
        #expect(!isCatchingUp(hand))
    }

    @Test("a follower that gets no further is given up in the end, also if it answers", arguments: [false, true])
    func stuckFollower(isAnswering: Bool) throws {
        let hand = try leaderBeforeLastEntry()
        while isCatchingUp(hand) {
            try #require(hand.now < 60_000_000_000)
            let isDue = hand.timeOut()
            try #require(isDue)
            if isAnswering { hand.acknowledge(3, from: 3) }
        }
        #expect(hand.now >= hand.group.settings.maxStandstill)
    }

    @Test("entries that are not handed out yet stay in the log, snapshot or not")
    func unwrittenEntriesStay() throws {
        let hand = ManualNode()
        hand.becomeLeader()
        hand.sync()
        // The new entry is not applied yet: the snapshot does not cover it.
        let append = try hand.group.propose(RaftPayload([1]))
        #expect(append.index == 2)
        hand.group.snapshotTaken(at: hand.group.appliedIndex)
        #expect(hand.group.entry(at: 2) != nil)
    }

    @Test("a member that does not know yet who votes takes no snapshot")
    func unknownMembership() {
        let hand = ManualNode(4, of: [])
        hand.append(terms: [1, 1], commit: 2, from: 1, term: 1)
        hand.sync()
        hand.group.snapshotTaken(at: 2)
        #expect(hand.group.appliedIndex == 2)
        #expect(hand.group.snapshot.position.index == 0)
    }

    @Test("a follower that needs what is gone gets the snapshot, piece by piece (Raft §7)")
    func sending() throws {
        let hand = try leader()
        #expect(hand.snapshotReads == [SnapshotRead(group: 1, member: MemberID(node: 3), index: 3, offset: 0)])
        hand.group.supplySnapshot(
            hand.snapshotReads[0], payload: RaftPayload([1, 2, 3]), isLast: false, now: hand.now, into: &hand.output)
        hand.flush()
        hand.receive(.snapshotReply(SnapshotReply(index: 3, nextOffset: 3, isComplete: false)), from: 3)
        #expect(hand.snapshotReads.last?.offset == 3)
        hand.group.supplySnapshot(
            hand.snapshotReads[1], payload: RaftPayload([4]), isLast: true, now: hand.now, into: &hand.output)
        hand.flush()
        hand.receive(.snapshotReply(SnapshotReply(index: 3, nextOffset: 4, isComplete: true)), from: 3)
        #expect(hand.snapshotReads.count == 2)
        _ = try hand.propose()
        _ = hand.take()
        hand.acknowledge(3, from: 3)
        #expect(hand.take(to: 3).count >= 1)
        #expect(hand.group.progress.last?.state == .replicate)
    }

    @Test("a piece that is lost is asked for again")
    func lostPiece() throws {
        let hand = try leader()
        while hand.snapshotReads.count < 2 {
            let isDue = hand.timeOut()
            try #require(isDue)
            hand.acknowledge(3, from: 2)
        }
        #expect(hand.snapshotReads[1] == hand.snapshotReads[0])
    }

    /// Makes the leader take its next snapshot, at 4.
    private func replaceSnapshot(of hand: ManualNode) throws {
        _ = try hand.propose()
        hand.sync()
        hand.acknowledge(4, from: 2)
        hand.group.snapshotTaken(at: 4)
        #expect(hand.group.snapshot.position.index == 4)
    }

    /// Supplies the snapshot piece that was requested last.
    private func supply(_ bytes: [UInt8], isLast: Bool, by hand: ManualNode) throws {
        let request = try #require(hand.snapshotReads.last)
        hand.group.supplySnapshot(
            request, payload: RaftPayload(bytes), isLast: isLast, now: hand.now, into: &hand.output)
        hand.flush()
    }

    @Test("a snapshot on its way is finished when there is a newer one, and what follows it is kept until then")
    func replacedMeanwhile() throws {
        let hand = try leader()
        try supply([1, 2], isLast: false, by: hand)
        try replaceSnapshot(of: hand)
        #expect(hand.group.isSnapshotNeeded(at: 3) && hand.group.isSnapshotNeeded(at: 4))
        hand.receive(.snapshotReply(SnapshotReply(index: 3, nextOffset: 2, isComplete: false)), from: 3)
        #expect(hand.snapshotReads.last == SnapshotRead(group: 1, member: MemberID(node: 3), index: 3, offset: 2))
        _ = hand.take()
        try supply([3], isLast: true, by: hand)
        #expect(hand.take(to: 3) == [chunk(mark(3, 1), 2, [3], isLast: true)])
        hand.acknowledge(3, from: 3)
        let append = try #require(hand.take().compactMap(\.append).first)
        #expect(append.previous.index == 3 && append.entries.map(\.index) == [4])
        #expect(!hand.group.isSnapshotNeeded(at: 3))
    }

    @Test("a follower that wants a snapshot from its beginning gets the newest")
    func newestOnRefusal() throws {
        let hand = try leader()
        try supply([1, 2], isLast: false, by: hand)
        hand.receive(.snapshotReply(SnapshotReply(index: 3, nextOffset: 2, isComplete: false)), from: 3)
        try replaceSnapshot(of: hand)
        hand.receive(.snapshotReply(SnapshotReply(index: 3, nextOffset: 0, isComplete: false)), from: 3)
        #expect(hand.snapshotReads.last == SnapshotRead(group: 1, member: MemberID(node: 3), index: 4, offset: 0))
        #expect(!hand.group.isSnapshotNeeded(at: 3))
    }

    @Test("a snapshot whose continuation was too much to keep is followed by the newest")
    func continuationIsGone() throws {
        var settings = RaftSettings()
        settings.maxTransferEntries = 0
        let hand = try leader(settings)
        try supply([1], isLast: true, by: hand)
        try replaceSnapshot(of: hand)
        #expect(hand.group.basePosition.index == 4)
        hand.acknowledge(3, from: 3)
        #expect(hand.snapshotReads.last == SnapshotRead(group: 1, member: MemberID(node: 3), index: 4, offset: 0))
    }

    @Test("pieces are taken in order, whatever order they come in, and the rest is asked for")
    func receiving() {
        let hand = ManualNode(3)
        let mark = mark(5, 2)
        hand.receive(chunk(mark, 2, [3], isLast: true), from: 1, term: 2)
        hand.receive(chunk(mark, 0, [1, 2], isLast: false), from: 1)
        hand.receive(chunk(mark, 0, [1, 2], isLast: false), from: 1)
        hand.receive(chunk(mark, 2, [3], isLast: true), from: 1)
        #expect(hand.take().compactMap(\.snapshotReply).map(\.nextOffset) == [0, 2, 2, 3])
        #expect(hand.pieces.map(\.offset) == [0, 0, 2], "a first piece begins anew")
        #expect(hand.group.lastPosition.index == 0, "nothing changes before it is installed")
        hand.group.snapshotInstalled(mark, now: 0, into: &hand.output)
        hand.flush()
        hand.sync()
        #expect(hand.group.lastPosition == mark.position)
        #expect(hand.group.commitIndex == 5 && hand.group.appliedIndex == 5 && hand.group.durableIndex == 5)
        #expect(hand.take().compactMap(\.appendReply?.match) == [5])
    }

    @Test("a snapshot takes the place of a log that contradicts it, here and on the disk (Raft §7)")
    func replacesOtherHistory() {
        let hand = ManualNode(3, terms: [1, 1, 1, 1, 1, 1, 1])
        let mark = mark(5, 2)
        hand.receive(chunk(mark, 0, [1], isLast: true), from: 1, term: 2)
        hand.group.snapshotInstalled(mark, now: 0, into: &hand.output)
        hand.flush()
        hand.append(after: 5, 2, terms: [2], from: 1)
        hand.sync()
        #expect(hand.terms == [2])
        #expect(hand.disk.entries.map(\.index) == [6])
        hand.disk.store(mark, bytes: [])
        hand.restart()
        #expect(hand.terms == [2])
        #expect(hand.group.basePosition == mark.position)
    }

    @Test("a crash between the snapshot and the log that it replaces leaves the snapshot alone")
    func crashWhileInstalling() {
        let hand = ManualNode(3, terms: [1, 1, 1, 1, 1, 1, 1])
        hand.disk.store(mark(5, 2), bytes: [])
        hand.restart()
        #expect(hand.group.lastPosition == LogPosition(index: 5, term: 2))
        #expect(hand.group.term == 2)
    }

    @Test("what is appended after such a crash is there after the next one")
    func appendedAfterSuchACrash() {
        let hand = ManualNode(3, terms: [1, 1, 1, 1, 1, 1, 1])
        hand.disk.store(mark(5, 2), bytes: [])
        hand.restart()
        hand.append(after: 5, 2, terms: [2], from: 1, term: 2)
        hand.sync()
        #expect(hand.disk.entries.map(\.index) == [6])
        hand.restart()
        #expect(hand.terms == [2])
    }

    @Test("what a snapshot covers is dropped from the disk only after the history that it replaces")
    func droppingOtherHistory() {
        let hand = ManualNode(3, terms: [1, 1, 1, 1, 1, 1, 1])
        hand.disk.store(mark(5, 2), bytes: [])
        for _ in 0..<2 {
            hand.restart()
            hand.disk.drop(through: hand.group.droppableIndex)
            #expect(hand.group.lastPosition == LogPosition(index: 5, term: 2))
        }
        hand.flush()
        #expect(hand.group.droppableIndex == 0, "it is on its way to the disk")
        hand.sync()
        #expect(hand.disk.entries.isEmpty)
        #expect(hand.group.droppableIndex == 5)
    }

    @Test("what a snapshot covers is dropped from the disk only after the entries that it was made of are there")
    func droppingBeforeTheWrite() {
        let hand = ManualNode(3, terms: [1, 1, 1, 1])
        hand.append(after: 1, 1, terms: [2, 2], commit: 3, from: 1, term: 2)
        hand.group.snapshotTaken(at: 3)
        #expect(hand.group.basePosition.index == 3)
        #expect(hand.group.droppableIndex == 0)
        hand.sync()
        #expect(hand.group.droppableIndex == 3)
    }

    @Test("what follows a snapshot in the same history is kept (Raft §7)")
    func keepsSuffix() {
        let hand = ManualNode(3, terms: [1, 1, 1, 1])
        let mark = mark(2, 1)
        hand.receive(chunk(mark, 0, [1], isLast: true), from: 1, term: 2)
        hand.group.snapshotInstalled(mark, now: 0, into: &hand.output)
        hand.flush()
        #expect(hand.group.lastPosition.index == 4)
        #expect(hand.group.durableIndex == 4)
    }

    @Test("a snapshot that is installed before the entries it covers were handed out takes their place")
    func installedBeforeTheWrite() {
        let hand = ManualNode(3, terms: [1, 1, 1, 1])
        let mark = mark(2, 2)
        let append = Append(
            previous: LogPosition(index: 0, term: 0), commit: 0, round: 0, entries: entries([2, 2, 2]))
        for body in [.append(append), chunk(mark, 0, [1], isLast: true)] {
            let message = RaftMessage(group: 1, from: MemberID(node: 1), to: hand.group.member, term: 2, body: body)
            hand.group.step(message, now: 0, into: &hand.output)
        }
        hand.disk.store(mark, bytes: [])
        hand.group.snapshotInstalled(mark, now: 0, into: &hand.output)
        hand.flush()
        #expect(hand.group.droppableIndex == 0)
        hand.sync()
        #expect(hand.disk.entries.map(\.index) == [3])
        hand.restart()
        #expect(hand.terms == [2])
    }

    @Test("a snapshot of what is committed here already is not taken")
    func oldSnapshot() {
        let hand = ManualNode(3)
        hand.append(terms: [1, 1, 1], commit: 3, from: 1, term: 1)
        hand.sync()
        _ = hand.take()
        hand.receive(chunk(mark(2, 1), 0, [1], isLast: true), from: 1)
        #expect(hand.pieces.isEmpty)
        #expect(hand.take().compactMap(\.appendReply?.match) == [3])
    }

    @Test("while a snapshot is being installed nothing is appended or applied, and nobody stands for election")
    func installing() {
        let hand = ManualNode(3)
        hand.receive(chunk(mark(5, 2), 0, [1], isLast: true), from: 1, term: 2)
        hand.append(terms: [2], commit: 1, from: 1)
        #expect(hand.group.lastPosition.index == 0)
        hand.group.campaign(now: 0, into: &hand.output)
        hand.flush()
        #expect(hand.group.role == .follower)
        hand.peerDown(1)
        #expect(hand.timeOut())
        #expect(hand.group.nextDeadline == nil, "it waits for its owner")
        hand.group.snapshotInstalled(mark(5, 2), now: hand.now, into: &hand.output)
        hand.flush()
        #expect(hand.group.nextDeadline != nil)
    }
}
