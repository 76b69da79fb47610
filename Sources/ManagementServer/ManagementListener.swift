public import Management
internal import NIOCore
internal import NIOPosix

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Musl)
    internal import Musl
#else
    internal import Darwin
#endif

/// What an endpoint must be able to do for the management API.
public typealias ServedEndpoint = Inspecting & Administering & Configuring & Authorizing

/// An HTTP port that offers RabbitMQ's management API for an endpoint.
///
/// ```swift
/// let listener = try await ManagementListener.start(broker.endpoint, port: 15672)
/// print(listener.address)   // 127.0.0.1:15672
/// await listener.stop()
/// ```
public final class ManagementListener: Sendable {
    /// Where it listens.
    public let host: String
    /// The port that it got.
    public let port: Int
    /// Whether it speaks HTTPS.
    public let isEncrypted: Bool
    private let channel: any Channel
    private let connections: OpenConnections
    /// Takes the port off the overview's listeners.
    private let unlist: @Sendable () -> Void

    /// "HOST:PORT".
    public var address: String { "\(host):\(port)" }

    private init(
        host: String, port: Int, channel: any Channel, connections: OpenConnections, node: String,
        isEncrypted: Bool, _ settings: ManagementSettings
    ) {
        self.host = host
        self.port = channel.localAddress?.port ?? port
        self.channel = channel
        self.connections = connections
        self.isEncrypted = isEncrypted
        let name = (isEncrypted ? "https" : "http") + (settings.servesOnlyMetrics ? "/prometheus" : "")
        let listed = Listener(node: node, protocol: name, ipAddress: host, port: self.port)
        settings.listeners.opened(listed)
        unlist = { settings.listeners.closed(listed) }
    }

    /// The size of a connection's read buffer. Fixed and small, because strangers can open many connections.
    private static let readBytes = 16_384

    /// Opens the port; 0 means any free one. Throws ``ManagementListenError`` when it cannot be opened. An
    /// encrypted port speaks HTTPS, and needs ``ManagementSettings/tls``.
    public static func start(
        _ endpoint: any ServedEndpoint, host: String = "127.0.0.1", port: Int = 0,
        isEncrypted: Bool = false,
        settings: ManagementSettings = ManagementSettings()
    ) async throws -> ManagementListener {
        if isEncrypted, settings.tls == nil {
            throw ManagementListenError(host: host, port: port, reason: "HTTPS needs a certificate", isTaken: false)
        }
        let tls = isEncrypted ? settings.tls : nil
        let api = ManagementAPI(endpoint: endpoint, settings)
        let connections = OpenConnections()
        do {
            let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .serverChannelOption(.backlog, value: 256)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                // A client may close its sending half and still wait for the answer.
                .childChannelOption(.allowRemoteHalfClosure, value: true)
                .childChannelOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: readBytes))
                .childChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        // Throwing here closes the socket.
                        connections.serve(try HTTPConnection(channel, api: api, settings: settings, tls: tls))
                    }
                }
                .bind(host: host, port: port).get()
            return ManagementListener(
                host: host, port: port, channel: channel, connections: connections, node: endpoint.address,
                isEncrypted: isEncrypted, settings)
        } catch let error as IOError {
            throw ManagementListenError(
                host: host, port: port, reason: error.errnoCode == EADDRINUSE ? "it is in use" : "\(error)",
                isTaken: error.errnoCode == EADDRINUSE)
        }
    }

    /// Answers the current requests, accepts no more, and closes the port.
    public func stop() async {
        unlist()
        // Fails only if the port is closed already.
        try? await channel.close()
        await connections.stop()
    }
}

/// The port could not be opened.
public struct ManagementListenError: Error, Hashable, CustomStringConvertible {
    /// The address asked for.
    public let host: String
    /// The port asked for.
    public let port: Int
    /// Why not.
    public let reason: String
    /// Whether something else listens there.
    public let isTaken: Bool

    /// A port that could not be opened.
    public init(host: String, port: Int, reason: String, isTaken: Bool) {
        self.host = host
        self.port = port
        self.reason = reason
        self.isTaken = isTaken
    }

    /// One sentence for a person.
    public var description: String { "the management port \(host):\(port) cannot be opened: \(reason)" }
}
