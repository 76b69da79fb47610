internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient

/// A client's connection to a cluster that survives the loss of nodes. It prefers one node and uses another if that
/// node fails. The connection and its channel are reopened until the task is cancelled.
struct DemoLine: Sendable {
    /// The addresses of the nodes.
    let uris: [AMQPURI]
    let service: DemoService
    let group: any EventLoopGroup

    /// Pauses between attempts: short at first, since most outages are.
    private static let pauses: [Duration] = [20, 20, 40, 80, 160, 250].map { .milliseconds($0) }
    /// Heartbeat interval: an unresponsive broker is given up after two of them. With shorter ones a busy machine looks
    /// like a broken one.
    private static let heartbeatSeconds: UInt16 = 3

    /// How the use of a connection ended.
    private enum Outcome { case done, useful, useless }

    /// Opens channels and uses them until the task is cancelled. `use` gets each channel with an `Ending` to wait for;
    /// when it returns or throws, it gets a new channel.
    func keep(_ use: @Sendable (ClientChannel, Ending) async throws -> Void) async {
        await run { channel, ending in
            try await use(channel, ending)
            return false
        }
    }

    /// Opens channels until `use` has succeeded on one of them, or the task is cancelled.
    func once(_ use: @Sendable (ClientChannel) async throws -> Void) async {
        await run { channel, _ in
            try await use(channel)
            return true
        }
    }

    private func run(_ use: @Sendable (ClientChannel, Ending) async throws -> Bool) async {
        var attempt = 0
        while !Task.isCancelled {
            let uri = uris[(service.node + attempt) % uris.count]
            var outcome = Outcome.useless
            // If the node does not answer, the loop goes on with the next one.
            if let connection = try? await ClientConnection.open(
                uri, on: group, heartbeatSeconds: Self.heartbeatSeconds,
                greeting: ClientGreeting(connectionName: service.name))
            {
                outcome = await runChannels(of: connection, use)
                await connection.abort()
            }
            if outcome == .done { return }
            if outcome == .useful { attempt = 0 }
            await Self.pause(attempt)
            if outcome == .useless { attempt += 1 }
        }
    }

    /// Uses channels of a connection until that has ended.
    private func runChannels(
        of connection: ClientConnection, _ use: @Sendable (ClientChannel, Ending) async throws -> Bool
    ) async -> Outcome {
        var outcome = Outcome.useless
        var attempt = 0
        while !Task.isCancelled, let channel = try? await connection.openChannel() {
            let begin = ContinuousClock.now
            do {
                if try await use(channel, Ending(of: channel)) { return .done }
            } catch {
                // Perhaps only this channel has ended, because its queue or the queue's node is gone: open another one.
                // If the connection has ended, that fails and ends the loop.
            }
            if ContinuousClock.now - begin > Self.usefulSpan {
                attempt = 0
                outcome = .useful
            }
            await Self.pause(attempt)
            attempt += 1
        }
        return outcome
    }

    /// A channel that lasted this long was useful: the next attempt begins again with the preferred node.
    private static let usefulSpan = Duration.seconds(1)

    private static func pause(_ attempt: Int) async {
        // If the task is cancelled, the sleep ends at once, and so does the loop.
        try? await Task.sleep(for: pauses[min(attempt, pauses.count - 1)])
    }

    /// Waits for a channel to end, or for its consumer to be cancelled.
    struct Ending: Sendable {
        private let ends: AsyncStream<ClientError?>
        private let said: AsyncStream<ClientError?>.Continuation

        /// For a channel that has ended before, `onEnd` is not called: the next method on the channel fails instead.
        fileprivate init(of channel: ClientChannel) {
            let (ends, said) = AsyncStream.makeStream(of: ClientError?.self)
            self.ends = ends
            self.said = said
            channel.onLoop { channel in
                channel.onEnd = {
                    said.yield($0)
                    said.finish()
                }
                channel.onCancel = { _ in
                    said.yield(nil)
                    said.finish()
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
