internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel
internal import WarrenTopology

extension MoveRun {
    /// The source or the target side of a move: an AMQP connection, its URI, and the management API of its broker.
    struct End {
        let connection: ClientConnection
        let uri: AMQPURI
        let endpoint: any Inspecting
    }

    /// Checks both ends of a move and measures its target. No message is touched yet.
    ///
    /// - Parameters:
    ///   - queue: The source, on `loop`, if it is a queue.
    ///   - publishing: The connection to the target, on `loop`. It is needed if the target is a broker.
    /// - Throws: A `ClientError` if the broker refuses, a `MessageFileError`, or an `EndpointError` if a limited target
    ///   cannot be measured.
    static func prepare(
        _ plan: MovePlan, from queue: SourceQueue?, holder: Holder?, publishing: End?, on loop: any EventLoop,
        clock: ProgressClock, report: @escaping @Sendable (MoveTally) -> Void
    ) async throws -> MoveRun {
        let safety = try queue?.safety ?? SafetyCopy(plan)
        do {
            return try await prepare(
                plan, from: queue, holder: holder, publishing: publishing, safety: safety, on: loop, clock: clock,
                report: report)
        } catch {
            // This removes the empty file.
            _ = await safety.finish()
            throw error
        }
    }

    private static func prepare(
        _ plan: MovePlan, from queue: SourceQueue?, holder: Holder?, publishing: End?, safety: SafetyCopy,
        on loop: any EventLoop,
        clock: ProgressClock, report: @escaping @Sendable (MoveTally) -> Void
    ) async throws -> MoveRun {
        var order = plan.order
        var target: any MoveTarget = NoTarget(on: loop)
        var publishingState: Publishing?
        if let publishing { (target, publishingState) = try await prepareTarget(of: plan, at: publishing) }
        if let readyCount = queue?.start.ready {
            // Move at most the messages that are ready now. Otherwise the move might never end, because moved messages
            // may fail at the target and come back, and publishers may keep adding new ones.
            order.count = min(order.count, readyCount)
            // Do not consume more messages than the target has room for. The surplus would be requeued, which may
            // change its order and count towards a delivery limit.
            if let limit = roomLimit(for: order, of: plan, in: publishingState?.room) {
                publishingState?.reasonForReducedCount = limit.reason
                order.count = limit.count
            }
        }
        if case .file(let path) = order.target {
            // A move may append to an existing file of saved messages, but a copy needs a new file.
            let isCopy = order.keeps
            let writer = try MessageFileWriter(path: path, mayExist: !isCopy)
            // If the source is the temporary queue of a conversion, the file names the original queue instead.
            target = FileTarget(writer, from: ConversionNames(order.from).queue, on: loop)
        }
        let source: any MoveSource
        let readsInRounds = plan.limitsUnsavedMessages || plan.mustSampleMessages || order.rate != nil
        if let queue {
            source = readsInRounds ? RoundSource(order, from: queue) : QueueSource(order, from: queue)
        } else if case .file(let file) = order.source {
            source = try FileSource(file, order, target: publishing?.endpoint.address ?? "", on: loop)
        } else {
            source = ListedSource(order.listed, heldBy: holder, on: loop)
        }
        return MoveRun(
            order, plan, from: source, reading: queue, to: target, publishing: publishingState, safety: safety,
            on: loop, clock: clock,
            report: report
        )
    }

    /// How many messages the target queue has room for, and why; nil if that does not reduce the order's count.
    private static func roomLimit(for order: MoveOrder, of plan: MovePlan, in room: TargetRoom?) -> (
        count: Int, reason: String
    )? {
        guard let queue = plan.targetQueue, let capacity = plan.capacity(of: queue), let room,
            let freeSlots = room.spareLength(of: queue.queue, capacity), freeSlots < order.count
        else { return nil }
        // With a selection, it is not known in advance how many messages match, so only a full queue reduces the count.
        guard order.selection.isEmpty || freeSlots == 0 else { return nil }
        return (freeSlots, room.reasonToStop(at: queue.queue, capacity))
    }

    /// Opens the channels to the target broker, and measures the target queue if it has a limit.
    /// Returns the target, and what the run must know to publish to it.
    private static func prepareTarget(of plan: MovePlan, at end: End) async throws -> (BrokerTarget, Publishing) {
        let channel = try await end.connection.openChannel()
        let meter = QueueMeter(channel: try await end.connection.openChannel(), endpoint: end.endpoint)
        let isSourceInTargetVhost = !plan.hasTargetElsewhere && !plan.order.isRestore
        var room = TargetRoom(
            source: isSourceInTargetVhost ? plan.order.from.name : nil, fillsIdleQueues: plan.refillsQueue)
        if let queue = plan.targetQueue {
            // The plan has seen that the queue exists. Asking it would require a permission for it.
            // A queue that drops messages at once has room for none, so it need not be measured.
            if let capacity = plan.capacity(of: queue), !capacity.dropsAtOnce {
                let request = room.fullMeasurement(of: queue.queue, capacity)
                room.record(try await meter.measure(request), for: request)
            }
        }
        // After a login by certificate, the user's name is not known.
        let user = end.uri.hasExternalLogin ? nil : end.uri.user
        // The management API's user may differ from the AMQP user, so its `impersonator` tag counts only if the names
        // match. Without that tag, messages with another `user-id` are not moved.
        let managementUser = try? await end.endpoint.capabilities().user
        let isImpersonator = managementUser?.isImpersonator == true && managementUser?.name == user
        return (
            BrokerTarget(channel, of: end.connection),
            Publishing(
                user: user, isImpersonator: isImpersonator, room: room, meter: meter,
                probe: PermissionProbe(on: end.connection))
        )
    }
}
