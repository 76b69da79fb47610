internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient

/// A client's connection to the cluster, with failover: it prefers one node, and tries the next if that node fails. The
/// connection and its channel are reopened until the task is cancelled.
struct DemoLine: Sendable {
    let uris: [AMQPURI]
    let service: DemoService
    let group: any EventLoopGroup

    /// The pauses between attempts. They start short, because most outages are short.
    private static let pauses: [Duration] = [20, 20, 40, 80, 160, 250].map { .milliseconds($0) }
    /// The heartbeat interval. A broker that misses two heartbeats is considered dead, so with a shorter interval a
    /// busy machine would look like a failed node.
    private static let heartbeatSeconds: UInt16 = 3

    /// A client's work on one channel. It receives the channel, the channel's event loop, and an ``Ending`` with which
    /// it can wait for the channel to end.
    typealias Work = @Sendable (ClientChannel, any EventLoop, Ending) async throws -> Void
    /// Like ``Work``, but returns true if no further channel is needed.
    private typealias ChannelUse = @Sendable (ClientChannel, any EventLoop, Ending) async throws -> Bool

    /// How the use of a connection ended.
    private enum Outcome {
        /// No further channel is needed.
        case done
        /// A channel lasted for `minWorkingTime`, so the next attempt starts with the preferred node again.
        case worked
        /// The node was unreachable or no channel lasted, so the next attempt uses the next node.
        case failed
    }

    /// Opens channels and uses them until the task is cancelled. `use` receives each channel, its event loop, and an
    /// `Ending` to wait for. When it returns or throws, it is called again with a new channel.
    func runRepeatedly(_ use: Work) async {
        await connectUntilDone { channel, eventLoop, ending in
            try await use(channel, eventLoop, ending)
            return false  // Another channel is always needed.
        }
    }

    /// Opens channels until `use` has succeeded on one of them, or the task is cancelled.
    func once(_ use: @Sendable (ClientChannel) async throws -> Void) async {
        await connectUntilDone { channel, _, _ in
            try await use(channel)
            return true  // No further channel is needed.
        }
    }

    /// Connects to the preferred node, and to the next node after each failure, until `use` returns true or the task is
    /// cancelled. The pauses grow with the number of failures in a row.
    private func connectUntilDone(_ use: ChannelUse) async {
        var attempt = 0
        while !Task.isCancelled {
            let uri = uris[(service.node + attempt) % uris.count]
            var outcome = Outcome.failed
            // If the node does not answer, the loop goes on with the next one.
            if let connection = try? await ClientConnection.open(
                uri, on: group, heartbeatSeconds: Self.heartbeatSeconds,
                greeting: ClientGreeting(connectionName: service.name))
            {
                outcome = await runChannels(of: connection, use)
                await connection.abort()
            }
            switch outcome {
            case .done:
                return
            case .worked:
                attempt = 0
                await Self.pause(afterAttempt: attempt)
            case .failed:
                await Self.pause(afterAttempt: attempt)
                attempt += 1
            }
        }
    }

    /// Opens a channel and passes it to `use`. Repeats this until `use` returns true, the connection ends or the task
    /// is cancelled.
    private func runChannels(
        of connection: ClientConnection, _ use: ChannelUse
    ) async -> Outcome {
        var outcome = Outcome.failed
        var attempt = 0
        while !Task.isCancelled, let channel = try? await connection.openChannel() {
            let begin = ContinuousClock.now
            do {
                let isDone = try await use(channel, connection.eventLoop, Ending(of: channel))
                if isDone { return .done }
            } catch {
                // The error may affect only this channel, for example if its queue is gone, so open another channel. If
                // the whole connection has ended, opening the channel fails and ends the loop.
            }
            if ContinuousClock.now - begin > Self.minWorkingTime {
                attempt = 0
                outcome = .worked
            }
            await Self.pause(afterAttempt: attempt)
            attempt += 1
        }
        return outcome
    }

    /// A channel that lasts this long counts as working, so the next reconnect starts with the preferred node again.
    private static let minWorkingTime = Duration.seconds(1)

    private static func pause(afterAttempt attempt: Int) async {
        // If the task is cancelled, the sleep ends at once, and so does the loop.
        try? await Task.sleep(for: pauses[min(attempt, pauses.count - 1)])
    }

    /// Waits for a channel to end, or for its consumer to be cancelled.
    struct Ending: Sendable {
        /// Yields at most one element: the error that ended the channel, or nil if the broker cancelled the consumer.
        private let ends: AsyncStream<ClientError?>
        private let continuation: AsyncStream<ClientError?>.Continuation

        /// Starts watching a channel. If the channel has already ended, `onEnd` is never called, but the caller notices
        /// because its next method on the channel fails.
        fileprivate init(of channel: ClientChannel) {
            let (ends, continuation) = AsyncStream.makeStream(of: ClientError?.self)
            self.ends = ends
            self.continuation = continuation
            channel.onLoop { channel in
                channel.onEnd = {
                    continuation.yield($0)
                    continuation.finish()
                }
                channel.onCancel = { _ in
                    continuation.yield(nil)
                    continuation.finish()
                }
            }
        }

        /// Returns when the consumer or the task was cancelled. Throws the error that ended the channel.
        func wait() async throws {
            for await error in ends {
                if let error { throw error }
                return
            }
        }
    }
}
