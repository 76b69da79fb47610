internal import WarrenBasics
internal import WarrenJournal

/// A mirror's side of the link to the leader: it applies the leader's operations and acknowledges them.
///
/// The messages themselves are in `copy`, in order, and only the leader's operations change them. To become
/// the leader, this node only has to start delivering.
final class Mirror {
    /// A message whose chunks have not all arrived.
    private struct Assembly {
        let message: MirrorOperation.Message
        let operation: UInt64
        let record: RecordPosition
        let shape: MessageRecord.Shape
        var nextChunk = 0
    }

    /// The encoded sizes, in bytes, of one sequence number and of a range of sequence numbers.
    private static let sequenceBytes = 8
    private static let rangeBytes = 16

    /// This mirror's copy of the queue. It is unowned and must not be used after `end`, when the queue may be gone.
    private unowned let copy: ClassicQueue
    /// Unowned: the node outlives everything it owns.
    private unowned(unsafe) let node: Node
    private unowned(unsafe) let mirrors: Mirrors
    private var leader: UInt32 = 0
    private var header = MirrorHeader(epoch: 0, session: 0, index: 0)
    /// Changes whenever a session begins or ends. The session's own number cannot tell sessions apart, because two
    /// leaders may choose the same one.
    private var generation: UInt64 = 0
    private var assembly: Assembly?
    private var lastApplied: UInt64 = 0
    /// The last operation that may be acknowledged, because it is on disk or need not be.
    private var lastSafe: UInt64 = 0
    /// The number of acknowledgements that still wait for the disk.
    private var pendingDiskWaits = 0
    /// Whether the copy has written to the journal since `acknowledge` last started to wait for the disk.
    private var hasUnawaitedWrites = false
    private var isAcknowledgementScheduled = false

    init(_ copy: ClassicQueue, in mirrors: Mirrors) {
        self.copy = copy
        self.mirrors = mirrors
        node = mirrors.node
    }

    func peerDown(_ peer: UInt32) {
        if peer == leader { end() }
    }

    /// Ends the session. Nothing more is acknowledged, not even writes that the disk completes later.
    func end() {
        abandon()
        generation += 1
        header = MirrorHeader(epoch: 0, session: 0, index: 0)
    }

    /// Drops a message whose chunks have not all arrived.
    func abandon() {
        if let assembly { node.store.release(assembly.record) }
        assembly = nil
    }

    /// Handles a frame from the leader: either the start of a new session, which replaces the current one, or
    /// operations to apply and acknowledge. Operations of any other session are ignored.
    func receive(
        _ kind: ClusterFrame.Kind, _ header: MirrorHeader, _ payload: UnsafeRawBufferPointer, from peer: UInt32
    ) throws(ClusterFrame.Failure) {
        if kind == .mirrorBegin {
            guard let begin = MirrorBegin(payload) else { throw .malformed }
            abandon()
            leader = peer
            self.header = header
            self.begin(begin)
            return
        }
        let isCurrentSession = header.session == self.header.session && header.epoch == self.header.epoch
        guard isCurrentSession, peer == leader else { return }
        var reader = ByteReader(payload)
        while reader.remaining > 0 { try applyOperation(&reader) }
        acknowledge()
    }

    /// Starts a session with the leader. A mirror that is in sync drops the messages that the leader no longer has, and
    /// reports the ones that it lacks. A new mirror starts empty. Both may write to the journal, so the acknowledgement
    /// waits for the disk.
    private func begin(_ begin: MirrorBegin) {
        generation += 1
        lastApplied = begin.operation
        lastSafe = 0
        pendingDiskWaits = 0
        // The leader lists the messages that it holds only for a mirror that is in sync.
        if let leaderRanges = begin.held {
            let missingRanges = copy.keepOnly(leaderRanges)
            hasUnawaitedWrites = true
            mirrors.member.write(.mirrorMissing, copy.queue.id, to: leader) {
                header.encode(into: &$0)
                MirrorRanges.encode(missingRanges, into: &$0)
            }
        } else {
            copy.beginCopyAnew()
            hasUnawaitedWrites = true
        }
        copy.leaderDelivered(upTo: begin.deliveredUpTo)
        acknowledge()
    }

    // MARK: Operations

    /// Reads the next operation from a frame, and applies it to the copy.
    private func applyOperation(_ reader: inout ByteReader) throws(ClusterFrame.Failure) {
        guard let operation = reader.uint64(), let kind = reader.uint8().flatMap(MirrorOperation.Kind.init) else {
            throw .malformed
        }
        switch kind {
        // These two return early, because a message counts as applied only once its whole body has arrived.
        case .message: return try receiveMessage(&reader, operation)
        case .chunk: return try receiveChunk(&reader)
        case .ended: try receiveRemovals(&reader)
        case .endedRange:
            guard let bytes = reader.bytes(Self.rangeBytes), let range = MirrorRanges.decode(bytes)?.first else {
                throw .malformed
            }
            copy.endCopies(in: range)
        case .delivered:
            guard let arrival = reader.uint64() else { throw .malformed }
            copy.leaderDelivered(upTo: arrival)
        }
        lastApplied = operation
    }

    /// Reads the sequences in an `ended` operation, and removes these messages from the copy.
    private func receiveRemovals(_ reader: inout ByteReader) throws(ClusterFrame.Failure) {
        guard let count = reader.uint32(), let bytes = reader.bytes(Self.sequenceBytes * Int(count)) else {
            throw .malformed
        }
        var sequences = ByteReader(bytes)
        while let sequence = sequences.uint64() { copy.endCopy(of: sequence) }
    }

    /// Reads a message and adds it to the copy. A message with a chunked body is kept in `assembly` until its chunks
    /// have followed, and no other message may arrive meanwhile.
    private func receiveMessage(_ reader: inout ByteReader, _ operation: UInt64) throws(ClusterFrame.Failure) {
        guard let message = MirrorOperation.Message(from: &reader), assembly == nil,
            let bytes = reader.bytes(message.size), let (record, shape) = node.store.allocate(mirrored: bytes)
        else { throw .malformed }
        let assembly = Assembly(message: message, operation: operation, record: record, shape: shape)
        if shape.isChunked { self.assembly = assembly } else { addToCopy(assembly) }
    }

    /// Stores the next chunk of the message in `assembly`, and adds the message to the copy after its last chunk.
    /// Throws if no chunk is expected, or if it has the wrong size.
    private func receiveChunk(_ reader: inout ByteReader) throws(ClusterFrame.Failure) {
        guard var assembly = self.assembly, let encodedSize = reader.uint32() else { throw .malformed }
        let count = Int(encodedSize)
        guard let start = reader.bytes(count)?.baseAddress else { throw .malformed }
        let expectedCount = MessageRecord.chunkBytes(assembly.nextChunk, of: assembly.shape.bodyBytes)
        guard count == expectedCount else { throw .malformed }
        let memory = node.store.memory.allocate(count)
        node.store.memory.bytes(of: memory).copyMemory(from: start, byteCount: count)
        MessageRecord.setChunk(
            assembly.nextChunk, to: MessageRecord.Chunk(memory: memory),
            of: node.store.memory.bytes(of: assembly.record),
            assembly.shape)
        assembly.nextChunk += 1
        self.assembly = assembly
        guard assembly.nextChunk == assembly.shape.chunkCount else { return }
        self.assembly = nil
        addToCopy(assembly)
    }

    private func addToCopy(_ assembly: Assembly) {
        let wasJournaled = copy.addCopy(assembly.record, assembly.shape, assembly.message)
        if wasJournaled { hasUnawaitedWrites = true }
        lastApplied = max(lastApplied, assembly.operation)
    }

    // MARK: Acknowledging

    /// Acknowledges the operations applied so far. If they or earlier operations wrote to the journal and the disk has
    /// not finished, the acknowledgement waits for it.
    private func acknowledge() {
        guard hasUnawaitedWrites || pendingDiskWaits > 0 else { return markSafe(lastApplied) }
        hasUnawaitedWrites = false
        pendingDiskWaits += 1
        node.store.whenDurable(.mirrored(self, generation: generation, operation: lastApplied))
    }

    /// Called when everything up to `operation` is on disk. Ignored if the session has ended meanwhile.
    func durable(_ generation: UInt64, _ operation: UInt64) {
        guard generation == self.generation else { return }
        pendingDiskWaits -= 1
        markSafe(operation)
    }

    /// Records that the operations up to this one may be acknowledged, and schedules that for the end of the tick.
    private func markSafe(_ operation: UInt64) {
        lastSafe = max(lastSafe, operation)
        guard !isAcknowledgementScheduled else { return }
        isAcknowledgementScheduled = true
        mirrors.noteAcknowledging(self)
    }

    /// Called at the end of a tick. Tells the leader the last operation that is safe on this mirror.
    func sendAcknowledgement() {
        isAcknowledgementScheduled = false
        // `end` resets the epoch to 0.
        let hasSession = header.epoch > 0
        guard hasSession, !copy.queue.isDeleted else { return }
        mirrors.member.write(.mirrorAcknowledged, copy.queue.id, to: leader) {
            header.encode(into: &$0)
            $0.appendNumber(lastSafe)
        }
    }
}
