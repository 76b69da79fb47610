internal import NIOCore
internal import Synchronization

/// The connections of one listener, each with the task that answers its requests.
final class OpenConnections: Sendable {
    private struct State {
        var open: [ObjectIdentifier: (channel: any Channel, task: Task<Void, Never>)] = [:]
        var isStopping = false
    }

    private let state = Mutex(State())

    /// Answers the requests of a connection until it closes.
    func serve(_ connection: HTTPConnection) {
        let channel = connection.channel
        let key = ObjectIdentifier(channel)
        let isStopping = state.withLock { state in
            let task = Task {
                await connection.serve()
                self.state.withLock { $0.open[key] = nil }
            }
            state.open[key] = (channel, task)
            return state.isStopping
        }
        // The connection was accepted just before the port closed.
        if isStopping { channel.close(promise: nil) }
    }

    /// Closes each connection as soon as its current requests are answered, and returns when all are closed.
    func stop() async {
        let open = state.withLock { state in
            state.isStopping = true
            return Array(state.open.values)
        }
        for (channel, _) in open { channel.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent()) }
        for (_, task) in open { await task.value }
    }
}
