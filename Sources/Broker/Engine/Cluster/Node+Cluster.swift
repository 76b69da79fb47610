internal import DequeModule
internal import WarrenAMQP

/// A node as a member of a cluster.
extension Node {
    /// Whether clients may use the node. A member of a cluster serves them only once its metadata has caught up.
    package var isServing: Bool { cluster?.isServing ?? true }

    /// Whether the node is a member of a cluster and cannot reach a majority of the nodes, itself included.
    package var isInMinority: Bool {
        guard let cluster else { return false }
        return !cluster.hasMajority
    }

    /// Handles the bytes of one `ClusterTransport.send` of another node. Call `tick` afterwards.
    package func receive(fromPeer peer: UInt32, bytes: UnsafeRawBufferPointer, now: Instant) {
        advance(to: now)
        cluster?.receive(bytes, from: peer)
    }

    /// Tells the node that its link to `peer` was opened. Call `tick` afterwards.
    package func linkOpened(_ peer: UInt32, now: Instant) {
        advance(to: now)
        cluster?.linkOpened(peer)
    }

    /// Tells the node that its link to `peer` was lost or replaced, so bytes in transit may be lost. Call `tick`
    /// afterwards.
    package func linkReset(_ peer: UInt32, now: Instant) {
        advance(to: now)
        cluster?.linkReset(peer)
    }

    /// Tells the node that `peer` has shut down gracefully and closed its links. The peer will be back with all its
    /// data. Call `tick` afterwards.
    package func peerStopped(_ peer: UInt32, now: Instant) {
        advance(to: now)
        cluster?.peerStopped(peer)
    }

    package var leadsMetadata: Bool { cluster?.metadata.replica.isLeader ?? false }

    /// The node's number in the cluster, from 1.
    var number: UInt32 { configuration.cluster?.node ?? 1 }

    /// The wall clock time in milliseconds since 1970, derived from the node's own clock.
    var wallMilliseconds: UInt64 { (now.nanoseconds &+ configuration.clockOffset) / 1_000_000 }

    /// Converts a wall clock time, in milliseconds since 1970, to nanoseconds on the node's own clock. A time outside
    /// the range of that clock becomes 0 or `UInt64.max`.
    func nanoseconds(ofWall milliseconds: UInt64) -> UInt64 {
        let (nanoseconds, didOverflow) = milliseconds.multipliedReportingOverflow(by: 1_000_000)
        guard !didOverflow else { return .max }
        return nanoseconds > configuration.clockOffset ? nanoseconds - configuration.clockOffset : 0
    }

    /// When a tick is due even if nothing happens.
    var earliestDeadline: Instant? {
        // A single node has Raft groups too if it has quorum queues. They do no work after a disk failure.
        let hasRaftGroups = cluster != nil || !replicas.all.isEmpty
        guard hasRaftGroups, storageFailure == nil else { return timers.nextDeadline }
        let deadlines = [
            timers.nextDeadline, cluster?.nextDeadline, replicas.nextDeadline.map { Instant(nanoseconds: $0) },
        ]
        return deadlines.compactMap { $0 }.min()
    }

    /// Called when the node has lost the majority. Closes all client connections, and fails the waiting requests of the
    /// management API. Clients get the same error as from a RabbitMQ node that pauses (`rabbit_reader`: connections end
    /// when the application stops).
    func closeClientConnections() {
        for connection in sortedConnections {
            connection.fail(.brokerStops)
            noteDirty(connection)
        }
        let (requestNumbers, proposalNumbers) = work.removeControlRequests()
        for number in requestNumbers { answerControl(number, .failed(.lostMajority(configuration.name))) }
        for number in proposalNumbers { answerControl(number, .failed(.notServing(configuration.name))) }
        wakeUnlessTicking()
    }

    /// Ends the node as if it had crashed. Its files and sockets are already gone, so this only closes its connections
    /// and answers callers in this process.
    package func abandon(now: Instant) {
        self.now = now
        isShuttingDown = true
        for connection in sortedConnections {
            let transport = connection.transport
            connection.close()
            transport?.update(connection)
            connection.transport = nil
        }
        failRequests()
        wake = nil
        onStorageFailure = nil
    }

    /// The latest incarnation of `node` that still has a transient queue; nil if the node has no transient queues.
    func lastTransientHome(on node: UInt32) -> QueueHome? {
        var latestHome: QueueHome?
        for queue in topology.queues.slots {
            guard let queue, !queue.isDurable, let home = queue.home, home.node == node else { continue }
            if let latest = latestHome, latest.incarnation >= home.incarnation { continue }
            latestHome = home
        }
        return latestHome
    }

    /// Removes the transient queues of a node's earlier incarnations, after the node has gone down or restarted
    /// (RabbitMQ, "Clustering": transient queues are deleted with their node).
    func removeTransientQueues(of node: UInt32, before incarnation: UInt64) {
        for host in topology.sortedVirtualHosts {
            for queue in host.queuesByName.values.sorted(by: { $0.id < $1.id }) where !queue.isDurable {
                guard let home = queue.home, home.node == node, home.incarnation < incarnation
                else { continue }
                host.removeQueue(queue.name)
                topology.invalidateRoutes()
                _ = retire(queue)
            }
        }
    }
}

extension ProtocolException {
    /// The error that RabbitMQ sends to clients when the broker stops or pauses.
    static var brokerStops: ProtocolException {
        ProtocolException(.connectionForced, "broker forced connection closure with reason 'shutdown'")
    }

    /// The error for a change that was in progress when this node lost the majority. The other nodes may still commit
    /// the change.
    static func lostMajority(_ node: String) -> ProtocolException {
        ProtocolException(.connectionForced, "node '\(node)' cannot reach a majority of its cluster any more")
    }

    /// The error for a change that the control plane requests while this node cannot reach a majority or has not caught
    /// up with it.
    static func notServing(_ node: String) -> ProtocolException {
        ProtocolException(
            .internalError, "node '\(node)' cannot reach a majority of its cluster, or has not caught up with it yet")
    }
}
