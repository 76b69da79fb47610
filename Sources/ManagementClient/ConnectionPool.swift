import NIOCore
import NIOHTTP1

/// The connections to one endpoint, and the requests that wait for one. Used only on its event loop.
///
/// A server may close an idle connection just as a request is sent on it. A GET is then sent once more, on a new
/// connection (RFC 9112 §9.3.1). A change is never sent again: the broker may have carried it out.
final class ConnectionPool {
    /// A request that has not ended yet.
    private final class Turn {
        let exchange: HTTPExchange
        var isStarted = false
        var isOver = false
        var connection: HTTPConnection?

        init(_ exchange: HTTPExchange) { self.exchange = exchange }
    }

    /// An unused connection is closed after this time.
    private static let idleTimeout = TimeAmount.seconds(30)
    /// A change is sent only on a connection that was used this recently. RabbitMQ 4.3 closes an idle one after 5 s.
    private static let maxIdleForChanges = TimeAmount.seconds(1)

    private let target: HTTPConnection.Target
    private let loop: any EventLoop
    /// Oldest first. The first `RemoteLimits.requestsInFlight` may run.
    private var turns: [Turn] = []
    private var idle: [(connection: HTTPConnection, timer: Scheduled<Void>, since: NIODeadline)] = []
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
        while let connection = takeIdle(for: Self.idleTimeout) { connection.close() }
    }

    private func startNext() {
        while let turn = turns.prefix(RemoteLimits.requestsInFlight).first(where: { !$0.isStarted }) {
            turn.isStarted = true
            let isGet = turn.exchange.head.method == .GET
            guard let connection = takeIdle(for: isGet ? Self.idleTimeout : Self.maxIdleForChanges) else {
                connect(for: turn)
                continue
            }
            turn.connection = connection
            connection.send(turn.exchange, ifUnanswered: isGet ? { self.sendAgain(turn) } : nil)
        }
    }

    private func sendAgain(_ turn: Turn) {
        turn.connection = nil
        if !turn.isOver { connect(for: turn) }
    }

    /// The open connection that was used last. Drops those that the server has closed, or that were idle for too long.
    private func takeIdle(for longest: TimeAmount) -> HTTPConnection? {
        while let (connection, timer, since) = idle.popLast() {
            timer.cancel()
            if connection.isReusable, loop.now - since <= longest { return connection }
            connection.close()
        }
        return nil
    }

    private func connect(for turn: Turn) {
        HTTPConnection.open(target, on: loop).whenComplete { result in
            switch result {
            case .success(let connection):
                guard !turn.isOver else { return connection.close() }
                turn.connection = connection
                connection.send(turn.exchange)
            case .failure(let error):
                // The waiting requests fail too; each would otherwise wait for a connect timeout of its own.
                for failed in self.turns where failed === turn || !failed.isStarted {
                    failed.exchange.reply.fail(error)
                }
            }
        }
    }

    private func end(_ turn: Turn) {
        turn.isOver = true
        turns.removeAll { $0 === turn }
        if let connection = turn.connection {
            if connection.isReusable {
                let timer = loop.assumeIsolated().scheduleTask(in: Self.idleTimeout) { connection.close() }
                idle.append((connection, timer, loop.now))
            } else {
                connection.close()
            }
        }
        // Not at once: bytes that came behind the reply must not be taken for the reply to the next request.
        loop.assumeIsolated().execute { self.startNext() }
    }
}
