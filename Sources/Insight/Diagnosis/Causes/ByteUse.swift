import WarrenBasics
import WarrenManagementModel

/// An estimate of what is using the memory or disk space of a node that is running short, and of how to free it.
///
/// The broker reports neither the disk use of a queue nor the memory of a connection, so sizes are estimated from
/// figures that are polled anyway. The largest user of the resource (the "holder") is blamed if it accounts for enough
/// of the growth in use.
struct ByteUse: Sendable {
    enum Resource: Sendable { case memory, disk }

    enum Holder: Sendable {
        /// The node's queues together. `isWorthPurging` is whether the largest alone holds enough to justify a purge.
        case queues(largest: QueueID, messages: Int, isWorthPurging: Bool)
        case transaction(Client, messages: Int)
        /// A consumer with automatic acks, whose deliveries wait in the node until it reads them.
        case slowReader(Client, queue: QueueID)
        case stream(QueueID)
        case writeAheadLog(WriteAheadLog)
    }

    private typealias Candidate = (holder: Holder, bytes: Double)

    /// A queue or client is blamed if it holds at least this share of the bytes to explain, which are usually the
    /// growth in the node's memory or disk use. The share is low because the estimates are rough.
    private static let minShare = 1.0 / 3
    /// At least this many bytes must be explained, even if the node's use was seen to grow by less.
    private static let minBytes = 60_000_000.0
    /// For memory, at least this share of what the node uses must be explained. The runtime uses much of the rest.
    private static let minMemoryShare = 0.3
    /// A purge does not help if all queues together hold less than this share of the bytes to explain.
    private static let negligibleShare = 0.1
    /// The write-ahead log also contains a copy of what the queues hold. The queues are not blamed if the log is at
    /// least this many times as large as they are.
    private static let logMargin = 3.0

    let resource: Resource
    /// What holds the bytes; nil if that is not known.
    let holder: Holder?
    let heldBytes: Double
    /// The bytes in all queues together, if they are known to be too few for a purge to help; otherwise nil.
    let queueBytes: Double?
    let hasQuorumQueues: Bool
    private let limitRemedy: Remedy

    /// Estimates the bytes of each possible holder on a node, and blames the largest if it is large enough.
    /// - Parameter grown: By how many bytes the use has grown.
    init(_ resource: Resource, on node: String, grown: Int, _ facts: Facts) {
        let record = facts.observed.resources[node]
        let memory = resource == .memory ? Double(record?.latest.memory?.level ?? 0) : 0
        let bytesToExplain = max(Double(grown), Self.minBytes, Self.minMemoryShare * memory)
        let minBytesToBlame = Self.minShare * bytesToExplain

        let queuesOnNode = facts.queues(on: node)
        let nonStreams = queuesOnNode.filter { $0.record.type != .stream }
        let queuesCandidate = Self.candidate(forQueues: nonStreams, resource, worthPurgingFrom: minBytesToBlame)
        let bytesInQueues = queuesCandidate?.bytes ?? 0
        let logCandidate = record?.writeAheadLog.map { (holder: Holder.writeAheadLog($0), bytes: Double($0.size)) }
        let isMostlyInLog = (logCandidate?.bytes ?? 0) >= Self.logMargin * bytesInQueues

        var candidates = Self.candidates(for: resource, on: node, queues: queuesOnNode, facts)
        if let queuesCandidate, !isMostlyInLog { candidates.append(queuesCandidate) }
        let largest = candidates.filter { $0.bytes >= minBytesToBlame }.max { $0.bytes < $1.bytes }
        // The write-ahead log is blamed only if nothing else is large enough.
        let fallback = logCandidate.flatMap { $0.bytes >= minBytesToBlame ? $0 : nil }
        let culprit = facts.findsCauses ? (largest ?? fallback) : nil

        self.resource = resource
        holder = culprit?.holder
        heldBytes = culprit?.bytes ?? 0
        let knowsAllQueues = Self.knowsAllQueues(facts)
        let areQueuesNegligible = bytesInQueues < Self.negligibleShare * bytesToExplain
        queueBytes = knowsAllQueues && areQueuesNegligible ? bytesInQueues : nil
        hasQuorumQueues = queuesOnNode.contains { $0.record.type == .quorum }
        limitRemedy = Self.limitRemedy(for: resource, facts)
    }

    /// Whether every queue has been read. Some are missing if there are so many that only the suspicious ones are read,
    /// or if the user has no access to a vhost.
    private static func knowsAllQueues(_ facts: Facts) -> Bool {
        !facts.observed.isScreened && facts.has(.queues)
            && !facts.observed.vhosts.values.contains(where: \.info.isClosed)
    }

    /// The clients that may hold memory, or the streams that may hold disk space.
    private static func candidates(
        for resource: Resource, on node: String, queues queuesOnNode: [QueueFacts], _ facts: Facts
    ) -> [Candidate] {
        let messageSizes = facts.meanMessageSizes
        return switch resource {
        case .memory: Self.transactions(on: node, facts) + Self.slowReaders(on: node, messageSizes, facts)
        case .disk: Self.streams(queuesOnNode, messageSizes)
        }
    }

    // MARK: Estimates

    /// Combines the queues into one candidate for the blame, with the sum of their bytes; nil if there are no queues. A
    /// purge is suggested only if the largest queue has at least `minPurgeBytes`.
    private static func candidate(
        forQueues queues: [QueueFacts], _ resource: Resource, worthPurgingFrom minPurgeBytes: Double
    ) -> Candidate? {
        func bytes(_ queue: QueueFacts) -> Double {
            let bodyBytes = Double(queue.record.info?.messageBytes.asCount ?? 0)
            let reportedMemory = Double(queue.record.info?.memory.asCount ?? 0)
            // On disk only the bodies count.
            guard resource == .memory else { return bodyBytes }
            // An empty queue is not blamed for the memory that the queue itself needs.
            guard queue.latest.total > 0 else { return bodyBytes }
            // A quorum queue keeps message bodies in memory, but its reported memory omits them. A classic queue pages
            // its bodies out to disk.
            return queue.record.type == .quorum ? max(reportedMemory, bodyBytes) : reportedMemory
        }
        guard let largest = queues.max(by: { bytes($0) < bytes($1) }) else { return nil }
        let holder = Holder.queues(
            largest: largest.id, messages: largest.latest.total, isWorthPurging: bytes(largest) >= minPurgeBytes)
        return (holder, queues.map(bytes).reduce(0, +))
    }

    /// The open transactions on a node, each with an estimate of the bytes of its uncommitted messages.
    private static func transactions(on node: String, _ facts: Facts) -> [Candidate] {
        facts.observed.clients.uncommitted.keys.sorted().compactMap { name in
            guard let channel = facts.observed.clients.channels[name], channel.info.node == node,
                let client = facts.client(of: channel.info),
                let receivedBytes = facts.observed.clients.connections[client.connection]?.info.received?.value
            else { return nil }
            let uncommittedCount = channel.info.messagesUncommitted.asCount
            // Estimate which share of the connection's received bytes belongs to uncommitted messages. RabbitMQ counts
            // a publish only once it is committed, so the channel's publish count is the number of committed messages.
            let committedCount = channel.history.last?.published ?? 0
            let share = Double(uncommittedCount) / Double(max(1, uncommittedCount + committedCount))
            return (.transaction(client, messages: uncommittedCount), share * Double(receivedBytes))
        }
    }

    /// The consumers with automatic acks that read too slowly, each with the bytes that wait for it in the node.
    private static func slowReaders(on node: String, _ meanSizeByVhost: [ExactName: Double], _ facts: Facts)
        -> [Candidate]
    {
        facts.queues.flatMap { queue in
            (queue.record.consumers ?? []).filter { $0.ackRequired == false }.compactMap { consumer -> Candidate? in
                guard let client = facts.client(of: consumer.channelDetails, in: queue.id.vhost),
                    let connection = facts.observed.clients.connections[client.connection]?.info,
                    connection.node == node
                else { return nil }
                let isSocketFull = (connection.sendPending ?? 0) > 0
                guard isSocketFull, let channelName = consumer.channelDetails?.name,
                    let deliveryCount = facts.observed.clients.channels[channelName]?.history.last?.delivered
                else { return nil }
                // Whatever has been delivered but not yet sent over the socket is still in the node's memory.
                let deliveredBytes = Double(deliveryCount) * meanSizeByVhost[queue.id.vhost.exact, default: 0]
                let unsentBytes = deliveredBytes - Double(connection.sent?.value ?? 0)
                return (.slowReader(client, queue: queue.id), unsentBytes)
            }
        }
    }

    /// The streams among these queues, each with its size as estimated from its number of messages.
    private static func streams(_ queues: [QueueFacts], _ meanSizeByVhost: [ExactName: Double]) -> [Candidate] {
        queues.filter { $0.record.type == .stream }.map { stream in
            let estimatedBytes = Double(stream.latest.total) * meanSizeByVhost[stream.id.vhost.exact, default: 0]
            return (.stream(stream.id), estimatedBytes)
        }
    }

    // MARK: Description

    var clients: [Client] {
        switch holder {
        case .transaction(let client, _)?, .slowReader(let client, _)?: [client]
        case .queues?, .stream?, .writeAheadLog?, nil: []
        }
    }

    /// The broker objects that are involved, besides the ``clients``.
    var objects: [BrokerObject] {
        switch holder {
        case .queues(let id, _, _)?, .stream(let id)?, .slowReader(_, let id)?: [.queue(id)]
        case .transaction?, .writeAheadLog?, nil: []
        }
    }

    /// What holds the bytes, as a clause for the end of the problem's summary.
    var clause: String {
        switch holder {
        case .queues(let largest, _, _)?: "queues hold \(Figures.wholeBytes(heldBytes)); the largest is \(largest.name)"
        case .transaction(let client, _)?:
            "the open transaction of \(client.name) holds about \(Figures.wholeBytes(heldBytes))"
        case .slowReader(let client, let queue)?:
            "\(client.name) reads \(queue.name) too slowly, and its deliveries pile up in the node"
        case .stream(let id)?: "the stream \(id.name) probably holds the most"
        case .writeAheadLog?: "the write-ahead log of the quorum queues holds \(Figures.wholeBytes(heldBytes))"
        case nil: "what holds the bytes is unknown"
        }
    }

    var evidence: [String] {
        switch holder {
        case .queues(let largest, let messages, _)?: ["\(largest.name) has \(messages.counting("message"))."]
        case .transaction(_, let messages)?: ["It has published \(messages.counting("message")) without a commit."]
        case .slowReader?: ["It uses automatic acks, so no prefetch limits its deliveries, and its socket is full."]
        case .stream?: ["A stream keeps its messages after they have been read, until its retention removes them."]
        case .writeAheadLog(let log)?:
            [
                "The log keeps all their traffic, even acknowledged messages, until it is full\(log.maxSize.map { " at \(Figures.bytes($0))" } ?? "")."
            ]
        case nil where hasQuorumQueues:
            [
                "It may be the write-ahead log of the quorum queues. Warren can measure that with rabbitmq_prometheus on 4.3."
            ]
        case nil:
            [
                resource == .disk
                    ? "Another program may be writing to the same disk." : "No queue or client accounts for it."
            ]
        }
    }

    /// The remedy of changing the limit, which buys time whatever the cause.
    static func limitRemedy(for resource: Resource, _ facts: Facts) -> Remedy {
        let command = resource == .memory ? "set_vm_memory_high_watermark" : "set_disk_free_limit"
        let how = facts.observed.traits.has(.rabbitMQTools) ? " with rabbitmqctl \(command)" : ""
        return resource == .memory
            ? Remedy("If the machine has memory to spare, raise the limit\(how). That loses nothing.")
            : Remedy("Add disk space, or lower the limit\(how) if there is enough. That loses nothing.")
    }

    /// The suggested fixes, starting with those that lose no messages.
    var remedies: [Remedy] {
        var remedies = [limitRemedy] + remediesForHolder
        if let queueBytes {
            remedies.append(Remedy("Queues hold only \(Figures.wholeBytes(queueBytes)), so purging will not help."))
        }
        return remedies
    }

    private var remediesForHolder: [Remedy] {
        switch holder {
        case .queues(_, _, isWorthPurging: false)?:
            [
                Remedy(
                    "Get the consumers of the long queues working, or add more. No single queue holds enough for a purge to help."
                )
            ]
        case .queues(let largest, let messages, isWorthPurging: true)?:
            [
                Remedy("Get the consumers of \(largest.name) working, or add more."),
                Remedy(
                    "If its messages are not needed, purge \(largest.name). That deletes up to \(messages.counting("message"))."
                ),
            ]
        case .transaction(let client, let messages)?:
            [
                Remedy("Make \(client.name) commit. An alarm blocks the commit too, so raise the limit first."),
                Remedy(
                    .closeConnection,
                    "Close its connection. That frees the memory, and loses its \(messages.counting("uncommitted message"))."
                ),
            ]
        case .slowReader(let client, _)?:
            [
                Remedy(
                    "Pause the publishers until \(client.name) has caught up. Then give it manual acks and a prefetch."),
                Remedy(
                    .closeConnection,
                    "Close its connection. That frees the memory, and loses the deliveries that wait for it."),
            ]
        case .stream(let id)?:
            [
                Remedy(
                    "Set max-length-bytes or max-age for \(id.name). That deletes its oldest segments, but never the current one."
                ),
                Remedy(
                    "If it is not needed, delete \(id.name). That frees its space at once, and loses all its messages."),
            ]
        case .writeAheadLog?:
            [
                Remedy(
                    "Set quorum_queue.wal_max_size_bytes to less than the node has room for, and restart the node. Deleting queues frees nothing."
                )
            ]
        case nil:
            [
                Remedy(
                    resource == .memory
                        ? "Open the node to see what uses its memory." : "Find out which files grow on the node's disk."
                )
            ]
        }
    }
}

extension Facts {
    /// The queues and streams that have a replica on the node, and whose details have been read.
    func queues(on node: String) -> [QueueFacts] {
        let ids = observed.queues.records.filter { _, record in
            guard let info = record.info else { return false }
            return info.node == node || (info.members ?? info.mirrors ?? []).contains(node)
        }.keys
        return ids.sorted().compactMap(queue)
    }

    /// The estimated mean message size in bytes for each virtual host: the bytes received from its clients, divided by
    /// the number of messages that they have published.
    fileprivate var meanMessageSizes: [ExactName: Double] {
        var receivedBytes: [ExactName: Double] = [:]
        for connection in observed.clients.connections.values.map(\.info) {
            guard let vhost = connection.vhost else { continue }
            receivedBytes[vhost.exact, default: 0] += Double((connection.received?.value).asCount)
        }
        // Channels do not count messages that arrive over the stream protocol, so also count the messages in streams.
        var streamMessages: [ExactName: Double] = [:]
        for (id, record) in observed.queues.records where record.type == .stream {
            streamMessages[id.vhost.exact, default: 0] += Double(record.latest?.total ?? 0)
        }
        return Dictionary(
            uniqueKeysWithValues: receivedBytes.map { vhost, bytes in
                let publishCount = channels(in: vhost.wrappedValue).reduce(0) { sum, channel in
                    sum + Double(channel.history.last?.published ?? 0)
                }
                return (vhost, bytes / max(publishCount, streamMessages[vhost] ?? 0, 1))
            })
    }
}
