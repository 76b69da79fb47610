internal import Dispatch
internal import NIOCore
internal import Synchronization
internal import WarrenAMQPServer
package import WarrenEngine
package import WarrenJournal
internal import WarrenManagementModel

/// A cluster of nodes running in this process. Each node has its own thread, AMQP port and directory; the links between
/// nodes can be cut.
///
/// ```swift
/// let cluster = try await RunningCluster.start(ClusterOptions(nodes: 3))
/// print(cluster.amqpAddresses)   // ["127.0.0.1:40001", "127.0.0.1:40002", "127.0.0.1:40003"]
/// try await cluster.inject(.node("warren1@localhost", .crash))
/// try await cluster.stop()
/// ```
///
/// Nodes serve only while a majority is up and linked. A node in a minority closes its port and its clients'
/// connections until it is part of a majority again.
package final class RunningCluster: Sendable {
    let nodes: [LocalNode]
    let links: ClusterLinks
    let inboxes: [PeerInbox]
    let options: ClusterOptions
    let timeline = ClusterEvents()
    /// Held while a fault is injected, a node with a failed disk is ended or the cluster stops, so that these never
    /// overlap.
    let changeLock = AsyncLock()
    /// Fires whenever a node's state changes.
    let changes = ChangeSignal()
    private let directory: ClusterDirectory
    private let temporaryDirectory: TemporaryDataDirectory?
    private let hasStopped = Mutex(false)
    /// Whether the cluster has finished starting. A node that starts after that was restarted by a user, so the
    /// timeline marks its start as injected.
    private let hasStarted = Mutex(false)
    private let nodesThatHaveServed = Mutex<Set<String>>([])
    private let (nodeChanges, nodeChangesContinuation) = AsyncStream<(node: Int, isAlive: Bool)>.makeStream()
    private let trouble: @Sendable (String) -> Void
    /// Returns the message totals of Warren's own publishers and consumers, for the timeline. Set by `countClients`.
    let clients = Mutex<(@Sendable () -> ClusterTimeline.Clients)?>(nil)
    /// Awaited before each fault is injected.
    let prepareForFault = Mutex<(@Sendable () async -> Void)?>(nil)
    /// Serializes changes to the watched queues, so that all nodes watch the same ones.
    let watchLock = AsyncLock()
    /// For each watched queue, the time since which all nodes have been recording its confirms.
    let watchedSince = Mutex<[QueueID: Instant]>([:])
    private let summaries = Mutex<[RecoverySummary]>([])

    /// Prepares the data directory, reserves the ports and creates the nodes and their links. No node is started yet.
    private init(
        _ options: ClusterOptions, _ template: NodeConfiguration, trouble: @escaping @Sendable (String) -> Void
    ) throws {
        self.options = options
        self.trouble = trouble
        temporaryDirectory = options.data == nil ? try TemporaryDataDirectory() : nil
        let data = options.data ?? DataOptions(path: temporaryDirectory?.path ?? "")
        do {
            var template = template
            if options.data == nil { template.segmentBytes = min(template.segmentBytes, Self.temporarySegmentBytes) }
            directory = try ClusterDirectory(
                path: data.path, members: options.names.map(LocalNodeSettings.directoryName))
            let settings = LocalNodeSettings(
                template: template, names: options.names, directory: directory, data: data)
            // Reserve all ports before any node starts its thread, so that a taken port leaves no thread behind.
            let ports = try options.names.indices.map(options.reservePorts(of:))
            nodes = options.names.enumerated().map { index, name in
                LocalNode(UInt32(index + 1), name: name, ports: ports[index], settings: settings)
            }
        } catch {
            temporaryDirectory?.remove()
            throw error
        }
        inboxes = nodes.map { node in PeerInbox(nodes: options.nodes) { [unowned node] in node.wake() } }
        links = ClusterLinks(inboxes)
    }

    /// The maximum journal segment size for a cluster with a temporary directory. It is small to save disk space.
    private static let temporarySegmentBytes = 4 << 20

    /// Starts all nodes and returns once each of them serves. `template` configures every node, except for name,
    /// storage and seed. `trouble` is called with a message when a node fails.
    /// - Throws: `ListenError` if a port cannot be opened and `StorageError` if a directory cannot be used; nothing is
    ///   left running then.
    package static func start(
        _ options: ClusterOptions = ClusterOptions(),
        template: NodeConfiguration = NodeConfiguration(seed: .random(in: .min ... .max)),
        trouble: @escaping @Sendable (String) -> Void = { _ in },
        progress: @escaping @Sendable (DataDirectory.Progress) -> Void = { _ in }
    ) async throws -> RunningCluster {
        precondition((2...ClusterOptions.maxNodes).contains(options.nodes), "a cluster has 2 to 7 nodes")
        precondition(options.port != nil || options.amqps != nil, "a cluster has a port, with TLS or without")
        let cluster = try RunningCluster(options, template, trouble: trouble)
        do {
            for node in cluster.nodes {
                cluster.observeStateAndDisk(of: node)
                try await cluster.startNode(node, progress: progress)
            }
            try cluster.checkMajority()
            try await cluster.waitUntilListening()
            // From now on, a node whose journal is missing counts as having lost it, not as new.
            try cluster.directory.markFirstStartComplete()
        } catch {
            try? await cluster.stop()
            throw error
        }
        cluster.hasStarted.withLock { $0 = true }
        return cluster
    }

    /// Waits until each node has opened its ports or has failed.
    /// - Throws: `ListenError` for the first node that has failed.
    private func waitUntilListening() async throws {
        await changes.wait {
            nodes.allSatisfy { $0.state.isListening || $0.state.listenFailure != nil || $0.state.phase == .dead }
        }
        guard let failedNode = nodes.first(where: { !$0.state.isListening }) else { return }
        if let failure = failedNode.state.listenFailure { throw failure }
        // The node has neither open ports nor an error about them, so it is dead.
        let port = failedNode.ports[0].reserved
        throw ListenError(
            host: port.host, port: port.port, isTaken: false, reason: "the node has ended: its disk has failed")
    }

    /// Throws if half of the nodes or more have lost the cluster's metadata. Such nodes cannot vote, so the others
    /// would wait for a majority forever.
    private func checkMajority() throws(StorageError) {
        let damagedNodes = zip(options.names, recovered).filter { _, summary in summary.lostMetadata > 0 }
        let isMajorityIntact = 2 * damagedNodes.count < options.nodes
        if isMajorityIntact { return }
        let names = damagedNodes.map { name, _ in LocalNodeSettings.directoryName(name) }.joined(separator: ", ")
        throw StorageError(
            "\(directory.path) cannot be started: a damaged node gets what the cluster has agreed upon from the "
                + "others, and for that more than half must be whole. Restore from a copy: \(names).")
    }

    private func observeStateAndDisk(of node: LocalNode) {
        node.changed = { [unowned self, unowned node] before, now in nodeChanged(node, before, now) }
        node.diskFailed = { [weak self, unowned node] error in
            guard let self else { return }
            trouble("\(node.name): \(error.description)")
            Task { await self.diskFailed(node) }
        }
    }

    /// Starts a node, records what was recovered from its journal, and announces the start on the `changesOfNodes`
    /// stream.
    func startNode(
        _ node: LocalNode, progress: @escaping @Sendable (DataDirectory.Progress) -> Void = { _ in }
    ) async throws {
        let summary = try await node.start(links, inboxes, progress: progress)
        if let summary { summaries.withLock { $0.append(summary) } }
        nodeChangesContinuation.yield((node: Int(node.number) - 1, isAlive: true))
    }

    /// Announces on the `changesOfNodes` stream that a node has ended.
    func announceEnd(of node: LocalNode) {
        nodeChangesContinuation.yield((node: Int(node.number) - 1, isAlive: false))
    }

    /// Called on a node's event loop after each update of its state. Reports a new failure to open a port, updates the
    /// timeline, and wakes the tasks that wait for a change.
    private func nodeChanged(_ node: LocalNode, _ before: LocalNode.View, _ now: LocalNode.View) {
        if let failure = now.listenFailure, failure != before.listenFailure { trouble("\(node.name): \(failure)") }
        let isClusterStopping = hasStopped.withLock { $0 }
        if !isClusterStopping, now.phase == .running {
            recordInTimeline(changeOf: node, from: before, to: now)
        }
        changes.fire()
    }

    /// Records that a running node has just started, has begun to serve, or has stopped serving because it is in a
    /// minority.
    private func recordInTimeline(changeOf node: LocalNode, from before: LocalNode.View, to now: LocalNode.View) {
        if before.phase == .dead {
            let isRestartByUser = hasStarted.withLock { $0 }
            timeline.record(.nodeUp, node.name, isInjected: isRestartByUser, text: "started")
        }
        if now.isServing, !before.isServing {
            let isFirstTime = nodesThatHaveServed.withLock { $0.insert(node.name).inserted }
            // An event without a text is shown as "is back in service".
            timeline.record(.nodeServing, node.name, text: isFirstTime ? "accepts clients" : "")
        }
        let hasStoppedServing = before.isServing && !now.isServing
        if hasStoppedServing, now.isInMinority { timeline.record(.minority, node.name) }
    }

    /// Ends a node whose disk has failed: it cannot take part in the cluster any more.
    private func diskFailed(_ node: LocalNode) async {
        await changeLock.acquire()
        defer { changeLock.release() }
        let isClusterStopped = hasStopped.withLock { $0 }
        guard !isClusterStopped, node.state.phase != .dead else { return }
        await crash(node, losesPower: false)
        timeline.record(.nodeDown, node.name, text: "its disk failed")
    }

    // MARK: Addresses and endpoints

    /// Where AMQP clients connect, as "HOST:PORT", node by node. A port is closed while its node does not serve.
    package var amqpAddresses: [String] { nodes.flatMap(\.ports).filter { !$0.isEncrypted }.map(\.address) }

    /// Where AMQP clients connect with TLS, in the same form as ``amqpAddresses``.
    package var amqpsAddresses: [String] { nodes.flatMap(\.ports).filter(\.isEncrypted).map(\.address) }

    package var names: [String] { options.names }

    /// What recovery found in the directories, at the start of the cluster and at each later start of a node.
    package var recovered: [RecoverySummary] { summaries.withLock { $0 } }

    /// A stream with an element for each start or end of a node: the node's zero-based index, and whether it is alive.
    /// A paused node counts as alive. Only one task may read the stream, which finishes when the cluster stops.
    package func changesOfNodes() -> AsyncStream<(node: Int, isAlive: Bool)> { nodeChanges }

    /// The management endpoint of a node, numbered from 1; it answers while that node runs.
    package func endpoint(of number: Int) -> EmbeddedEndpoint {
        let node = nodes[number - 1]
        return EmbeddedEndpoint(loop: node, address: node.name, cluster: self)
    }

    /// A management endpoint that sends each request to a serving node, or to any running node if none is serving.
    package var endpoint: EmbeddedEndpoint {
        EmbeddedEndpoint(loop: AnyNodeLoop(nodes: nodes), address: "warren", cluster: self)
    }

    // MARK: Stopping

    /// Shuts all nodes down, even paused or isolated ones, and removes the temporary directory if there is one.
    /// Stopping again does nothing.
    package func stop() async throws {
        await changeLock.acquire()
        defer { changeLock.release() }
        let wasStopped = hasStopped.withLock { exchange(&$0, with: true) }
        if wasStopped { return }
        // Stop every node even if one of them fails, and throw the first error at the end.
        var firstFailure: (any Error)?
        for node in nodes {
            do { try await stop(node) } catch { firstFailure = firstFailure ?? error }
        }
        for node in nodes { try? await node.group.shutdownGracefully() }
        nodeChangesContinuation.finish()
        temporaryDirectory?.remove()
        if let firstFailure { throw firstFailure }
    }

    /// Shuts a node down, unless it is dead.
    func stop(_ node: LocalNode) async throws {
        guard node.state.phase != .dead else { return }
        defer {
            links.ended(node.number, isGraceful: true)
            announceEnd(of: node)
        }
        try await node.stop()
    }

    /// Ends a node as if its process had died, or its machine had lost power. Returns an error if simulating the power
    /// loss on the node's files failed.
    @discardableResult
    func crash(_ node: LocalNode, losesPower: Bool) async -> StorageError? {
        let files = await node.crash()
        // The other nodes see their links close at once.
        links.ended(node.number)
        defer { announceEnd(of: node) }
        guard let files else { return nil }
        // A power loss leaves a random part of an unfinished write on the disk.
        let tornBytes = Int.random(in: 0...Self.maxTornBytes)
        // Closing the files blocks, so it is done on a dispatch queue.
        return await withCheckedContinuation { continuation in
            DispatchQueue.global().async {
                do throws(StorageError) {
                    if losesPower { try files.losePower(torn: tornBytes) } else { files.crash() }
                    continuation.resume(returning: nil)
                } catch {
                    continuation.resume(returning: error)
                }
            }
        }
    }

    /// The maximum number of bytes of an unfinished write that survive a power loss.
    private static let maxTornBytes = 8192
}

/// Forwards work to the node that is best able to answer. That is a serving node, or else a running node that has
/// served before, or else any running node.
struct AnyNodeLoop: NodeLoop {
    let nodes: [LocalNode]

    private var bestNode: LocalNode? {
        if let serving = nodes.first(where: { $0.state.phase == .running && $0.state.isServing }) { return serving }
        if let formerlyServing = nodes.first(where: \.state.knowsObjects) { return formerlyServing }
        return nodes.first { $0.state.phase == .running }
    }

    func perform(_ work: @escaping @Sendable (Node?) -> Void) {
        guard let bestNode else { return work(nil) }
        bestNode.perform(work)
    }

    func ask<Value: Sendable>(
        _ work: @escaping @Sendable (Node, _ reply: @escaping @Sendable (Value?) -> Void) -> Void
    ) async -> Value? {
        await bestNode?.ask(work)
    }
}
