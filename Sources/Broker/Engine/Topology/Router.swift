internal import WarrenAMQP

/// The queues for one exchange and routing key, valid for one version of the topology.
final class CachedRoute {
    /// The wire bytes that name the exchange and the routing key: two short strings, length bytes included.
    let key: [UInt8]
    let virtualHost: VirtualHost
    let exchange: Exchange
    /// The target queues. They are not valid if the route passes a headers exchange (`dependsOnHeaders`). In that case
    /// `queues(for:)` finds them for each message.
    let queues: [Queue]
    let dependsOnHeaders: Bool
    /// Whether one of the queues may refuse a message.
    let mayRefuse: Bool
    /// Whether a message may have to go to another node, because a target queue is not local or the route has direct
    /// reply-to addresses.
    let mayLeaveNode: Bool
    /// Whether one of the queues may have mirrors.
    let isMirrored: Bool
    let version: UInt64
    /// Whether another node has chosen the queues.
    let isRelayed: Bool
    let kind: PublishKind
    /// The direct reply-to addresses among the routing keys; see `DirectReplies.swift`.
    let replies: [ReplyAddress]
    /// The last connection whose user was found to be allowed to publish here.
    @exclusivity(unchecked) var lastAuthorizedConnection: ConnectionID?

    init(
        key: [UInt8], virtualHost: VirtualHost, exchange: Exchange, queues: [Queue], dependsOnHeaders: Bool,
        version: UInt64, isRelayed: Bool = false, kind: PublishKind = .ordinary, replies: [ReplyAddress] = []
    ) {
        self.key = key
        self.virtualHost = virtualHost
        self.exchange = exchange
        self.queues = queues
        self.dependsOnHeaders = dependsOnHeaders
        // If the queues depend on each message's headers, they are unknown here, so all three flags must be true.
        mayRefuse = dependsOnHeaders || kind == .keptDeadLetter || queues.contains { $0.limits.rejectsPublishes }
        mayLeaveNode = dependsOnHeaders || !replies.isEmpty || queues.contains { !$0.isLocal }
        isMirrored = dependsOnHeaders || queues.contains { $0.mirrorLeader != nil }
        self.version = version
        self.isRelayed = isRelayed
        self.kind = kind
        self.replies = replies
    }

    /// Whether this route is for the key `bytes`, and is valid for the topology's `version`. The caller checks the
    /// vhost.
    @inline(__always)
    func matches(_ bytes: UnsafeRawBufferPointer, version: UInt64) -> Bool {
        guard self.version == version, key.count == bytes.count else { return false }
        return key.withUnsafeBytes { ownKey in
            guard let left = ownKey.baseAddress, let right = bytes.baseAddress else { return true }
            return equal(left, right, ownKey.count)
        }
    }
}

extension CachedRoute {
    /// The queues for a message with this content header.
    func queues(for header: UnsafeRawBufferPointer) -> [Queue] {
        dependsOnHeaders ? queues(for: header, copies: []) : queues
    }

    /// The route for a single message that has additional routing keys in `CC` or `BCC`; see `CopyHeader`. `copies` are
    /// those keys, and `header` is the message's content header. A key may also be a direct reply-to address.
    func including(_ copies: [[UInt8]], header: [UInt8]) -> CachedRoute {
        guard !copies.isEmpty else { return self }
        var replies = replies
        for copyKey in copies {
            guard let address = ReplyAddress(key: copyKey, of: exchange), !replies.contains(address) else { continue }
            replies.append(address)
        }
        return CachedRoute(
            key: key, virtualHost: virtualHost, exchange: exchange,
            queues: header.withUnsafeBytes { queues(for: $0, copies: copies) }, dependsOnHeaders: false,
            version: version, replies: replies)
    }

    /// A copy of this route without its direct reply-to addresses, for a message that has already been delivered to
    /// them.
    var withoutReplies: CachedRoute {
        guard !replies.isEmpty else { return self }
        return CachedRoute(
            key: key, virtualHost: virtualHost, exchange: exchange, queues: queues, dependsOnHeaders: dependsOnHeaders,
            version: version)
    }

    /// Routes one message without the cache, by this route's key and the additional routing keys in `copies`. The
    /// headers are decoded from the content header only if the message passes a headers exchange.
    private func queues(for header: UnsafeRawBufferPointer, copies: [[UInt8]]) -> [Queue] {
        key.withUnsafeBytes { key in
            guard let publish = PublishMethod(key: key) else { return [] }
            return virtualHost.route(from: exchange, publish.routingKey, copies: copies) {
                Self.decodeHeaders(in: header)
            }.queues
        }
    }

    /// The `headers` property of a content header; nil if it is absent or malformed.
    private static func decodeHeaders(in contentHeader: UnsafeRawBufferPointer) -> FieldTable? {
        guard let pairs = (try? ContentHeaderScan(payload: contentHeader))?.headers else { return nil }
        var reader = WireReader(pairs)
        return try? FieldTable(decodingPairs: &reader)
    }
}

/// Finds routes by exchange and routing key, and caches recent ones, each valid for one version of the topology.
/// Publishing to a known pair compares bytes and touches no dictionary. Each hash has a pair of slots, so that two
/// colliding keys do not evict each other with every message.
struct Router {
    static let slots = 4096
    /// The cache is emptied when its routes hold more references to queues than this.
    static let maxReferences = 1_000_000
    /// The longest list of queues that a route stores for itself. A longer list is shared by all routes to the same
    /// queues, because otherwise publishers that use many different routing keys would fill the memory with copies.
    static let maxOwnList = 1024

    private var recentRoutes = [CachedRoute?](repeating: nil, count: Router.slots)
    private var sharedLists: [[Queue]] = []
    private var referenceCount = 0
    private var version: UInt64 = 0

    /// The route for `key` (see `CachedRoute.key`), whose parts are `exchange` and `routingKey`. Nil if the exchange
    /// does not exist.
    mutating func route(
        key: UnsafeRawBufferPointer, exchange: UnsafeRawBufferPointer, routingKey: UnsafeRawBufferPointer,
        in virtualHost: VirtualHost, node: Node
    ) -> CachedRoute? {
        // The route may be in either slot of a pair. The even slot holds the newer route.
        let evenSlot = Router.slot(of: key) & ~1
        let oddSlot = evenSlot | 1
        if let cachedRoute = recentRoutes[evenSlot], cachedRoute.virtualHost === virtualHost,
            cachedRoute.matches(key, version: node.topology.version)
        {
            return cachedRoute
        }
        if let cachedRoute = recentRoutes[oddSlot], cachedRoute.virtualHost === virtualHost,
            cachedRoute.matches(key, version: node.topology.version)
        {
            return cachedRoute
        }
        guard let source = virtualHost.exchanges[String(decoding: exchange, as: UTF8.self)] else { return nil }
        adopt(version: node.topology.version)
        // A cached route serves many messages, so it is computed without any message's headers.
        let (queues, usedHeaders) = virtualHost.route(from: source, routingKey, headers: { nil })
        // A routing key that reaches no queue may be a direct reply-to address.
        let replyAddress = queues.isEmpty ? ReplyAddress(key: routingKey, of: source) : nil
        let route = CachedRoute(
            key: Array(key), virtualHost: virtualHost, exchange: source, queues: listToStore(queues),
            dependsOnHeaders: usedHeaders, version: node.topology.version, replies: replyAddress.map { [$0] } ?? [])
        recentRoutes[oddSlot] = recentRoutes[evenSlot]
        recentRoutes[evenSlot] = route
        return route
    }

    /// Notes the topology's current version, which makes the routes of earlier versions stale.
    private mutating func adopt(version newVersion: UInt64) {
        if version != newVersion {
            version = newVersion
            // Drop the stale routes if they refer to more than one queue per slot on average, because they retain
            // queues that may have been deleted.
            if referenceCount > Self.slots { emptyCache() }
        }
    }

    private mutating func emptyCache() {
        recentRoutes = [CachedRoute?](repeating: nil, count: Self.slots)
        sharedLists = []
        referenceCount = 0
    }

    /// Adds the queues of a new route to `referenceCount`, and returns the array to store. A long list reuses an
    /// equal array from `sharedLists` if there is one.
    private mutating func listToStore(_ queues: [Queue]) -> [Queue] {
        let isLong = queues.count > Self.maxOwnList
        if isLong {
            // Comparing the counts and the last queues first rules out most lists quickly.
            let equalList = sharedLists.first {
                $0.count == queues.count && $0.last === queues.last && $0.elementsEqual(queues, by: ===)
            }
            if let equalList { return equalList }
        }
        if referenceCount + queues.count > Self.maxReferences { emptyCache() }
        referenceCount += queues.count
        if isLong { sharedLists.append(queues) }
        return queues
    }

    /// The index in `recentRoutes` for a key. The hash multiplies by large odd constants, first 8 bytes at a time and
    /// then byte by byte. The shifts fold its high bits into the low ones, which choose the slot. It spreads names well
    /// enough and, unlike `Hasher`, is the same in every process.
    private static func slot(of key: UnsafeRawBufferPointer) -> Int {
        var hash: UInt64 = 0x9E37_79B9_7F4A_7C15 ^ UInt64(key.count)
        var index = 0
        while index + 8 <= key.count {
            hash = (hash ^ key.loadUnaligned(fromByteOffset: index, as: UInt64.self)) &* 0x2545_F491_4F6C_DD1D
            hash ^= hash >> 29
            index += 8
        }
        while index < key.count {
            hash = (hash ^ UInt64(key[index])) &* 0x0000_0100_0000_01B3
            index += 1
        }
        return Int(truncatingIfNeeded: (hash ^ (hash >> 32)) & UInt64(slots - 1))
    }
}

extension Node {
    /// The route for a key in the format of `CachedRoute.key`, or nil if the exchange does not exist.
    func route(_ key: [UInt8], in host: VirtualHost) -> CachedRoute? {
        key.withUnsafeBytes { key in
            PublishMethod(key: key).flatMap {
                router.route(key: key, exchange: $0.exchange, routingKey: $0.routingKey, in: host, node: self)
            }
        }
    }
}
