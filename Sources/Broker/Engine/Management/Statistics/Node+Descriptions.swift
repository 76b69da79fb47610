internal import WarrenAMQP
internal import WarrenAuth
internal import WarrenJournal
internal import WarrenManagementModel

/// Sums over all queues, for the overview.
struct QueueSums {
    var queues = 0
    var ready = 0
    var unacked = 0
    var consumers = 0

    mutating func add(_ queue: Queue) {
        queues += 1
        // Only the node that hosts or leads the queue counts messages and consumers, so that none is counted twice.
        switch queue.contents {
        case .classic(let classic):
            ready += classic.readyCount
            unacked += queue.unackedCount
            consumers += queue.consumers.count
        case .relayed: break
        case .quorum(let quorum):
            guard let member = quorum.member, member.replica.isLeader else { return }
            ready += member.machine.readyCount
            unacked += member.machine.unackedCount
            consumers += member.machine.consumerCount
        }
    }
}

/// Describes a node's objects for RabbitMQ's management API.
extension Node {
    /// This node's part of the overview. The caller collects `sums`, because visiting all queues takes several ticks.
    func overview(_ sums: QueueSums) -> Overview {
        var overview = Overview()
        overview.node = configuration.name
        overview.clusterName = clusterName
        overview.productName = "RabbitMQ"
        overview.productVersion = Overview.compatibleVersion
        overview.rabbitmqVersion = Overview.compatibleVersion
        overview.managementVersion = Overview.compatibleVersion
        overview.warrenVersion = NodeConfiguration.version
        overview.queueTotals = QueueTotals(
            messages: Measured(sums.ready + sums.unacked), messagesReady: Measured(sums.ready),
            messagesUnacknowledged: Measured(sums.unacked))
        let clients = clientConnections
        overview.objectTotals = ObjectTotals(
            connections: clients.count, channels: clients.reduce(0) { $0 + $1.channels.count },
            // order-free: a sum is the same in any order.
            exchanges: topology.virtualHosts.values.reduce(0) { $0 + $1.exchanges.count },
            queues: sums.queues, consumers: sums.consumers)
        overview.messageStats = statistics.samples.stats(clientCounters, withPublisher: true)
        return overview
    }

    func nodeInfo() -> NodeInfo {
        var info = NodeInfo(name: configuration.name)
        info.running = true
        info.type = store.journal.keepsBytes ? "disc" : "ram"
        info.memUsed = memoryInUse
        info.memLimit = configuration.memoryLimit
        info.diskFree = alarms.diskFree
        // `diskFree` is for the whole disk, so report the sum of the limits of all the nodes that share it.
        info.diskFreeLimit = alarms.diskFree == nil ? nil : configuration.diskFreeLimit * configuration.nodesOnDisk
        // A failed disk is reported like a full one: neither can store anything more.
        info.diskFreeAlarm = alarms.isDiskShort || storageFailure != nil
        info.memAlarm = alarms.isMemoryShort
        info.uptime = Int(clamping: now.milliseconds(since: startedAt))
        info.socketsUsed = clientConnections.count
        return info
    }

    /// The part of a queue's description that lists can be sorted by, which is cheap to compute. The message counts are
    /// left out if the queue's contents are on another node.
    func figures(of queue: Queue) -> QueueInfo {
        if queue.settings.isQuorum { return quorumFigures(of: queue) }
        var info = QueueInfo(vhost: queue.virtualHost.name, name: queue.name)
        info.type = .classic
        info.node = homeName(of: queue)
        guard let classic = queue.classic else { return info }
        info.state = "running"
        info.messagesReady = classic.readyCount
        info.messagesUnacknowledged = queue.unackedCount
        info.messages = classic.readyCount + queue.unackedCount
        info.messageBytes = classic.readyBytes + queue.unackedBytes
        // As in RabbitMQ, no message of a transient queue counts as persistent.
        info.messageBytesPersistent = queue.isDurable ? classic.readyPersistentBytes + queue.unackedPersistentBytes : 0
        info.messageBytesReady = classic.readyBytes
        info.messageBytesUnacknowledged = queue.unackedBytes
        info.consumers = queue.consumers.count
        info.memory = classic.residentBytes
        info.messageStats = queue.samples.stats(queue.counters, withPublisher: false)
        return info
    }

    /// A queue's whole description. A classic queue's consumers are left out if they are more than `maxConsumers`.
    func info(of queue: Queue, maxConsumers: Int = .max) -> QueueInfo {
        var info = figures(of: queue)
        info.durable = queue.settings.isDurable
        info.autoDelete = queue.settings.isAutoDelete
        info.exclusive = queue.settings.exclusiveOwner != nil
        // Connection ids are local to a node, so the owner can be looked up only on the queue's own node.
        if queue.isLocal, let owner = queue.settings.exclusiveOwner {
            info.owner = connections[owner].map { QueueFields.Owner(name: $0.name) }
        }
        info.arguments = queue.settings.arguments.json
        let policy = queue.policy
        // An empty name means that no ordinary policy is known to match, for example if only an operator policy does.
        info.policy = policy.flatMap { $0.name.isEmpty ? nil : $0.name }
        info.operatorPolicy = policy?.operatorName
        info.effectivePolicyDefinition = policy?.definition.json ?? [:]
        // The message counts are missing if the queue's contents are on another node.
        if info.messages != nil { queue.growth.describe(in: &info, seconds: queue.samples.seconds) }
        describeMirrors(of: queue, in: &info)
        if queue.settings.isQuorum {
            describeMembersAndConsumers(of: queue, in: &info)
        } else if queue.isLocal, queue.consumers.count <= maxConsumers {
            info.consumerDetails = queue.subscribed.map(self.info(of:))
        }
        return info
    }

    /// Adds the lists of mirrors, if the queue has mirrors or a policy asks for them.
    private func describeMirrors(of queue: Queue, in info: inout QueueInfo) {
        guard let mirroring = queue.mirroring, mirroring.isMirrored || queue.mirrorPolicy != nil else { return }
        info.mirrors = mirroring.mirrors.map { nodeName($0.node) }
        info.synchronisedMirrors = mirroring.inSync.map { nodeName($0.node) }
    }

    /// The name of the node that hosts or leads a queue; this node's name if that is not known.
    func homeName(of queue: Queue) -> String {
        let homeNumber: UInt32? = queue.settings.isQuorum ? quorum.member(queue.id)?.leader : queue.home?.node
        return homeNumber.map(nodeName) ?? configuration.name
    }

    /// The name of the node with this number, counting from 1; this node's name if there is no such node.
    func nodeName(_ number: UInt32) -> String {
        guard let names = cluster?.configuration.names, names.indices.contains(Int(number) - 1) else {
            return configuration.name
        }
        return names[Int(number) - 1]
    }

    func info(of consumer: Consumer) -> ConsumerInfo {
        var info = ConsumerInfo(consumerTag: consumer.tag)
        let channel = consumer.channel
        let queue = consumer.queue
        info.queue = ObjectID(vhost: queue.virtualHost.name, name: queue.name)
        info.prefetchCount = consumer.prefetch
        info.ackRequired = !consumer.isAutomaticAck
        info.exclusive = consumer.isExclusive
        info.arguments = consumer.arguments.json
        info.consumerTimeout = Int(clamping: configuration.deliveryAckTimeout ?? 0)
        info.describeActivity(isActive(consumer), of: queue)
        info.channelDetails = details(of: channel)
        return info
    }

    /// True if a consumer gets deliveries, false if it waits behind the single active consumer, and nil if only other
    /// nodes know.
    private func isActive(_ consumer: Consumer) -> Bool? {
        let queue: Queue = consumer.queue
        guard queue.settings.hasSingleActiveConsumer else { return true }
        if let classic = queue.classic { return classic.rotation.single === consumer }
        // A quorum queue lists its active consumer first in `succession`. Only a node with a member has that list.
        guard let activeConsumer = queue.quorum?.member?.machine.succession.first else { return nil }
        return activeConsumer.node == number && activeConsumer.id == consumer.subscription
    }

    private func details(of channel: Channel) -> ChannelDetails {
        let connection = channel.connection
        var details = ChannelDetails(
            name: channel.name, number: Int(channel.number), connectionName: connection.name, user: connection.user,
            node: configuration.name, peerHost: connection.peerHost, peerPort: connection.peerPort)
        details.client = ClientName(properties: connection.clientProperties.json)
        return details
    }

    func info(of exchange: Exchange, in host: VirtualHost) -> ExchangeInfo {
        var info = ExchangeInfo(vhost: host.name, name: exchange.name)
        info.type = exchange.settings.kind.rawValue
        info.durable = exchange.settings.isDurable
        info.autoDelete = exchange.settings.isAutoDelete
        info.internal = exchange.settings.isInternal
        info.arguments = exchange.settings.arguments.json
        // A policy without a name is a stand-in for when none has matched but a pattern could not be evaluated.
        info.policy = exchange.policy(of: host.policies).flatMap { $0.name.isEmpty ? nil : $0.name }
        info.publishIn = exchange.samples.measured(exchange.counters.publishIn, \.publishIn)
        info.publishOut = exchange.samples.measured(exchange.counters.publishOut, \.publishOut)
        return info
    }

    func info(of binding: Binding, from exchange: Exchange, in host: VirtualHost) -> BindingInfo {
        let type: BindingInfo.Destination =
            if case .queue = binding.destination { .queue } else { .exchange }
        return BindingInfo(
            vhost: host.name, source: exchange.name, destination: binding.destination.name, destinationType: type,
            routingKey: String(decoding: binding.routingKey, as: UTF8.self), arguments: binding.arguments.json)
    }

    func info(of connection: Connection) -> ConnectionInfo {
        var info = ConnectionInfo(name: connection.name)
        info.vhost = connection.virtualHost.name
        info.user = connection.user
        info.node = configuration.name
        info.state = connection.stateName
        info.protocol = "AMQP 0-9-1"
        info.authMechanism = connection.mechanism
        info.ssl = connection.tls != nil
        info.sslProtocol = connection.tls?.version
        info.peerCertSubject = connection.tls?.certificate?.subject
        info.peerCertIssuer = connection.tls?.certificate?.issuer
        info.peerCertValidity = connection.tls?.certificate?.validity
        info.peerHost = connection.peerHost
        info.peerPort = connection.peerPort
        info.channels = connection.channels.count
        info.channelMax = Int(connection.channelMax)
        info.frameMax = Int(connection.frameMax)
        info.timeout = Int(connection.heartbeatSeconds)
        let nanosecondsSince1970 = connection.connectedAt.nanoseconds &+ configuration.clockOffset
        let millisecondsSince1970 = nanosecondsSince1970 / 1_000_000
        info.connectedAt = Int(clamping: millisecondsSince1970)
        info.received = connection.samples.measured(connection.byteCounts.received, \.received)
        info.sent = connection.samples.measured(connection.byteCounts.sent, \.sent)
        // This reports only whether any output is waiting, not how much.
        info.sendPending = connection.outbound.count > 0 ? 1 : 0
        info.clientProperties = connection.clientProperties.json
        return info
    }

    /// Describes a channel. Pass `withConsumers` to include its consumers, which lists of channels leave out.
    func info(of channel: Channel, withConsumers: Bool) -> ChannelInfo {
        var info = ChannelInfo(name: channel.name)
        info.number = Int(channel.number)
        info.vhost = channel.connection.virtualHost.name
        info.user = channel.connection.user
        info.node = configuration.name
        info.state = channel.phase == .open ? "running" : "closing"
        info.confirm = channel.isConfirming
        info.transactional = channel.transaction != nil
        info.consumerCount = channel.consumers.count
        info.prefetchCount = channel.prefetch
        info.globalPrefetchCount = channel.channelPrefetch
        let uncommittedAcks = channel.transaction?.settlements.count ?? 0
        info.messagesUnacknowledged = channel.unacked.count - uncommittedAcks
        info.messagesUnconfirmed = channel.confirms.unconfirmed
        info.messagesUncommitted = channel.transaction?.publishes.count ?? 0
        info.acksUncommitted = uncommittedAcks
        info.messageStats = channel.samples.stats(channel.counters, withPublisher: true)
        info.connectionDetails = details(of: channel)
        // In RabbitMQ's `connection_details`, `name` is the connection's name, not the channel's.
        info.connectionDetails?.name = channel.connection.name
        if withConsumers { info.consumerDetails = channel.consumers.all.map(self.info(of:)) }
        return info
    }
}

extension ConsumerInfo {
    /// Fills in `active` and `activityStatus`, unless it is not known whether the consumer is active.
    mutating func describeActivity(_ isActive: Bool?, of queue: Queue) {
        active = isActive
        activityStatus = isActive.map { isActive in
            guard queue.settings.hasSingleActiveConsumer else { return "up" }
            return isActive ? "single_active" : "waiting"
        }
    }
}
