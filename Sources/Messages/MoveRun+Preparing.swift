internal import AMQP
internal import AMQPClient
internal import ManagementModel
internal import MessagesModel
internal import NIOCore

extension MoveRun {
    /// A connection with its user and vhost, and the management endpoint of its broker.
    struct End {
        let connection: ClientConnection
        let uri: AMQPURI
        let endpoint: any Inspecting
    }

    /// Checks both ends of a move and measures its target. No message is touched yet.
    ///
    /// - Parameters:
    ///   - consuming: On `loop`; needed if the source is a queue.
    ///   - publishing: On `loop`; needed if the target is a broker.
    ///   - isAway: Whether the target is on another broker or in another vhost.
    /// - Throws: A `ClientError` if the broker refuses, a `MessageFileError`, or an `EndpointError` if a limited target
    ///   cannot be measured.
    static func prepare(
        _ order: MoveOrder, _ plan: MovePlan, consuming: End?, hold: QueueHold?, publishing: End?, isAway: Bool,
        on loop: any EventLoop, report: @escaping @Sendable (MoveTally) -> Void
    ) async throws -> MoveRun {
        var order = order
        let channel = try await consuming?.connection.openChannel()
        let start = try await channel?.count(order.from.name)
        if let waiting = start?.ready {
            // Otherwise the move might never end: a target may lead back to the source, and publishers may keep up.
            let endsWhenEmpty = if case .queue = order.target { !isAway } else { false }
            if !endsWhenEmpty { order.count = min(order.count, max(1, waiting)) }
        }
        var (target, broker): (any MoveTarget, Publishing?) = (NoTarget(), nil)
        if let publishing {
            let source = isAway || order.isRestore ? nil : order.from.name
            (target, broker) = try await prepareTarget(
                of: &order, plan, at: publishing, source: source, waiting: start?.ready, held: hold?.hold?.held ?? 0)
        } else if case .file(let path) = order.target {
            target = FileTarget(try MessageFileWriter(path: path, mayExist: !order.keeps), from: order.from)
        }
        let source: any MoveSource
        if let channel, let start {
            source = QueueSource(order, on: channel, isAutoDelete: plan.isSourceAutoDelete, start: start)
        } else if case .file(let file) = order.source {
            source = try FileSource(file, order, target: publishing?.endpoint.address ?? "")
        } else {
            source = ListedSource(order.listed, heldBy: hold)
        }
        return MoveRun(order, from: source, to: target, publishing: broker, on: loop, report: report)
    }

    private static func prepareTarget(
        of order: inout MoveOrder, _ plan: MovePlan, at end: End, source: String?, waiting: Int?, held: Int
    ) async throws -> (BrokerTarget, Publishing) {
        let channel = try await end.connection.openChannel()
        let meter = QueueMeter(
            vhost: end.uri.virtualHost, channel: try await end.connection.openChannel(), endpoint: end.endpoint)
        var broker = Publishing(
            user: end.uri.hasExternalLogin ? nil : end.uri.user,
            room: TargetRoom(plan, source: source, held: held), meter: meter)
        func measure(_ queue: String) async throws {
            guard plan.limits[queue.exact] != nil, !broker.room.knows(queue) else { return }
            broker.room.record(try await meter.measure(queue, withBytes: broker.room.needsBytes(of: queue)), of: queue)
        }
        // Later the source does not count the messages that the move holds.
        if let source { try await measure(source) }
        if case .queue(let name) = order.target {
            try await channel.call(QueueDeclare(queue: name, passive: true))
            try await measure(name)
            // A message that is delivered and requeued may lose its place, and count towards a delivery limit.
            if let waiting, let spare = broker.room.spareLength(of: name), spare < order.count,
                order.selection.isEmpty || spare == 0
            {
                if spare < waiting { broker.cutShort = broker.room.reasonToStop(at: name) }
                order.count = spare
            }
        } else if case .exchange(let name) = order.target, !name.isEmpty {
            try await channel.call(ExchangeDeclare(exchange: name, passive: true))
        }
        return (BrokerTarget(channel), broker)
    }
}
