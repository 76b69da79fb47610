import NIOHTTP1
package import WarrenManagementModel
package import WarrenMessagesModel

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Moves messages by a shovel inside the broker (RabbitMQ, "Dynamic Shovels"), for brokers whose AMQP listener cannot
/// be reached from here.
///
/// The shovel continues when this process ends, and deletes itself when all messages are moved. It cannot select or
/// copy messages. It never moves to an exchange, because it would lose unroutable messages. The routing key of each
/// message becomes the name of the target, and a message with `CC` headers is copied to those queues again.
package struct ShovelMover: MessageMoving {
    /// Time between two checks of the shovel's progress.
    private static let interval: Duration = .milliseconds(500)
    /// How long a shovel may go without moving a message before Warren deletes it.
    private static let patience: Duration = .seconds(60)

    private let endpoints: [RemoteEndpoint]

    /// Creates a mover that uses the first of these endpoints that answers.
    package init(endpoints: [RemoteEndpoint]) { self.endpoints = endpoints }

    /// Moves the messages with a shovel, which is created at the first endpoint that can be reached. `endpoint` is used
    /// only to check that a shovel is safe for this order.
    /// - Throws: If a shovel cannot carry out the order, if the broker has no shovel plugin, or if it refuses.
    package func move(
        _ order: MoveOrder, at endpoint: any Inspecting, report: @escaping @Sendable (MoveTally) -> Void
    ) async throws(EndpointError) -> MoveTally {
        // A shovel cannot copy or select messages, and one that publishes to an exchange would drop unroutable ones.
        let copiesOrSelects = order.holdsMessages
        guard case .queue(let target) = order.target, order.source == .queue, !copiesOrSelects else {
            throw .notBegun("the move", reason: "a shovel can only move all messages, and only to a queue")
        }
        if let reason = try await MovePlan.read(order, at: endpoint).obstacleToShovel {
            throw .notBegun("the move", reason: reason)
        }
        // Use the same name at every endpoint, so that a retry cannot create a second shovel.
        let name = "warren.move.\(UInt32.random(in: .min ... .max))"
        var failure = EndpointError.unreachable("the broker", reason: "no address is known")
        // Find a responsive endpoint with a read first. If the request that creates the shovel timed out, it would be
        // unknown whether the shovel is running.
        let (responsiveIndex, _) = try await RemoteEndpoint.firstOverview(of: endpoints)
        for candidate in endpoints[responsiveIndex...] {
            do throws(EndpointError) {
                return try await candidate.runShovel(
                    order, to: target, as: name, every: Self.interval, patience: Self.patience, report: report)
            } catch .unreachable(let address, let reason, let atProxy) {
                failure = .unreachable(address, reason: reason, atProxy: atProxy)
            }
        }
        throw failure
    }
}

extension RemoteEndpoint {
    /// Creates a shovel with this name and follows it until it has finished. Cancelling the task deletes the shovel.
    /// Once the shovel has started, an error is reported in the tally instead of being thrown.
    fileprivate func runShovel(
        _ order: MoveOrder, to target: String, as name: String, every interval: Duration, patience: Duration,
        report: @Sendable (MoveTally) -> Void
    ) async throws(EndpointError) -> MoveTally {
        guard let readyAtStart = try await readyCount(of: order.from) else {
            throw .notBegun("the move", reason: "the broker does not report the length of \(order.from.name)")
        }
        // A requested count is capped at the number of ready messages, so an empty queue needs no shovel.
        if readyAtStart == 0, order.count != MoveOrder.all { return MoveTally() }
        let id = ObjectID(vhost: order.from.vhost, name: name)
        let path = Self.path("parameters/shovel", id)
        try await startShovel(ShovelBody(order, to: target, ready: readyAtStart), at: path)
        var tally = MoveTally()
        tally.isEstimate = true
        // The outer `do` also catches a failure to delete the shovel after a cancellation.
        do throws(EndpointError) {
            do throws(EndpointError) {
                try await followShovel(
                    path, order, from: readyAtStart, every: interval, patience: patience, &tally, report)
            } catch .cancelled {
                try await deleteShovel(at: path)
                // The messages that the shovel had in flight, at most a window of them, may now be in both queues.
                tally.unsure = MoveOrder.window
            }
        } catch {
            tally.problem = "\(error.message); the shovel keeps running"
        }
        return tally
    }

    private func startShovel(_ body: ShovelBody, at path: String) async throws(EndpointError) {
        do throws(EndpointError) {
            try await sendDespiteCancellation(
                HTTPTransport.Request(
                    method: .PUT, path: path, resource: "a shovel", doing: "starting", tagNeeded: "policymaker",
                    body: try HTTPTransport.encode(body)))
        } catch .refused(_, let reason) where reason.contains("component shovel not found") {
            throw .notBegun("the move", reason: "the broker has no shovel plugin (rabbitmq_shovel)")
        } catch let error where error.isRefusal {
            let broker = try await capabilities()
            guard broker.has(.shovelsNeedPasswords), broker.user?.has(.administrator) == false else { throw error }
            throw .notBegun(
                "the move",
                reason: "on \(broker.productTitle), only an administrator may start this shovel. "
                    + "Move the messages over AMQP, or log in as an administrator (\(error.reason))")
        }
    }

    /// Polls until the shovel at `path` has deleted itself, and reports its progress, which is estimated from how far
    /// the source queue has shrunk. If that estimate does not change for `patience`, the shovel is deleted.
    private func followShovel(
        _ path: String, _ order: MoveOrder, from readyAtStart: Int, every interval: Duration, patience: Duration,
        _ tally: inout MoveTally, _ report: @Sendable (MoveTally) -> Void
    ) async throws(EndpointError) {
        let clock = ContinuousClock()
        var lastProgressAt = clock.now
        while try await shovelExists(at: path) {
            let readyNow = try await readyCount(of: order.from)
            let moved = readyNow.map { min(order.count, max(0, readyAtStart - $0)) } ?? tally.moved
            if moved != tally.moved { lastProgressAt = clock.now }
            tally.moved = moved
            report(tally)
            if clock.now - lastProgressAt > patience {
                try await deleteShovel(at: path)
                // The messages that the shovel had in flight, at most a window of them, may now be in both queues.
                tally.unsure = MoveOrder.window
                tally.problem = "the queue has not shrunk for a minute; the broker's log may say why"
                return
            }
            do { try await Task.sleep(for: interval) } catch { throw .cancelled }
        }
        tally.moved = min(order.count, readyAtStart)
    }

    /// The number of ready messages in a queue. For a classic queue, that number is exact only in a reply without
    /// statistics. RabbitMQ 3.10 gives such replies only for lists, so the queue is looked up in the list of queues.
    private func readyCount(of id: QueueID) async throws(EndpointError) -> Int? {
        let queue = try await reader.queue(id, with: .counts)
        // Clamp negative numbers from a faulty broker, so that subtracting two counts cannot overflow.
        return queue.messagesReady.map { max(0, $0) }
    }

    private func shovelExists(at path: String) async throws(EndpointError) -> Bool {
        do throws(EndpointError) {
            try await send(HTTPTransport.Request(method: .GET, path: path, resource: "the shovel"))
            return true
        } catch .notFound {
            return false
        }
    }

    private func deleteShovel(at path: String) async throws(EndpointError) {
        do throws(EndpointError) {
            try await sendDespiteCancellation(
                HTTPTransport.Request(method: .DELETE, path: path, resource: "the shovel", doing: "stopping"))
        } catch .notFound {
            // The shovel has finished and deleted itself.
        }
    }

    /// Sends a request and waits for its reply even if the calling task is cancelled. Otherwise a shovel that was just
    /// started, or that should be deleted, might go on unnoticed.
    private func sendDespiteCancellation(_ request: HTTPTransport.Request) async throws(EndpointError) {
        let failure = await Task { () async -> EndpointError? in
            do throws(EndpointError) {
                try await send(request)
                return nil
            } catch {
                return error
            }
        }.value
        if let failure { throw failure }
    }
}

/// The body of `PUT /api/parameters/shovel/VHOST/NAME`.
private struct ShovelBody: Encodable {
    let value: [String: JSONValue]

    init(_ order: MoveOrder, to target: String, ready: Int) {
        // With no host in the URI, the shovel connects directly to its own node and needs no password (RabbitMQ, "URI
        // Specification").
        let uri = JSONValue.string("amqp:///\(order.from.vhost.percentEncoded)")
        value = [
            "src-protocol": "amqp091", "src-uri": uri, "src-queue": .string(order.from.name),
            // Stop after the messages that are ready at the start, or after the requested number. That number is
            // capped, because the shovel would otherwise wait for more messages.
            "src-delete-after": order.count == MoveOrder.all ? "queue-length" : .integer(min(order.count, ready)),
            "dest-protocol": "amqp091", "dest-uri": uri, "dest-queue": .string(target), "ack-mode": "on-confirm",
        ]
    }
}
