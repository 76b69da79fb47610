internal import Synchronization
internal import WarrenManagementModel

/// The management ports of a cluster's nodes. A port is open only while its node is alive.
package final class ClusterManagement: Sendable {
    /// A node's endpoint and one of its management addresses.
    package struct Node: Sendable {
        let endpoint: any ServedEndpoint
        let host: String
        let port: Int
        let isEncrypted: Bool
        /// Keeps the port reserved for this process while nothing listens on it.
        private let reservation: (any Sendable)?

        /// A node and its management address; the port must not be 0. `reservation` is kept as long as the port is
        /// needed.
        package init(
            endpoint: any ServedEndpoint, host: String, port: Int, isEncrypted: Bool = false,
            reservation: (any Sendable)? = nil
        ) {
            self.reservation = reservation
            self.endpoint = endpoint
            self.host = host
            self.port = port
            self.isEncrypted = isEncrypted
        }
    }

    private let nodes: [Node]
    private let settings: ManagementSettings
    private let trouble: @Sendable (String) -> Void
    private let listeners: Mutex<[ManagementListener?]>
    private let following = Mutex<Task<Void, Never>?>(nil)

    private init(_ nodes: [Node], _ settings: ManagementSettings, _ trouble: @escaping @Sendable (String) -> Void) {
        self.nodes = nodes
        self.settings = settings
        self.trouble = trouble
        listeners = Mutex(Array(repeating: nil, count: nodes.count))
    }

    /// Opens a port for each node, then follows `changes`: the node's index from 0, and whether it is alive. `trouble`
    /// is called with a message if a port cannot be opened again. `nodes` has the plain ports in the order of the
    /// nodes, and likewise the encrypted ones.
    /// - Throws: ``ManagementListenError`` if a port cannot be opened at the start; none is open then.
    package static func start(
        _ nodes: [Node], settings: ManagementSettings = ManagementSettings(),
        changes: AsyncStream<(node: Int, isAlive: Bool)>,
        trouble: @escaping @Sendable (String) -> Void = { _ in }
    ) async throws -> ClusterManagement {
        let management = ClusterManagement(nodes, settings, trouble)
        do {
            for place in nodes.indices { try await management.open(place) }
        } catch {
            await management.stop()
            throw error
        }
        let task = Task { [weak management] in
            for await change in changes { await management?.follow(change.node, isAlive: change.isAlive) }
        }
        management.following.withLock { $0 = task }
        return management
    }

    /// "HOST:PORT" of each node for HTTP, open or not.
    package var addresses: [String] { places(encrypted: false).map(address) }
    /// Likewise for HTTPS.
    package var encryptedAddresses: [String] { places(encrypted: true).map(address) }

    private func address(_ place: Int) -> String { "\(nodes[place].host):\(nodes[place].port)" }

    /// The places of the ports of one kind, node by node.
    private func places(encrypted: Bool) -> [Int] { nodes.indices.filter { nodes[$0].isEncrypted == encrypted } }

    private func open(_ place: Int) async throws {
        guard listeners.withLock({ $0[place] }) == nil else { return }
        let node = nodes[place]
        let listener = try await ManagementListener.start(
            node.endpoint, host: node.host, port: node.port, isEncrypted: node.isEncrypted, settings: settings)
        listeners.withLock { $0[place] = listener }
    }

    private func close(_ place: Int) async {
        let listener = listeners.withLock { listeners in
            defer { listeners[place] = nil }
            return listeners[place]
        }
        await listener?.stop()
    }

    private func follow(_ node: Int, isAlive: Bool) async {
        for places in [places(encrypted: false), places(encrypted: true)] where places.indices.contains(node) {
            await settle(places[node], isAlive: isAlive)
        }
    }

    private func settle(_ place: Int, isAlive: Bool) async {
        guard isAlive else { return await close(place) }
        do {
            try await open(place)
        } catch {
            trouble("\(error)")
        }
    }

    /// Closes all ports.
    package func stop() async {
        following.withLock { $0 }?.cancel()
        await following.withLock { $0 }?.value
        for place in nodes.indices { await close(place) }
    }
}
