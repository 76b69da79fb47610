internal import WarrenManagementModel

/// How many connections and channels each vhost and user has, on all nodes.
///
/// Whenever a count that has a limit changes, the node sends it to the other nodes. Clients that connect to several
/// nodes at the same moment can exceed a limit, as in RabbitMQ.
struct ClientCounts {
    enum Kind: UInt8 {
        case vhostConnections, userConnections, userChannels
    }

    /// What is counted, and for which vhost or user.
    struct Key: Hashable {
        let kind: Kind
        let owner: [UInt8]

        init(_ kind: Kind, _ owner: String) {
            self.kind = kind
            self.owner = Array(owner.utf8)
        }

        var name: String { String(decoding: owner, as: UTF8.self) }
    }

    private var own: [Key: Int] = [:]
    private var ofPeers: [UInt32: [Key: Int]] = [:]
    /// Counts that may have to be sent to the other nodes.
    private var changed: Set<Key> = []
    /// Whether this node is in a cluster, and so must tell the other nodes its counts.
    let isShared: Bool

    init(isShared: Bool) { self.isShared = isShared }

    func total(_ key: Key) -> Int {
        // order-free: a sum is the same in any order.
        ofPeers.values.reduce(own[key] ?? 0) { $0 + ($1[key] ?? 0) }
    }

    /// Changes this node's count by `number`, which may be negative.
    mutating func add(_ number: Int, for key: Key) {
        let count = own[key, default: 0] + number
        own[key] = count == 0 ? nil : count
        if isShared { changed.insert(key) }
    }

    /// Called when a setting has changed. If the setting is a limit, this schedules the counts that it limits to be
    /// sent to the other nodes.
    mutating func limitChanged(_ id: Setting.ID) {
        guard isShared else { return }
        if id.kind == .vhostLimit { changed.insert(Key(.vhostConnections, id.vhost)) }
        if id.kind == .userLimit { changed.formUnion([Key(.userConnections, id.name), Key(.userChannels, id.name)]) }
    }

    /// Schedules all of this node's counts to be sent again, because a peer that has just come up has none of them.
    mutating func peerUp() {
        // order-free: the keys go into a set.
        changed.formUnion(own.keys)
    }
    mutating func peerDown(_ peer: UInt32) { ofPeers[peer] = nil }

    /// Stores a peer's count from a `clientCount` frame. The payload is the kind (1 byte) followed by the name of the
    /// vhost or user. The frame's `group` field carries the count.
    mutating func receive(_ frame: ClusterFrame, from peer: UInt32) throws(ClusterFrame.Failure) {
        guard let kind = frame.payload.first.flatMap(Kind.init), let count = UInt32(exactly: frame.group) else {
            throw .malformed
        }
        let key = Key(kind, String(decoding: frame.payload.dropFirst(1), as: UTF8.self))
        ofPeers[peer, default: [:]][key] = count == 0 ? nil : Int(count)
    }

    /// The counts that have changed since the last call.
    mutating func removeChanged() -> [(key: Key, count: Int)] {
        guard !changed.isEmpty else { return [] }
        defer { changed = [] }
        let sortedKeys = changed.sorted { ($0.kind.rawValue, $0.name.exact) < ($1.kind.rawValue, $1.name.exact) }
        return sortedKeys.map { key in (key, own[key] ?? 0) }
    }
}

extension Node {
    /// Adds `number`, which may be negative, to this node's count of connections or channels.
    func count(_ number: Int, for key: ClientCounts.Key) {
        if number != 0 { clientCounts.add(number, for: key) }
    }

    /// Returns the limit if the count across all nodes has reached it. Nil if there is still room, or no limit.
    func reachedLimit(_ key: ClientCounts.Key) -> Int? {
        guard let limit = limit(of: key), clientCounts.total(key) >= limit else { return nil }
        return limit
    }

    fileprivate func limit(of key: ClientCounts.Key) -> Int? {
        switch key.kind {
        case .vhostConnections: topology.virtualHosts[key.name]?.settings.limit(LimitInfo.connections)
        case .userConnections: topology.settings.limit(LimitInfo.connections, ofUser: key.name)
        case .userChannels: topology.settings.limit(LimitInfo.channels, ofUser: key.name)
        }
    }
}

extension ClusterMember {
    /// Sends each changed count that has a limit to the other nodes that are up. `ClientCounts.receive` describes the
    /// frame.
    func sendClientCounts(of node: Node) {
        for (key, count) in node.clientCounts.removeChanged() where node.limit(of: key) != nil {
            for home in upHomes {
                send([key.kind.rawValue] + key.owner, .clientCount, group: UInt64(count), to: home.node)
            }
        }
    }
}
