internal import Foundation
internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
package import WarrenManagementModel
package import WarrenMessagesModel

extension MessageMover: MessageReading {
    /// Opens the source that the order names: a tail, the first messages of a queue, a file or a stream.
    /// Except for a file, it connects to the first AMQP address that answers.
    package func begin(
        _ order: ReadOrder, at endpoint: any Inspecting
    ) async throws(EndpointError) -> any MessageSource {
        switch order {
        case .tail(let order):
            let plan = try await TailPlan.read(order, at: endpoint)
            return try await connect("the tail", to: order.target, at: endpoint, isStream: false) {
                try await ExchangeTail.begin(order, plan, into: Inbox($0, isEager: order.rate == nil), at: endpoint)
            }
        case .queue(let id, let count, let safetyCopies, let accepted):
            var look = MoveOrder.look(at: id, count: count, safetyCopies: safetyCopies)
            look.accepted = accepted
            let plan = try await MovePlan.read(look, at: endpoint)
            return try await connect("the reading", to: id, at: endpoint, isStream: false) {
                try await QueueHold(plan, on: $0, mover: self, at: endpoint)
            }
        case .file(let path, _, let selection):
            do { return try FileSearch(path: path, only: selection) } catch {
                throw .notBegun("reading", reason: error.description)
            }
        case .stream(let id, let start):
            // Any other type of queue would ignore the offset, and delete the messages that are acknowledged.
            guard try await endpoint.queue(vhost: id.vhost, name: id.name).type == .stream else {
                throw .notBegun("reading", reason: "\(id.name) is not a stream")
            }
            return try await connect("reading the stream", to: id, at: endpoint, isStream: true) {
                try await StreamSource.begin(id.name, from: start, into: Inbox($0))
            }
        }
    }

    /// Tries each AMQP address in turn, and returns the source that `begin` starts on the first working connection. A
    /// connection on which `begin` fails is closed again.
    /// - Parameters:
    ///   - operation: The name of the operation in error messages, such as "the tail".
    ///   - object: The queue or exchange to read. The connection is opened in its vhost.
    private func connect(
        _ operation: String, to object: ObjectID, at endpoint: any Inspecting, isStream: Bool,
        _ begin: (ClientConnection) async throws -> any MessageSource
    ) async throws(EndpointError) -> any MessageSource {
        if let problem = object.name.amqpProblem { throw .notBegun(operation, reason: problem) }
        let candidates: [AMQPURI]
        do { candidates = try await addresses() } catch {
            throw error.isAMQPUnavailable ? .notBegun(operation, reason: error.message) : error
        }
        // Each address must be proven to reach the same broker as `endpoint`. A read-only console may read streams, so
        // the proof for a stream must not declare a queue.
        let proof = await BrokerProof(origin, at: endpoint, onlyReads: isStream)
        var failure = EndpointError.notBegun(operation, reason: "no AMQP address is known")
        for var uri in candidates {
            uri.virtualHost = object.vhost
            let proofKey = [endpoint.address, "\(uri)", object.vhost]
            var connection: ClientConnection?
            do {
                // The proof for a stream takes seconds, so it is skipped if the address has passed any proof before.
                let isProven = isStream && provenForStreams.withLock { $0.contains(proofKey) }
                let newConnection = try await proof.open(uri, isProven: isProven)
                connection = newConnection
                provenForStreams.withLock { _ = $0.insert(proofKey) }
                return try await begin(newConnection)
            } catch {
                await connection?.close()
                if Task.isCancelled { throw .cancelled }
                // An error that another address would not fix, such as a refusal by the broker, ends the search.
                if let finalError = EndpointError(ending: operation, error) { throw finalError }
                failure = .notBegun(operation, reason: "\(error); specify another address with --amqp")
            }
        }
        throw failure
    }
}

/// Reads a stream. An acknowledgement removes nothing from a stream: it only asks for more messages.
private struct StreamSource: MessageSource {
    private static let prefetch: UInt16 = 100

    let inbox: Inbox

    static func begin(_ name: String, from start: StreamStart, into inbox: Inbox) async throws(ClientError) -> Self {
        let offset = offsetArgument(start)
        try await inbox.consume(name, prefetch: prefetch, isStream: true, ["x-stream-offset": offset])
        return StreamSource(inbox: inbox)
    }

    /// The value of the consumer argument `x-stream-offset` that starts reading at `start`.
    private static func offsetArgument(_ start: StreamStart) -> FieldValue {
        switch start {
        case .first: .string("first")
        case .last: .string("last")
        case .next: .string("next")
        case .offset(let offset): .int64(Int64(max(0, offset)))
        case .time(let seconds): .timestamp(UInt64(clamping: seconds))
        // LavinMQ does not know RabbitMQ's intervals, such as "15m".
        case .ago(let seconds): .timestamp(UInt64(clamping: Int(Date().timeIntervalSince1970) - max(0, seconds)))
        }
    }

    func dequeue(atMost count: Int) throws(EndpointError) -> [ReadMessage] {
        try inbox.dequeue(atMost: count, acknowledgeAfter: .zero)
    }

    func close() async { await inbox.close() }
}
