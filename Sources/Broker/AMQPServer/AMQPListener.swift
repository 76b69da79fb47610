package import NIOCore
internal import NIOPosix
internal import WarrenAuth
internal import WarrenEngine
internal import WarrenManagementModel
package import WarrenServerTLS

/// Why a listener could not be opened.
package struct ListenError: Error, Hashable, CustomStringConvertible, Sendable {
    package let host: String
    package let port: Int
    /// Whether the port is already in use.
    package let isTaken: Bool
    /// The operating system's error text.
    package let reason: String

    package init(host: String, port: Int, isTaken: Bool, reason: String) {
        self.host = host
        self.port = port
        self.isTaken = isTaken
        self.reason = reason
    }

    package var description: String {
        isTaken ? "port \(port) on \(host) is taken" : "cannot listen on \(host):\(port): \(reason)"
    }
}

extension ListenError {
    /// Describes an error from NIO in plain words.
    package init(host: String, port: Int, _ error: any Error) {
        let code = (error as? IOError)?.errnoCode
        let reason =
            switch error {
            case is SocketAddressError.UnknownHost: "no machine of that name is known"
            default: code.map { String(cString: strerror($0)) } ?? "\(error)"
            }
        self.init(host: host, port: port, isTaken: code == EADDRINUSE, reason: reason)
    }
}

/// A port for AMQP over TLS.
package struct AMQPSPort: Sendable {
    /// The port; 0 means any free one.
    package var number: Int
    /// The certificate, and the requirements for client certificates.
    package var tls: ServerTLS

    package init(_ number: Int = 0, tls: ServerTLS) {
        self.number = number
        self.tls = tls
    }
}

/// A node's listening socket for AMQP. The connections that it accepts run on the node's event loop.
package struct AMQPListener {
    let channel: any NIOCore.Channel
    let isEncrypted: Bool

    /// Limits on a socket's unsent bytes. Deliveries to its client pause above `high` and resume below `low`.
    static let writeWaterMark = ChannelOptions.Types.WriteBufferWaterMark(low: 262_144, high: 1_048_576)
    /// How many times a socket is read before other work on the event loop gets its turn.
    static let readsPerTurn: UInt = 4

    /// The most connections that may wait to be accepted.
    private static let backlog: Int32 = 1024

    /// Opens a port; 0 means any free one.
    /// - Throws: ``ListenError`` if the port cannot be opened.
    static func open(host: String, port: Int, tls: ServerTLS?, driver: NodeDriver) async throws -> AMQPListener {
        do {
            return AMQPListener(
                channel: try await bind(host: host, port: port, tls: tls, driver: driver).get(), isEncrypted: tls != nil
            )
        } catch {
            throw ListenError(host: host, port: port, error)
        }
    }

    /// Opens a listening socket whose connections go to the driver's node.
    package static func bind(host: String, port: Int, tls: ServerTLS?, driver: NodeDriver) -> EventLoopFuture<
        any NIOCore.Channel
    > {
        ServerBootstrap(group: driver.eventLoop, childGroup: driver.eventLoop)
            .serverChannelOption(.backlog, value: backlog)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.maxMessagesPerRead, value: readsPerTurn)
            .childChannelOption(
                .recvAllocator, value: AdaptiveRecvByteBufferAllocator(minimum: 1024, initial: 4096, maximum: 131_072)
            )
            .childChannelOption(.writeBufferWaterMark, value: writeWaterMark)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try setUpConnection(channel, tls: tls, driver: driver)
                }
            }
            .bind(host: host, port: port)
    }

    /// Adds the handlers of an accepted connection, or throws if the process is short of file descriptors.
    private static func setUpConnection(_ channel: any NIOCore.Channel, tls: ServerTLS?, driver: NodeDriver) throws {
        let hasSpareDescriptors = try channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(
            of: NIOBSDSocket.Handle.self, OpenFiles.hasRoom)
        // The result is nil if the channel gives no access to its descriptor. Throwing here closes the socket.
        guard hasSpareDescriptors ?? true else { throw ChannelError.ioOnClosedChannel }
        try tls?.encrypt(channel)
        try channel.pipeline.syncOperations.addHandler(
            ConnectionHandler(driver: driver, isEncrypted: tls != nil))
    }

    /// The listener as the management API reports it.
    func description(node: String) -> Listener {
        Listener(node: node, protocol: Self.protocolName(isEncrypted: isEncrypted), ipAddress: host, port: port)
    }

    /// RabbitMQ's name for the protocol of a listener.
    package static func protocolName(isEncrypted: Bool) -> String { isEncrypted ? "amqp/ssl" : "amqp" }

    var host: String { channel.localAddress?.ipAddress ?? "" }
    var port: Int { channel.localAddress?.port ?? 0 }
}
