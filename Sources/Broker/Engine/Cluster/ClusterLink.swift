internal import WarrenBasics
internal import WarrenRaft

/// This node's end of the link to one other node. Frames gather in one reused buffer, and `flush` sends them together.
struct ClusterLink {
    /// The node at the other end.
    let peer: UInt32
    private var outbound: [UInt8] = []

    init(to peer: UInt32) { self.peer = peer }

    /// Writes one frame. `body` appends the payload.
    mutating func write(_ kind: ClusterFrame.Kind, group: UInt64, _ body: (inout [UInt8]) -> Void) {
        let start = outbound.count
        // A placeholder for the size, which is filled in below.
        outbound.appendNumber(UInt32(0))
        outbound.append(kind.rawValue)
        outbound.appendNumber(group)
        body(&outbound)
        let bytesAfterSize = outbound.count - start - MemoryLayout<UInt32>.size
        outbound.overwrite(UInt32(clamping: bytesAfterSize), at: start)
    }

    /// Writes a heartbeat, and which nodes are up as far as this node knows.
    mutating func write(_ heartbeat: PeerHeartbeat, upNodes: [UInt32] = []) {
        let noGroup: UInt64 = 0
        write(.heartbeat, group: noGroup) { bytes in
            bytes.appendNumber(heartbeat.from)
            bytes.appendNumber(heartbeat.to)
            bytes.appendNumber(heartbeat.incarnation)
            bytes.appendNumber(heartbeat.heard)
            for node in upNodes { bytes.appendNumber(node) }
        }
    }

    mutating func flush(_ transport: any ClusterTransport) {
        guard !outbound.isEmpty else { return }
        outbound.withUnsafeBytes { transport.send($0, to: peer) }
        outbound.removeAll(keepingCapacity: true)
    }

    /// Discards the unsent frames after the link has been lost.
    mutating func reset() { outbound.removeAll(keepingCapacity: true) }
}

extension PeerHeartbeat {
    /// The length of the fields before the list of nodes.
    private static let fixedBytes = 24

    /// Reads from a heartbeat frame which nodes its sender considers up.
    static func upNodes(_ payload: UnsafeRawBufferPointer) -> [UInt32] {
        var reader = ByteReader(payload, at: fixedBytes)
        var nodes: [UInt32] = []
        while let node = reader.uint32() { nodes.append(node) }
        return nodes
    }

    /// Reads the payload of a heartbeat frame; nil if the payload is malformed.
    init?(_ payload: UnsafeRawBufferPointer) {
        var reader = ByteReader(payload)
        guard let from = reader.uint32(), let to = reader.uint32(), let incarnation = reader.uint64(),
            let heard = reader.uint64(), reader.remaining.isMultiple(of: MemoryLayout<UInt32>.size)
        else { return nil }
        self.init(from: from, to: to, incarnation: incarnation, heard: heard)
    }
}
