import NIOCore

/// The connections to one endpoint, and the requests that wait for one. Used only on its event loop.
///
/// A failed request is never sent again: the broker may have carried it out. The caller decides when to try again, or
/// which endpoint to ask instead.
final class ConnectionPool {
    /// A request that has not ended yet.
    private final class Turn {
        let exchange: HTTPExchange
        var isStarted = false
        var isOver = false
        var connection: HTTPConnection?

        init(_ exchange: HTTPExchange) { self.exchange = exchange }
    }

    /// An unused connection is closed after this time. Shorter than RabbitMQ's 60 s, so that a request does not meet a
    /// connection being closed.
    private static let idleTimeout = TimeAmount.seconds(30)

    private let target: HTTPConnection.Target
    private let loop: any EventLoop
    /// Oldest first. The first `RemoteLimits.requestsInFlight` may run.
    private var turns: [Turn] = []
    private var idle: [(connection: HTTPConnection, timer: Scheduled<Void>)] = []
    private var isShutDown = false

    init(_ target: HTTPConnection.Target, on loop: any EventLoop) {
        self.target = target
        self.loop = loop
    }

    /// Sends the request when a connection is free.
    func add(_ exchange: HTTPExchange) {
        guard !isShutDown else { return exchange.reply.fail(ExchangeError.shutDown) }
        let turn = Turn(exchange)
        turns.append(turn)
        exchange.reply.futureResult.assumeIsolated().whenComplete { _ in self.end(turn) }
        startNext()
    }

    /// Cancels all requests and closes all connections.
    func shutdown() {
        isShutDown = true
        for turn in turns { turn.exchange.reply.fail(CancellationError()) }
        while let connection = takeIdle() { connection.close() }
    }

    private func startNext() {
        while let turn = turns.prefix(RemoteLimits.requestsInFlight).first(where: { !$0.isStarted }) {
            turn.isStarted = true
            if let connection = takeIdle() { send(turn, on: connection) } else { connect(for: turn) }
        }
    }

    /// The open connection that was used last. Drops those that the server has closed meanwhile.
    private func takeIdle() -> HTTPConnection? {
        while let (connection, timer) = idle.popLast() {
            timer.cancel()
            if connection.isReusable { return connection }
        }
        return nil
    }

    private func connect(for turn: Turn) {
        HTTPConnection.open(target, on: loop).whenComplete { result in
            switch result {
            case .success(let connection):
                if turn.isOver { connection.close() } else { self.send(turn, on: connection) }
            case .failure(let error):
                // The waiting requests fail too; each would otherwise wait for a connect timeout of its own.
                for failed in self.turns where failed === turn || !failed.isStarted {
                    failed.exchange.reply.fail(error)
                }
            }
        }
    }

    private func send(_ turn: Turn, on connection: HTTPConnection) {
        turn.connection = connection
        connection.send(turn.exchange)
    }

    private func end(_ turn: Turn) {
        turn.isOver = true
        turns.removeAll { $0 === turn }
        if let connection = turn.connection {
            if connection.isReusable {
                let timer = loop.assumeIsolated().scheduleTask(in: Self.idleTimeout) { connection.close() }
                idle.append((connection, timer))
            } else {
                connection.close()
            }
        }
        // Not at once: bytes that came behind the reply must not be taken for the reply to the next request.
        loop.assumeIsolated().execute { self.startNext() }
    }
}
