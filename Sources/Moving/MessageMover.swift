internal import AMQP
public import AMQPClient
public import Management
internal import NIOPosix

/// Moves messages over AMQP: publishes each at its new place, and acknowledges it at the old one after the confirm.
///
/// Properties and headers stay the same, octet for octet, with three exceptions. The broker's own counters are removed
/// (`x-acquired-count`, `x-delivery-count`). `CC` and `BCC` become `CC-moved` and `BCC-moved`, or the message would be
/// copied again. A message with another user's `user-id` is not moved, because RabbitMQ refuses it.
public struct MessageMover: MessageMoving {
    /// Returns the broker's AMQP addresses. Called for each move, because nodes come and go.
    public typealias Addresses = @Sendable () async throws(EndpointError) -> [AMQPURI]

    let addresses: Addresses
    private let fallback: (any MessageMoving)?

    /// A mover that uses the first address that answers, and ignores the virtual hosts of the addresses. If none
    /// answers, the fallback moves the messages.
    public init(fallback: (any MessageMoving)? = nil, addresses: @escaping Addresses) {
        self.addresses = addresses
        self.fallback = fallback
    }

    /// Moves messages; see ``MessageMoving``. Throws where no address answers, or where the broker refuses to begin.
    public func move(
        _ order: MoveOrder, report: @escaping @Sendable (MoveTally) -> Void
    ) async throws(EndpointError) -> MoveTally {
        let found: [AMQPURI]
        do throws(EndpointError) {
            found = try await addresses()
        } catch {
            return try await moveOtherwise(order, because: error, report: report)
        }
        var failure = EndpointError.unreachable("AMQP", reason: "no address is known")
        for address in found {
            var uri = address
            uri.virtualHost = order.from.vhost
            do throws(ClientError) {
                return try await move(order, through: uri, report: report)
            } catch .refused(let code, let text) {
                throw code == 404 ? .refused("the move", reason: text) : .refused("the move", reason: "\(code) \(text)")
            } catch {
                failure = .unreachable("\(uri)", reason: "\(error)")
            }
        }
        return try await moveOtherwise(order, because: failure, report: report)
    }

    private func moveOtherwise(
        _ order: MoveOrder, because failure: EndpointError, report: @escaping @Sendable (MoveTally) -> Void
    ) async throws(EndpointError) -> MoveTally {
        guard let fallback else { throw failure }
        do throws(EndpointError) {
            return try await fallback.move(order, report: report)
        } catch .notBegun(let what, let reason) {
            throw .notBegun(what, reason: "\(reason); over AMQP: \(failure.message)")
        }
    }

    private func move(
        _ order: MoveOrder, through uri: AMQPURI, report: @escaping @Sendable (MoveTally) -> Void
    ) async throws(ClientError) -> MoveTally {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let consuming = try await ClientConnection.open(uri, on: loop)
        let publishing: ClientConnection
        do throws(ClientError) {
            publishing = try await ClientConnection.open(uri, on: loop)
        } catch {
            await consuming.close()
            throw error
        }
        let end: Result<MoveTally, ClientError>
        do throws(ClientError) {
            let found = try await consuming.openChannel().call(QueueDeclare(queue: order.from.name, passive: true))
            var order = order
            switch (order.target, found) {
            case (.exchange, .queueDeclareOK(let queue)), (.origin, .queueDeclareOK(let queue)):
                // The target may route messages back to this queue. Without this limit they would be moved again and
                // again.
                order.count = min(order.count, max(1, Int(queue.messageCount)))
            default: break
            }
            let target = try await publishing.openChannel()
            switch order.target {
            case .queue(let name): try await target.call(QueueDeclare(queue: name, passive: true))
            case .exchange(let name) where !name.isEmpty:
                try await target.call(ExchangeDeclare(exchange: name, passive: true))
            case .exchange, .origin: break
            }
            let run = MoveRun(
                order, user: uri.hasExternalLogin ? nil : uri.user, source: try await consuming.openChannel(),
                target: target, report: report)
            end = .success(await run.run())
        } catch {
            end = .failure(error)
        }
        await consuming.close()
        await publishing.close()
        return try end.get()
    }
}
