internal import Hummingbird
internal import HummingbirdCore
internal import Logging
internal import NIOCore
package import WarrenManagementModel
internal import WarrenPOSIX

/// What an endpoint must be able to do for the management API.
package typealias ServedEndpoint = Inspecting & Administering & Configuring & Authorizing

/// An HTTP port that offers RabbitMQ's management API for an endpoint.
///
/// ```swift
/// let listener = try await ManagementListener.start(broker.endpoint, port: 15672)
/// print(listener.address)   // 127.0.0.1:15672
/// await listener.stop()
/// ```
package final class ManagementListener: Sendable {
    package let host: String
    /// The port that it is bound to, never 0.
    package let port: Int
    package let isEncrypted: Bool
    /// A bare server is used instead of Hummingbird's `Application`, because that type's date cache would wake an idle
    /// process every second.
    private let server: Server<ManagementChannel>
    private let running: Task<Void, any Error>
    /// Removes the port from the listeners that the overview shows.
    private let unlist: @Sendable () -> Void

    /// "HOST:PORT".
    package var address: String { "\(host):\(port)" }

    /// Wraps a server whose port is open, and adds the port to the listeners that the overview shows.
    private init(
        host: String, port: Int, server: Server<ManagementChannel>, running: Task<Void, any Error>, node: String,
        isEncrypted: Bool, _ settings: ManagementSettings
    ) {
        self.host = host
        self.port = port
        self.server = server
        self.running = running
        self.isEncrypted = isEncrypted
        let scheme = isEncrypted ? "https" : "http"
        let protocolName = settings.servesOnlyMetrics ? "\(scheme)/prometheus" : scheme
        let listener = Listener(node: node, protocol: protocolName, ipAddress: host, port: port)
        settings.listeners.add(listener)
        unlist = { settings.listeners.remove(listener) }
    }

    /// Opens the port; 0 means any free one. An encrypted port speaks HTTPS, and needs ``ManagementSettings/tls``.
    ///
    /// - Throws: ``ManagementListenError`` if the port cannot be opened.
    package static func start(
        _ endpoint: any ServedEndpoint, host: String = "127.0.0.1", port: Int = 0,
        isEncrypted: Bool = false,
        settings: ManagementSettings = ManagementSettings()
    ) async throws -> ManagementListener {
        if isEncrypted, settings.tls == nil {
            throw ManagementListenError(host: host, port: port, reason: "HTTPS needs a certificate", isTaken: false)
        }
        let api = ManagementAPI(endpoint: endpoint, settings)
        let channel = ManagementChannel(settings: settings, tls: isEncrypted ? settings.tls : nil) {
            await api.respond(to: $0, from: $1, inviteBody: $2)
        }
        return try await start(channel, host: host, port: port, node: endpoint.address, settings)
    }

    static func start(
        _ channel: ManagementChannel, host: String, port: Int, node: String, _ settings: ManagementSettings
    )
        async throws -> ManagementListener
    {
        // The stream yields the port once the server listens. It finishes without one if the server ends before that.
        let (boundPorts, boundPortsContinuation) = AsyncStream<Int>.makeStream()
        let server = Server(
            childChannelSetup: channel,
            configuration: ServerConfiguration(address: .hostname(host, port: port)),
            onServerRunning: { boundPortsContinuation.yield($0.localAddress?.port ?? port) },
            eventLoopGroup: EventLoopGroupProvider.singleton.eventLoopGroup, logger: .silent)
        let running = Task {
            defer { boundPortsContinuation.finish() }
            try await server.run()
        }
        // Wait in a separate task. A cancelled caller would otherwise stop waiting and leave the port open.
        let boundPort = await Task(operation: { await boundPorts.first { _ in true } }).value
        if let port = boundPort {
            return ManagementListener(
                host: host, port: port, server: server, running: running, node: node,
                isEncrypted: channel.tls != nil, settings)
        }
        // The server ended without opening the port, so report why.
        do {
            try await running.value
            throw ManagementListenError(host: host, port: port, reason: "it closed at once", isTaken: false)
        } catch let error as IOError {
            let isTaken = error.errnoCode == EADDRINUSE
            throw ManagementListenError(
                host: host, port: port, reason: isTaken ? "it is in use" : "\(error)", isTaken: isTaken)
        }
    }

    /// Answers the current requests, accepts no more, and closes the port.
    package func stop() async {
        unlist()
        // Fails only if the port is closed already.
        try? await server.shutdownGracefully()
        _ = await running.result
    }
}

extension Logger {
    /// A logger that discards everything, so that Hummingbird's messages do not reach the console's terminal. Events
    /// for the log are reported through the callbacks of ``ManagementSettings``.
    static let silent = Logger(label: "warren.management") { _ in SwiftLogNoOpLogHandler() }
}

/// The port could not be opened.
package struct ManagementListenError: Error, Hashable, CustomStringConvertible {
    /// The address asked for.
    package let host: String
    /// The port asked for.
    package let port: Int
    package let reason: String
    /// Whether the port is already in use.
    package let isTaken: Bool

    package init(host: String, port: Int, reason: String, isTaken: Bool) {
        self.host = host
        self.port = port
        self.reason = reason
        self.isTaken = isTaken
    }

    package var description: String { "the management port \(host):\(port) cannot be opened: \(reason)" }
}
