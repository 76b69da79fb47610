package import WarrenManagementModel

/// Synchronises mirrors on request.
extension EmbeddedEndpoint: MirrorSynchronising {
    /// Begins to copy the queue's messages to the mirrors that lack them.
    /// - Throws: `notFound` if there is no such queue; `unreachable` if the node has stopped.
    package func synchroniseMirrors(vhost: String, queue: String) async throws(EndpointError) {
        try await runOnLeader(of: queue, vhost) { $0.askForSync() }
    }

    /// Stops copying the queue's messages to its unsynchronised mirrors.
    /// - Throws: `notFound` if there is no such queue; `unreachable` if the node has stopped.
    package func cancelSynchronisation(vhost: String, queue: String) async throws(EndpointError) {
        try await runOnLeader(of: queue, vhost) { $0.cancelSync() }
    }

    /// Runs `work` on the node that leads a mirrored queue. Does nothing if the queue exists but is not mirrored.
    private func runOnLeader(
        of name: String, _ vhost: String, _ work: @escaping @Sendable (MirrorLeader) -> Void
    ) async throws(EndpointError) {
        let leaderLoop = try await home(of: name, vhost)
        let isFound: Bool = try await ask(leaderLoop) { node, reply in
            let queue = node.topology.virtualHosts[vhost]?.queuesByName[name]
            if let leader = queue?.mirrorLeader { work(leader) }
            reply(queue != nil)
        }
        guard isFound else { throw .notFound(Self.title(queue: name, vhost)) }
    }
}
