package import Foundation
internal import NIOCore
internal import NIOPosix
internal import WarrenAMQPClient
package import WarrenManagementModel
package import WarrenMessagesModel

extension MessageMover {
    /// Returns the next body, or nil after the last. It is called on one thread, and may block.
    package typealias Bodies = @Sendable () throws -> Data?

    /// Publishes a mandatory message for each body, and waits for the confirms. If the task is cancelled, no more are sent.
    ///
    /// - Parameters:
    ///   - onReply: Gets the replies, if the order awaits any. It must not block.
    ///   - report: Gets the progress now and then.
    /// - Throws: If nothing was sent, because no address answers or the broker refuses to begin.
    package func publish(
        _ order: PublishOrder, bodies: @escaping Bodies, at endpoint: any Inspecting,
        onReply: @escaping @Sendable (ReadMessage) -> Void = { _ in },
        report: @escaping @Sendable (PublishTally) -> Void = { _ in }
    ) async throws(EndpointError) -> PublishTally {
        var connection: ClientConnection?
        let result: Result<PublishTally, EndpointError>
        do {
            let broker = Destination(self, at: endpoint, vhost: order.exchange.vhost)
            let loop = MultiThreadedEventLoopGroup.singleton.next()
            let end = try await Self.connect(to: broker, on: loop, for: "publishing")
            connection = end.connection
            let run = PublishRun(
                order, on: try await end.connection.openChannel(), clock: progressClock, report: report)
            result = .success(try await run.run(bodies, onReply: onReply))
        } catch {
            result = .failure(
                EndpointError(ending: "publishing", error) ?? .unreachable("AMQP", reason: .init(amqp: error)))
        }
        await connection?.close()
        return try result.get()
    }
}
