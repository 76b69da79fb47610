internal import Logging
package import NIOCore
internal import NIOPosix
package import WarrenAMQP
internal import WarrenProxy

/// A connection to a broker, for drills, load generation and tests. It is small and fast, but not a general client.
///
/// Calls that wait for the broker are `async`. Publishing, acknowledging and the callbacks of a channel happen on the
/// connection's event loop, so that a message costs no hop between threads.
package final class ClientConnection: Sendable {
    /// The loop that the callbacks run on.
    package let eventLoop: any EventLoop
    private let channel: any NIOCore.Channel
    private let wire: ClientWire
    /// The broker's properties from `connection.start`.
    package let serverProperties: FieldTable

    private init(channel: any NIOCore.Channel, wire: ClientWire, serverProperties: FieldTable) {
        eventLoop = channel.eventLoop
        self.channel = channel
        self.wire = wire
        self.serverProperties = serverProperties
    }

    package static let connectTimeout = TimeAmount.seconds(5)
    private static let logger = Logger(label: "warren.amqp")

    /// Connects and logs in, on an event loop of `group`, or of the process's shared group if that is nil. If the
    /// broker sends nothing for two heartbeat intervals, even during the login, the connection ends and every pending
    /// call fails.
    ///
    /// - Throws: `ClientError` if the broker or the proxy cannot be reached, or refuses the connection.
    package static func open(
        _ uri: AMQPURI, on group: (any EventLoopGroup)? = nil, heartbeatSeconds: UInt16 = 10,
        greeting: ClientGreeting = ClientGreeting()
    ) async throws(ClientError) -> ClientConnection {
        if let reason = uri.hooks?.obstacle() { throw .unreachable("\(uri): \(reason)") }
        let start = ContinuousClock.now
        func log(_ result: String) {
            let milliseconds = Int(start.duration(to: .now) / .milliseconds(1))
            logger.debug("AMQP \(uri), vhost '\(uri.virtualHost)': \(result), \(milliseconds) ms")
        }
        do {
            let connection = try await connect(uri, on: group, heartbeatSeconds: heartbeatSeconds, greeting: greeting)
            log("connected")
            return connection
        } catch {
            // The broker's own words stay out of the log, because they may quote the login.
            if case .refused(let code, _) = error { log("refused with \(code)") } else { log(error.description) }
            throw error
        }
    }

    private static func connect(
        _ uri: AMQPURI, on group: (any EventLoopGroup)?, heartbeatSeconds: UInt16, greeting: ClientGreeting
    ) async throws(ClientError) -> ClientConnection {
        // A token is sent in place of the password.
        var uriWithToken = uri
        if let token = await uri.hooks?.token?() { uriWithToken.password = token }
        let uri = uriWithToken
        let loop = (group ?? MultiThreadedEventLoopGroup.singleton).next()
        // Create a handler and discard it, so that unreadable TLS files throw before a socket is opened.
        if let tls = uri.tls { _ = try tls.handler(host: uri.host, isProxied: uri.proxy != nil) }
        let wire = ClientWire(eventLoop: loop, uri: uri, heartbeatSeconds: heartbeatSeconds, greeting: greeting)
        // With a proxy, the socket goes to the proxy, which then opens a tunnel to the broker.
        let socketHost = uri.proxy?.host.text ?? uri.host
        let socketPort = uri.proxy?.port ?? uri.port
        do {
            let channel = try await bootstrap(on: loop)
                .channelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture { try addHandlers(to: channel, for: uri, wire: wire) }
                }
                .connect(host: socketHost, port: socketPort).get()
            let properties = try await wire.opened.get()
            let connection = ClientConnection(channel: channel, wire: wire, serverProperties: properties)
            if let fetchToken = uri.hooks?.token { connection.keepRenewingToken(uri.password, with: fetchToken) }
            return connection
        } catch let error as ClientError {
            throw error
        } catch {
            let failure = connectFailure(error, to: uri)
            // The socket never connected, so `channelInactive` is not called. End the wire here instead.
            loop.execute { wire.end(failure) }
            throw failure
        }
    }

    /// A bootstrap with the socket options of a client connection.
    private static func bootstrap(on loop: any EventLoop) -> ClientBootstrap {
        let kibibyte = 1_024
        let readBuffers = AdaptiveRecvByteBufferAllocator(
            minimum: kibibyte, initial: 16 * kibibyte, maximum: 128 * kibibyte)
        return ClientBootstrap(group: loop)
            .connectTimeout(connectTimeout)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(.maxMessagesPerRead, value: 4)
            .channelOption(.recvAllocator, value: readBuffers)
            // The channel stops being writable above `high` unsent bytes, and is writable again below `low`.
            .channelOption(.writeBufferWaterMark, value: .init(low: 256 * kibibyte, high: 1_024 * kibibyte))
    }

    /// Builds the pipeline: the proxy's tunnel and TLS if they are used, and then AMQP.
    private static func addHandlers(to channel: any NIOCore.Channel, for uri: AMQPURI, wire: ClientWire) throws {
        if let proxy = uri.proxy {
            let tunnel = ProxyTunnel(through: proxy, to: uri) { failure in
                wire.end(.proxyFailed("\(uri): \(proxy.explain(failure, port: uri.port))"))
            }
            try tunnel.install(in: channel.pipeline.syncOperations)
        }
        if let tls = uri.tls {
            try channel.pipeline.syncOperations.addHandler(tls.handler(host: uri.host, isProxied: uri.proxy != nil))
        }
        try channel.pipeline.syncOperations.addHandler(wire)
    }

    /// The error for a socket that could not be connected, either to the broker or to its proxy.
    private static func connectFailure(_ error: any Error, to uri: AMQPURI) -> ClientError {
        let reason = ClientError.reason(of: error)
        guard let proxy = uri.proxy else { return .unreachable("\(uri): \(reason)") }
        return .proxyFailed("\(uri): \(proxy.explain(.unreachable(reason), port: uri.port))")
    }

    /// The time between two checks for a new token.
    private static let tokenCheckInterval: Duration = .seconds(1)

    /// Sends each new token to the broker until the connection ends. RabbitMQ closes a connection whose token has
    /// expired, and counts that as a failed delivery of every message that the connection holds (RabbitMQ, "OAuth 2.0":
    /// token expiration).
    private func keepRenewingToken(_ initialToken: String, with currentToken: @escaping @Sendable () async -> String?) {
        let renewal = Task { [wire] in
            var lastSentToken = initialToken
            while true {
                try await Task.sleep(for: Self.tokenCheckInterval)
                guard let newToken = await currentToken(), newToken != lastSentToken else { continue }
                lastSentToken = newToken
                wire.eventLoop.execute {
                    wire.send(ConnectionUpdateSecret(newSecret: Array(newToken.utf8), reason: "token refresh"), on: 0)
                }
            }
        }
        channel.closeFuture.whenComplete { _ in renewal.cancel() }
    }

    /// Opens a channel.
    /// - Throws: `ClientError` if the broker refuses the channel, or the connection has ended.
    package func openChannel() async throws(ClientError) -> ClientChannel {
        let channel = await onLoop { [wire] in wire.makeChannel() }
        _ = try await channel.call(ChannelOpen())
        return channel
    }

    /// Sends `connection.close`, and returns when the socket is closed. If the broker does not answer in time, the
    /// socket is closed anyway.
    package func close() async {
        await onLoop { [wire] in wire.close() }
        // During a memory alarm, RabbitMQ does not read from connections that publish, so it may never answer.
        let closeTimer = eventLoop.scheduleTask(in: Self.closeTimeout) { [channel] in channel.close(promise: nil) }
        // The connection is being closed anyway, so its errors do not matter.
        _ = try? await channel.closeFuture.get()
        closeTimer.cancel()
    }

    /// How long the broker may take to answer `connection.close`.
    private static let closeTimeout: TimeAmount = .seconds(5)

    /// Closes the socket without `connection.close`, as if the process had died.
    package func abort() async {
        channel.close(promise: nil)
        _ = try? await channel.closeFuture.get()
    }

    private func onLoop<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            eventLoop.execute { continuation.resume(returning: work()) }
        }
    }
}
