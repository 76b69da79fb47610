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

        /// `port` must not be 0. `reservation` is an object that keeps the port reserved; it is only retained.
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

    /// One element for each port, so a node with both HTTP and HTTPS appears twice.
    private let nodes: [Node]
    private let settings: ManagementSettings
    private let trouble: @Sendable (String) -> Void
    /// The listener for each element of `nodes`; nil while its port is closed.
    private let listeners: Mutex<[ManagementListener?]>
    private let changesTask = Mutex<Task<Void, Never>?>(nil)

    private init(_ nodes: [Node], _ settings: ManagementSettings, _ trouble: @escaping @Sendable (String) -> Void) {
        self.nodes = nodes
        self.settings = settings
        self.trouble = trouble
        listeners = Mutex(Array(repeating: nil, count: nodes.count))
    }

    /// Opens the ports of all nodes. Afterwards a node's ports close when it ends, and reopen when it starts again.
    /// - Parameters:
    ///   - nodes: One element for each port. The HTTP ports must be in node order, and so must the HTTPS ports.
    ///   - settings: The settings that all ports share.
    ///   - changes: Reports each end and start of a node, by the node's zero-based index.
    ///   - trouble: Called with a message if a port cannot be reopened.
    /// - Throws: ``ManagementListenError`` if a port cannot be opened at the start; none is open then.
    package static func start(
        _ nodes: [Node], settings: ManagementSettings = ManagementSettings(),
        changes: AsyncStream<(node: Int, isAlive: Bool)>,
        trouble: @escaping @Sendable (String) -> Void = { _ in }
    ) async throws -> ClusterManagement {
        let management = ClusterManagement(nodes, settings, trouble)
        do {
            for index in nodes.indices { try await management.open(index) }
        } catch {
            await management.stop()
            throw error
        }
        let task = Task { [weak management] in
            for await change in changes { await management?.updatePorts(ofNode: change.node, isAlive: change.isAlive) }
        }
        management.changesTask.withLock { $0 = task }
        return management
    }

    /// "HOST:PORT" of each node for HTTP, open or not.
    package var addresses: [String] { portIndices(encrypted: false).map(address) }
    /// "HOST:PORT" of each node for HTTPS, open or not.
    package var encryptedAddresses: [String] { portIndices(encrypted: true).map(address) }

    private func address(_ index: Int) -> String { "\(nodes[index].host):\(nodes[index].port)" }

    /// The indices in `nodes` of the plain or the encrypted ports.
    private func portIndices(encrypted: Bool) -> [Int] { nodes.indices.filter { nodes[$0].isEncrypted == encrypted } }

    /// Opens the port at this index of `nodes`, unless it is open already.
    private func open(_ index: Int) async throws {
        guard listeners.withLock({ $0[index] }) == nil else { return }
        let node = nodes[index]
        let listener = try await ManagementListener.start(
            node.endpoint, host: node.host, port: node.port, isEncrypted: node.isEncrypted, settings: settings)
        listeners.withLock { $0[index] = listener }
    }

    private func close(_ index: Int) async {
        let listener = listeners.withLock { listeners in
            defer { listeners[index] = nil }
            return listeners[index]
        }
        await listener?.stop()
    }

    /// Opens or closes the HTTP and HTTPS ports of the node with this zero-based index.
    private func updatePorts(ofNode node: Int, isAlive: Bool) async {
        for isEncrypted in [false, true] {
            // This list is in node order. It is empty if the cluster has no ports of this kind.
            let ports = portIndices(encrypted: isEncrypted)
            if ports.indices.contains(node) { await updatePort(ports[node], isAlive: isAlive) }
        }
    }

    private func updatePort(_ index: Int, isAlive: Bool) async {
        guard isAlive else { return await close(index) }
        do {
            try await open(index)
        } catch {
            trouble("\(error)")
        }
    }

    /// Closes all ports.
    package func stop() async {
        // First end the task that reacts to the starts of nodes, so that it cannot reopen a port.
        let task = changesTask.withLock { $0 }
        task?.cancel()
        await task?.value
        for index in nodes.indices { await close(index) }
    }
}
