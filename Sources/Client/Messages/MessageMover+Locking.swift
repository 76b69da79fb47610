internal import NIOCore
internal import NIOPosix
internal import WarrenAMQP
internal import WarrenAMQPClient
package import WarrenManagementModel
package import WarrenMessagesModel

extension MessageMover: QueueLocking {
    /// How long the broker may take to notice that the last holder of a lock has ended.
    private static let lockPatience: Duration = .seconds(5)
    private static let lockRetryInterval: Duration = .milliseconds(250)

    /// Takes a lock by declaring an exclusive queue with this name. The lock lasts as long as its connection.
    /// - Throws: `notBegun` if another process holds the lock, or the error that prevented the connection.
    package func lock(_ id: QueueID, at endpoint: any Inspecting) async throws(EndpointError) -> any QueueLock {
        var connection: ClientConnection?
        do {
            let end = try await Self.connect(
                to: Destination(self, at: endpoint, vhost: id.vhost), on: MultiThreadedEventLoopGroup.singleton.next())
            connection = end.connection
            return ConnectionLock(
                connection: end.connection, channel: try await Self.declareExclusive(id.name, on: end.connection))
        } catch {
            await connection?.close()
            throw ConnectionLock.endpointError(for: error)
        }
    }

    /// Declares an exclusive queue and returns its channel. While another connection owns the queue, this retries on a
    /// new channel, because each refusal closes the channel.
    /// - Throws: `notBegun` if the queue is still locked after ``lockPatience``.
    private static func declareExclusive(_ name: String, on connection: ClientConnection) async throws -> ClientChannel
    {
        let deadline = ContinuousClock.now + lockPatience
        while .now < deadline {
            let channel = try await connection.openChannel()
            do {
                try await channel.call(QueueDeclare(queue: name, exclusive: true))
                return channel
            } catch {
                guard case .refused(ReplyCode.resourceLocked.rawValue, _) = error else { throw error }
            }
            try await Task.sleep(for: lockRetryInterval)
        }
        throw EndpointError.notBegun("the conversion", reason: "another process is converting this queue")
    }
}

/// A lock that is held for as long as the connection that owns its exclusive queue stays open.
private struct ConnectionLock: QueueLock {
    let connection: ClientConnection
    let channel: ClientChannel

    /// Converts an error of the lock's connection to the error that the conversion reports.
    static func endpointError(for error: any Error) -> EndpointError {
        if error is CancellationError { return .cancelled }
        return EndpointError(ending: "the conversion", error) ?? .unreachable("AMQP", reason: .init(amqp: error))
    }

    func count(_ queue: String) async throws(EndpointError) -> (ready: Int, consumers: Int) {
        do {
            return try await channel.count(queue)
        } catch {
            throw Self.endpointError(for: error)
        }
    }

    func intercept(_ queue: String) async throws(EndpointError) -> any Interception {
        do {
            let consumer = InterceptingConsumer(on: try await connection.openChannel())
            try await consumer.start(on: queue)
            return consumer
        } catch {
            throw Self.endpointError(for: error)
        }
    }

    func release() async { await connection.close() }
}
