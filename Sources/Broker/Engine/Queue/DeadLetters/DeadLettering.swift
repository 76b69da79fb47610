internal import WarrenAMQP

/// Why a message left a queue without an acknowledgement (RabbitMQ, "Dead Letter Exchanges").
enum DeathReason: String {
    /// A client rejected the message without requeueing it.
    case rejected
    case expired
    /// The queue was over its length limit.
    case maxLength = "maxlen"
    /// The message came back to a quorum queue more often than the delivery limit allows.
    case deliveryLimit = "delivery_limit"

    init(_ reason: QuorumDropReason) {
        self =
            switch reason {
            case .rejected: .rejected
            case .expired: .expired
            case .maxLength: .maxLength
            case .deliveryLimit: .deliveryLimit
            }
    }
}

/// A queue's dead-letter exchange and the routing key for it.
struct DeadLetterTarget: Hashable {
    static let exchangeArgument = "x-dead-letter-exchange"
    static let routingKeyArgument = "x-dead-letter-routing-key"

    let exchange: [UInt8]
    /// Nil if each message keeps its own key.
    let routingKey: [UInt8]?

    /// Reads the target from a queue's arguments. Returns nil if they name no dead-letter exchange.
    ///
    /// - Throws: `PRECONDITION_FAILED`, with RabbitMQ's text, if an argument is not a string, or if there is a routing
    ///   key but no exchange.
    init?(_ arguments: FieldTable, queue: String, virtualHost: String) throws(ProtocolException) {
        func invalid(_ why: String) -> ProtocolException {
            ProtocolException(
                .preconditionFailed,
                "invalid arg '\(Self.routingKeyArgument)' for queue '\(queue)' in vhost '\(virtualHost)': \(why)")
        }
        var exchange: [UInt8]?
        if let value = arguments[Self.exchangeArgument] {
            guard case .bytes(let name) = value else {
                throw ProtocolException(
                    .preconditionFailed,
                    "invalid type '\(value.erlangType)' for arg '\(Self.exchangeArgument)' in queue '\(queue)' "
                        + "in vhost '\(virtualHost)'")
            }
            exchange = name
        }
        var routingKey: [UInt8]?
        if let value = arguments[Self.routingKeyArgument] {
            guard case .bytes(let key) = value else { throw invalid("{unacceptable_type,\(value.erlangType)}") }
            if exchange == nil { throw invalid("routing_key_but_no_dlx_defined") }
            routingKey = key
        }
        guard let exchange else { return nil }
        self.exchange = exchange
        self.routingKey = routingKey
    }

    /// Encodes the dead letter's exchange and routing key as two short strings, as in `basic.publish`. Returns nil if
    /// either is longer than 255 bytes.
    ///
    /// - Parameter routingKey: The message's own key, which is used if the target has none.
    func key(for routingKey: UnsafeRawBufferPointer) -> [UInt8]? {
        let key = self.routingKey ?? Array(routingKey)
        guard exchange.count <= UInt8.max, key.count <= UInt8.max else { return nil }
        return [UInt8(exchange.count)] + exchange + [UInt8(key.count)] + key
    }
}

/// The content header of a dead-lettered message: `x-death` lists its deaths, and the expiration is removed.
struct DeathHeader {
    let bytes: [UInt8]
    /// `copies` has the routing keys from `CC` and `BCC`, and `blindCopies` those from `BCC` alone. Both are empty if
    /// the queue has a dead-letter routing key, because that key replaces them.
    let copies: [[UInt8]]
    let blindCopies: [[UInt8]]
    private let deaths: [FieldTable]

    private static let deathsHeader = "x-death"

    /// Adds an `x-death` entry to a content header's payload. Returns nil if the header is malformed or would no longer
    /// fit into a frame.
    ///
    /// - Parameters:
    ///   - key: The exchange and routing keys with which the message was published.
    ///   - seconds: The time of the death, in seconds since 1970.
    ///   - keepsCopies: Whether the dead letter is also routed by the message's `CC` and `BCC` keys.
    init?(
        _ header: UnsafeRawBufferPointer, key: PublishMethod, queue: String, reason: DeathReason, seconds: UInt64,
        keepsCopies: Bool
    ) {
        do throws(WireError) {
            var parts = try HeaderParts(header)
            var headers = try parts.headers()
            // `x-death` leaves out the keys of `BCC`: consumers must not see them.
            let copies = headers[CopyHeader.open.rawValue]?.routingKeys ?? []
            var death = Self.deathEntry(publish: key, ccKeys: copies, queue: queue, reason: reason, seconds: seconds)
            if let expiration = parts.expiration { death["original-expiration"] = .bytes(expiration) }
            deaths = Self.add(death, to: &headers)
            if keepsCopies {
                let bccKeys = key.blindCopies
                blindCopies = bccKeys
                self.copies = Array((copies + bccKeys).distinct.prefix(Limits.copyKeys))
            } else {
                headers[CopyHeader.open.rawValue] = nil
                blindCopies = []
                self.copies = []
            }
            parts.setHeaders(headers)
            parts.expiration = nil
            bytes = parts.payload
            guard bytes.count <= Limits.headerBytes else { return nil }
        } catch {
            return nil
        }
    }

    /// The `x-death` entry for a message's first death in a queue for this reason.
    private static func deathEntry(
        publish: PublishMethod, ccKeys: [[UInt8]], queue: String, reason: DeathReason, seconds: UInt64
    ) -> FieldTable {
        let routingKeys = ([Array(publish.routingKey)] + ccKeys).map(FieldValue.bytes)
        return [
            "count": .int64(1), "reason": .string(reason.rawValue), "queue": .string(queue),
            "time": .timestamp(seconds), "exchange": .bytes(Array(publish.exchange)),
            "routing-keys": .array(routingKeys),
        ]
    }

    /// Whether dead-lettering the message to `queue` would close a cycle. That is so if it has been dead-lettered from
    /// that queue before, and neither that death nor any later one was a rejection by a client (RabbitMQ, "Dead Letter
    /// Exchanges": automatically dead-lettered message cycles).
    func isCycle(_ queue: String) -> Bool {
        let name = FieldValue.string(queue)
        guard let latestDeathInQueue = deaths.firstIndex(where: { $0["queue"] == name }) else { return false }
        let rejected = FieldValue.string(DeathReason.rejected.rawValue)
        // The list has the most recent death first.
        return deaths[...latestDeathInQueue].allSatisfy { $0["reason"] != rejected }
    }

    // MARK: The list of deaths

    /// Records a death in `x-death`, and returns the new list of deaths. The very first death also sets the
    /// `x-first-death-*` headers.
    ///
    /// The list is kept as in RabbitMQ 3.10: the most recent death first, and one entry for each queue and reason, with
    /// a count and the time of the first such death. `merging` also reverses the order of the older entries.
    private static func add(_ death: FieldTable, to headers: inout FieldTable) -> [FieldTable] {
        var deaths: [FieldTable]
        switch headers[deathsHeader] {
        case .array(let values)?:
            deaths = merging(death, into: values)
        case nil:
            headers["x-first-death-reason"] = death["reason"]
            headers["x-first-death-queue"] = death["queue"]
            headers["x-first-death-exchange"] = death["exchange"]
            deaths = [death]
        default:
            // Some clients publish a received message again with its headers turned into text. Start a new list.
            deaths = [death]
        }
        headers[deathsHeader] = .array(deaths.map { .table($0) })
        headers.sort()
        return deaths
    }

    /// Returns the `x-death` list `values` with a new death in front. If the list already has an entry with the same
    /// queue and reason, that entry moves to the front instead, and its count goes up by one.
    private static func merging(_ death: FieldTable, into values: [FieldValue]) -> [FieldTable] {
        var otherDeaths = grouped(values)
        var death = death
        if let index = otherDeaths.firstIndex(where: { haveSameQueueAndReason($0, death) }) {
            death = otherDeaths.remove(at: index)
            let previousCount = death["count"]?.integer ?? 1
            death["count"] = .int64(previousCount &+ 1)
        }
        death.sort()
        return [death] + otherDeaths
    }

    private static func haveSameQueueAndReason(_ left: FieldTable, _ right: FieldTable) -> Bool {
        left["queue"] == right["queue"] && left["reason"] == right["reason"]
    }

    /// Reduces an `x-death` list to one entry for each queue and reason, and reverses its order as RabbitMQ does. The
    /// first entry of each group is kept. If it has no `count`, it gets the size of its group, unless the list has only
    /// that one entry. Values that are not tables are dropped.
    private static func grouped(_ values: [FieldValue]) -> [FieldTable] {
        struct QueueAndReason: Hashable {
            let queue: FieldValue?
            let reason: FieldValue?
        }
        var tables: [FieldTable] = []
        for case .table(let table) in values { tables.append(table) }
        guard tables.count > 1 else { return tables }
        var groupIndices: [QueueAndReason: Int] = [:]
        var counts: [Int64] = []
        var groups: [FieldTable] = []
        for table in tables {
            let key = QueueAndReason(queue: table["queue"], reason: table["reason"])
            if let index = groupIndices[key] {
                counts[index] += 1
            } else {
                groupIndices[key] = groups.count
                groups.append(table)
                counts.append(1)
            }
        }
        for index in groups.indices where groups[index]["count"] == nil {
            groups[index]["count"] = .int64(counts[index])
        }
        return groups.reversed()
    }
}
