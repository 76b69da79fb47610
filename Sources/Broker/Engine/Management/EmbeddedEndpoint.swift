internal import WarrenAMQP
package import WarrenManagementModel

/// The management endpoint of a node in this process: the same calls as for a remote broker, without a socket.
///
/// A listing is collected on the node's loop over several ticks; sorting and paging happen here. In a cluster the
/// endpoint asks all nodes in parallel for their part, and sends a change to the node that can carry it out. A node
/// whose metadata has not caught up since its start is treated as stopped, except by `nodes`, `condition` and
/// `figures`.
package struct EmbeddedEndpoint: Inspecting, Administering {
    let loop: any NodeLoop
    /// The node's cluster; nil for a single node.
    let cluster: (any ClusterAccess)?
    /// The endpoint's name on the screen.
    package let address: String
    /// Where a single node accepts clients.
    let listeners: [Listener]
    /// The user that the endpoint acts for; nil for the program that runs the broker, which may do everything.
    var account: Account?
    /// Called after each purge through this endpoint, with the names of the vhost and the queue.
    package var onPurge: (@Sendable (_ vhost: String, _ name: String) -> Void)?

    /// Creates the endpoint of the node that runs on `loop`. Pass `cluster` for a member of a cluster, and `listeners`
    /// for a single node.
    package init(
        loop: any NodeLoop, address: String, cluster: (any ClusterAccess)? = nil,
        listeners: [Listener] = []
    ) {
        self.loop = loop
        self.listeners = listeners
        self.cluster = cluster
        self.address = address
    }

    /// The features that the embedded engine supports.
    /// - Throws: Never.
    package func capabilities() async throws(EndpointError) -> EndpointCapabilities {
        var capabilities = EndpointCapabilities.embedded(version: NodeConfiguration.version)
        capabilities.injectsFaults = cluster?.injectsFaults ?? false
        capabilities.recordsTimeline = cluster != nil
        return capabilities
    }

    /// The broker's totals and message rates, summed over all nodes.
    /// - Throws: `unreachable` if the node has stopped.
    package func overview() async throws(EndpointError) -> Overview {
        let (baseOverview, parts, _) = try await askAboutObjects { node, reply in
            var totals = QueueSums()
            node.visitQueues(
                { queue in
                    let isVisible = account?.sees(vhost: queue.virtualHost.name) ?? true
                    if isVisible { totals.add(queue) }
                },
                finished: { reply(node.overview(totals)) })
        }
        return restrictedToAccount(combined(baseOverview, parts))
    }

    /// The single node, or all nodes of the cluster.
    /// - Throws: `unreachable` if the node has stopped.
    package func nodes() async throws(EndpointError) -> [NodeInfo] {
        guard let cluster else { return try await ask { node, reply in reply([node.nodeInfo()]) } }
        return try await nodes(of: cluster)
    }

    /// One queue with its consumers.
    /// - Throws: `notFound` if there is no such queue; `unreachable` if the node has stopped.
    package func queue(vhost: String, name: String) async throws(EndpointError) -> QueueInfo {
        let localInfo = try await queue(vhost: vhost, name: name, on: loop)
        // A missing `state` means that the queue's contents are on another node, which must be asked instead.
        guard localInfo.state == nil, let cluster else { return localInfo }
        if localInfo.type == .quorum {
            return try await quorumQueue(localInfo.id) ?? Self.withUnknownContents(localInfo, isUp: false)
        }
        guard let home = localInfo.node else { return localInfo }
        return try await queue(localInfo, at: home, in: cluster)
    }

    /// A queue as one node describes it.
    func queue(
        vhost: String, name: String, on loop: any NodeLoop
    ) async throws(EndpointError) -> QueueInfo {
        // A plain nil would tell `ask` that the node has stopped, so a missing queue is reported as `.some(nil)`.
        let answer: QueueInfo?? = try await ask(loop) { node, reply in
            guard let queue = node.topology.virtualHosts[vhost]?.queuesByName[name] else { return reply(.some(nil)) }
            reply(.some(node.info(of: queue)))
        }
        guard case .some(.some(let info)) = answer else {
            throw .notFound(Self.title(queue: name, vhost))
        }
        return info
    }

    /// Declares a queue. As in AMQP, line breaks are removed from its name.
    /// - Throws: `EndpointError.refused` with the engine's error message.
    package func declareQueue(
        vhost: String, name: String, settings: QueueSettings
    ) async throws(EndpointError) {
        let name = name.withoutLineFeeds
        let resource = Self.title(queue: name, vhost)
        try Self.check(name: name, of: resource)
        let definition = QueueDefinition(
            isDurable: settings.durable, isAutoDelete: settings.autoDelete,
            arguments: try FieldTable(settings.arguments, about: resource))
        // If the caller names a node for the queue, the declaration is made on that node.
        let requestedLoop = settings.node.flatMap(reachableLoop)
        if let node = settings.node, node != address, requestedLoop == nil {
            throw .refused(resource, reason: "Node \(node) could not be contacted")
        }
        _ = try await carryOut(
            .declareQueue(name: name, settings: definition, passive: false), in: vhost, about: resource,
            on: requestedLoop)
    }

    /// Deletes a queue with its messages.
    /// - Throws: `EndpointError.refused` with the engine's error message.
    package func deleteQueue(
        vhost: String, name: String, ifEmpty: Bool, ifUnused: Bool
    ) async throws(EndpointError) {
        // This throws if the queue does not exist. The deletion alone would succeed in that case.
        _ = try await queue(vhost: vhost, name: name)
        _ = try await carryOut(
            .deleteQueue(name: name, ifUnused: ifUnused, ifEmpty: ifEmpty), in: vhost,
            about: Self.title(queue: name, vhost), on: try await home(of: name, vhost))
    }

    /// Removes the ready messages of a queue and says how many there were.
    /// - Throws: `notFound` if there is no such queue; `refused` with the engine's error message.
    package func purgeQueue(vhost: String, name: String) async throws(EndpointError) -> Int? {
        let count = try await carryOut(
            .purgeQueue(name: name), in: vhost, about: Self.title(queue: name, vhost),
            on: try await home(of: name, vhost))
        onPurge?(vhost, name)
        return count
    }

    // MARK: Asking a node's loop

    /// Runs `work` on the endpoint's own node, or on `other` if it is given, and returns its reply. A node that is
    /// still starting is only asked if `evenStarting` is set, because its metadata is missing or outdated.
    ///
    /// A reply of nil means that the node has stopped, and makes this throw. To answer with an optional value that is
    /// nil, `work` must call `reply(.some(nil))`.
    func ask<Value: Sendable>(
        _ other: (any NodeLoop)? = nil, evenStarting: Bool = false,
        _ work: @escaping @Sendable (Node, _ reply: @escaping @Sendable (Value?) -> Void) -> Void
    ) async throws(EndpointError) -> Value {
        let answer: Result<Value, EndpointError>? = await (other ?? loop).ask { node, reply in
            let isStarting = node.cluster?.hasServed == false
            if isStarting, !evenStarting { return reply(.failure(startingError)) }
            work(node) { value in reply(value.map(Result.success)) }
        }
        guard let answer else { throw stoppedError }
        return try answer.get()
    }

    var stoppedError: EndpointError { .unreachable(address, reason: "the node has stopped") }
    var startingError: EndpointError { .unreachable(address, reason: "the node is starting, and waits for a majority") }

    /// Checks the user's permissions, and then carries out a request on the endpoint's own node or on `other`. Returns
    /// the number of removed messages after a purge or a deletion. `resource` names the affected object in errors.
    func carryOut(
        _ request: NodeRequest, in vhost: String, about resource: String, on other: (any NodeLoop)? = nil
    ) async throws(EndpointError) -> Int? {
        try await permit(request, in: vhost, about: resource)
        return try await outcome(about: resource, on: other) { node, completed in
            node.request(request, in: vhost, completed: completed)
        }
    }

    /// Runs `work` on the endpoint's own node or on `other`, and waits for its answer. Returns the number of removed
    /// messages, if the answer has one. `resource` names the affected object in errors.
    func outcome(
        about resource: String, on other: (any NodeLoop)? = nil,
        of work: @escaping @Sendable (Node, _ completed: @escaping (NodeAnswer) -> Void) -> Void
    ) async throws(EndpointError) -> Int? {
        let outcome: Outcome = try await ask(other) { node, reply in
            work(node) { answer in
                switch answer {
                case .failed(let exception): reply(.failed(replyCode: exception.code.rawValue, text: exception.text))
                case .removed(let count): reply(.done(removedCount: count))
                default: reply(.done(removedCount: nil))
                }
            }
        }
        switch outcome {
        case .done(let count):
            return count
        case .failed(ReplyCode.connectionForced.rawValue, _):
            // This is not a refusal, because the other nodes may have the change and commit it later.
            throw .server(status: 503, reason: "the node stopped or lost its majority before the change was confirmed")
        case .failed(let code, let text):
            // AMQP reports a vhost that does not exist as `NOT_ALLOWED`.
            let isMissing = code == ReplyCode.notFound.rawValue || code == ReplyCode.notAllowed.rawValue
            throw isMissing ? .notFound(resource) : .refused(resource, reason: text)
        }
    }

    private enum Outcome: Sendable {
        case done(removedCount: Int?)
        case failed(replyCode: UInt16, text: String)
    }

    static func title(queue name: String, _ vhost: String) -> String { "queue '\(name)' in vhost '\(vhost)'" }
    static func title(exchange name: String, _ vhost: String) -> String { "exchange '\(name)' in vhost '\(vhost)'" }

    /// Refuses a name that is empty, too long or reserved for the broker.
    static func check(name: String, of resource: String) throws(EndpointError) {
        if name.isEmpty || name.utf8.count > Limits.shortStringBytes {
            throw .refused(resource, reason: "a name has 1 to 255 bytes")
        }
        if name.hasPrefix("amq.") {
            throw .refused(resource, reason: "names that begin with 'amq.' belong to the broker")
        }
    }
}
