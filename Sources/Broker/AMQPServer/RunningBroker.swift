internal import NIOCore
internal import NIOPosix
package import WarrenEngine
package import WarrenJournal
internal import WarrenPOSIX

/// A broker node that runs in this process, with its event loop, AMQP ports and management endpoint.
///
/// ```swift
/// let broker = try await RunningBroker.start()
/// print(broker.amqpAddress)   // 127.0.0.1:5672
/// try await broker.stop()
/// ```
package final class RunningBroker: Sendable {
    private let driver: NodeDriver
    private let group: MultiThreadedEventLoopGroup
    private let listeners: [AMQPListener]
    package let endpoint: EmbeddedEndpoint
    /// What recovery found in the data directory; nil without one.
    package let recovered: RecoverySummary?

    private init(
        driver: NodeDriver, group: MultiThreadedEventLoopGroup, listeners: [AMQPListener], endpoint: EmbeddedEndpoint,
        recovered: RecoverySummary?
    ) {
        self.driver = driver
        self.group = group
        self.listeners = listeners
        self.endpoint = endpoint
        self.recovered = recovered
    }

    /// Starts a node on its own thread and opens its AMQP port. A `port` of 0 means any free port, and nil means none.
    /// `amqps` opens an additional port with TLS. If `data` is given, the node recovers from that directory and keeps
    /// its durable state there. Otherwise nothing is stored.
    /// - Throws: `ListenError` if the port cannot be opened and `StorageError` if the directory cannot be used; nothing
    ///   is left running then.
    package static func start(
        _ configuration: NodeConfiguration = NodeConfiguration(seed: .random(in: .min ... .max)),
        host: String = "127.0.0.1", plainHost: String? = nil, port: Int? = 0, amqps: AMQPSPort? = nil,
        data: DataOptions? = nil,
        progress: @escaping @Sendable (DataDirectory.Progress) -> Void = { _ in }
    ) async throws -> RunningBroker {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let driver = NodeDriver(eventLoop: group.any())
        do {
            let boxed = UncheckedSendable(configuration)
            let recovered = try await driver.eventLoop.submit {
                try driver.start(boxed.value, data: data, progress: progress)
            }.get()
            var listeners: [AMQPListener] = []
            if let port {
                listeners.append(try await .open(host: plainHost ?? host, port: port, tls: nil, driver: driver))
            }
            if let amqps {
                listeners.append(try await .open(host: host, port: amqps.number, tls: amqps.tls, driver: driver))
            }
            return RunningBroker(
                driver: driver, group: group, listeners: listeners,
                endpoint: EmbeddedEndpoint(
                    loop: driver, address: configuration.name,
                    listeners: listeners.map { $0.description(node: configuration.name) }),
                recovered: recovered)
        } catch {
            try? await group.shutdownGracefully()
            throw error
        }
    }

    private var plainListener: AMQPListener? { listeners.first { !$0.isEncrypted } }

    /// Where AMQP clients connect, as "HOST:PORT"; nil without a port.
    package var amqpAddress: String? { plainListener.map { "\($0.host):\($0.port)" } }
    /// Where AMQP clients connect with TLS, as "HOST:PORT"; nil without such a port.
    package var amqpsAddress: String? { listeners.first(where: \.isEncrypted).map { "\($0.host):\($0.port)" } }
    /// The AMQP port; nil without one.
    package var amqpPort: Int? { plainListener?.port }
    /// The node's loop, on which code in this process can open connections without a socket.
    package var loop: any NodeLoop { driver }

    /// Returns the duration of the longest tick in nanoseconds, not counting time in which other programs had the
    /// processor. Pass `reset` to start a new measurement. The result is 0 until the first one has been started.
    package func longestTick(reset: Bool = false) async throws -> UInt64 {
        try await driver.eventLoop.submit { [driver] in
            let longest = driver.meter.longest ?? 0
            if reset { driver.measureTicks() }
            return longest
        }.get()
    }

    /// Waits until the disk fails; the broker is useless then and should be stopped. Nil if the broker ends first.
    package func storageFailure() async -> StorageError? { await driver.awaitStorageFailure() }

    /// Closes the ports and all connections and ends the node. Its data directory, if any, keeps the durable state.
    package func stop() async throws {
        for listener in listeners { try await listener.channel.close() }
        try await driver.stop()
        try await group.shutdownGracefully()
    }
}

/// Moves a value to the event loop that will own it. Safe, because no other thread uses the value.
private struct UncheckedSendable<Value>: @unchecked Sendable {
    let value: Value
    init(_ value: Value) { self.value = value }
}
