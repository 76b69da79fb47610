internal import WarrenBasics

/// One message on a link between two nodes. Numbers are little-endian.
///
///     0   size             4 bytes   of the rest
///     4   kind             1 byte
///     5   group            8 bytes
///     13  payload
struct ClusterFrame {
    enum Kind: UInt8 {
        /// A heartbeat for `PeerMonitor`.
        ///
        ///     0   sender           4 bytes
        ///     4   receiver         4 bytes
        ///     8   incarnation      8 bytes   of the sender
        ///     16  heard            8 bytes   the latest incarnation of the receiver that the sender knows
        ///     24  nodes            4 bytes each   those that the sender considers up
        case heartbeat = 1
        /// A message of a Raft group, in the encoding of `RaftMessage`.
        case raft = 2
        /// A command for the leader of a group; see `MetadataProposal`.
        case proposal = 3
        /// Reports that the Raft member which the receiver addressed no longer exists on the sender; see `MemberLoss`.
        case memberLost = 8
        /// Announces that the sender serves clients, and how far it has applied the metadata log. The group field holds
        /// that index.
        case metadataApplied = 9
        /// Reports how many connections or channels a vhost or a user has on the sender. The group field holds the
        /// count. The payload is one byte for the `ClientCounts.Kind`, followed by the name of the vhost or user.
        case clientCount = 10
        /// Commands for the leader of a quorum queue; see `QuorumBatch`.
        case quorumCommands = 16
        /// Confirms, answers and deliveries from the leader of a quorum queue; see `QuorumReply`.
        case quorumReply = 17
        /// Asks the leader of a quorum queue to send a consumer's deliveries again; see `QuorumResume`.
        case quorumResume = 18
        /// Opens a relay, through which a client of the sender uses queues on the receiver; see `RelayClient`. The
        /// group field of all relay frames holds the relay's number.
        case relayOpen = 4
        /// AMQP bytes of a relay, preceded by the 8-byte metadata index that they refer to.
        case relayBytes = 5
        /// Flow control for a relay: an 8-byte count of how many more bytes the receiver of this frame may send. A
        /// count of 0 means that the relay's client has disconnected, and that everything it sent has been forwarded.
        case relayWindow = 6
        case relayClosed = 7
        /// The leader of a mirrored queue starts a session with a mirror; see `MirrorBegin`. The group field of all
        /// mirror frames holds the queue's id, and their payload begins with a `MirrorHeader`.
        case mirrorBegin = 24
        /// Operations on the queue that the mirror must repeat; see `MirrorOperation`.
        case mirrorOperations = 25
        /// The messages of the leader that the mirror does not have; see `MirrorRanges`.
        case mirrorMissing = 26
        /// The mirror has stored all operations up to the 8-byte number in the payload.
        case mirrorAcknowledged = 27
        /// The mirror refuses the sender, because it knows a later epoch. The header holds that epoch.
        case mirrorRefused = 28
    }

    /// Why bytes cannot be read as frames.
    enum Failure: Error, Hashable {
        case truncated, unknownKind, tooLarge, malformed
    }

    /// The length of the size, kind and group fields together.
    static let headerBytes = 13
    /// The largest allowed payload. It is generous because a Raft append may exceed its size limit by one entry.
    static let maxPayloadBytes = 256 << 20

    let kind: Kind
    let group: UInt64
    let payload: UnsafeRawBufferPointer

    /// Removes the first frame from the bytes; nil when none are left. Safe for any input: never reads past the end.
    static func next(_ bytes: inout UnsafeRawBufferPointer) throws(Failure) -> ClusterFrame? {
        guard !bytes.isEmpty else { return nil }
        var reader = ByteReader(bytes)
        guard let size = reader.uint32(), let kind = reader.uint8(), let group = reader.uint64() else {
            throw .truncated
        }
        // The size counts everything after the size field itself.
        let kindAndGroupBytes = headerBytes - MemoryLayout<UInt32>.size
        let payloadBytes = Int(size) - kindAndGroupBytes
        guard payloadBytes >= 0 else { throw .malformed }
        guard size <= maxPayloadBytes else { throw .tooLarge }
        guard let payload = reader.bytes(payloadBytes) else { throw .truncated }
        guard let kind = Kind(rawValue: kind) else { throw .unknownKind }
        bytes = reader.rest
        return ClusterFrame(kind: kind, group: group, payload: payload)
    }
}
