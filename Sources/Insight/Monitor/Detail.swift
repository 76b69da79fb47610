package import WarrenManagementModel

/// The object whose detail view is open in the console. The monitor polls its details in addition to the lists.
package enum DetailTarget: Hashable, Sendable {
    /// A queue: its bindings and policies.
    case queue(ObjectID)
    /// A quorum queue: its bindings, policies and the state of its members.
    case quorumQueue(ObjectID)
    /// A queue that is consumed over AMQP 1.0: the details of the wrapped target, plus the links that consume the
    /// queue.
    indirect case withLinks(DetailTarget, of: QueueID)
    /// An AMQP 1.0 connection by its name: its sessions.
    case sessions(String)
    /// An exchange: the bindings to it and from it.
    case exchange(ObjectID)
    /// A permission: the rights to each queue and exchange of its vhost.
    case permission(PermissionInfo)
    /// A channel by its name: its consumers.
    case channel(String)
    /// A node by its name: what uses its memory. That is costly, so it is read once, and again with a manual refresh.
    case node(String)
    /// All bindings of a vhost; nil for all vhosts.
    case topology(vhost: String?)

    var isReadOnce: Bool { if case .node = self { true } else { false } }

    /// Whether the details need a list of bindings or connections, which may be as long as any other list.
    var needsList: Bool {
        switch self {
        case .exchange, .topology, .withLinks: true
        default: false
        }
    }
}

/// The details of an open object that its list does not contain.
package struct Detail: Hashable, Sendable {
    package var target: DetailTarget
    /// Bindings that lead to the object.
    package var incoming: [BindingInfo] = []
    /// Bindings that lead from the object; for a topology, all bindings.
    package var outgoing: [BindingInfo] = []
    /// What a permission allows with each queue and exchange of its vhost.
    package var rights: [ObjectRights] = []
    /// The channel with its consumers.
    package var channel: ChannelInfo?
    /// The sessions of an AMQP 1.0 connection.
    package var sessions: [SessionInfo] = []
    /// The AMQP 1.0 links that consume a queue; nil if they were not requested.
    package var links: QueueLinks?
    /// The state that each member of a quorum queue reports of itself.
    package var replicas: [ReplicaStatus] = []
    /// Policies and operator policies of the queue's vhost. At most one of each applies to the queue.
    package var policies: [PolicyInfo] = []
    /// What uses the memory of a node; nil if the broker cannot tell.
    package var memory: MemoryBreakdown?
    /// Why the state of the members could not be read.
    package var replicaError: EndpointError?

    package init(target: DetailTarget) { self.target = target }

    /// Requests the details of an object.
    ///
    /// - Throws: The endpoint's error if a request fails.
    static func ask(
        _ endpoint: any Inspecting, for target: DetailTarget
    ) async throws(EndpointError) -> Detail {
        var detail = Detail(target: target)
        switch target {
        case .queue(let id):
            detail.incoming = try await endpoint.reader.bindings(.toQueue(id))
            detail.policies = try await endpoint.reader.policies(in: id.vhost)
        case .quorumQueue(let id):
            detail.incoming = try await endpoint.reader.bindings(.toQueue(id))
            detail.policies = try await endpoint.reader.policies(in: id.vhost)
            guard let endpoint = endpoint as? any ReplicaInspecting else { break }
            do throws(EndpointError) {
                detail.replicas = try await endpoint.replicas(vhost: id.vhost, queue: id.name)
            } catch {
                // Show the bindings even without the state of the members.
                detail.replicaError = error
            }
        case .withLinks(let inner, let id):
            detail = try await ask(endpoint, for: inner)
            detail.links = await QueueLinks.search(endpoint, for: id)
        case .sessions(let name):
            detail.sessions = try await endpoint.sessions(of: name)
        case .exchange(let id):
            detail.outgoing = try await endpoint.reader.bindings(.fromExchange(id))
            detail.incoming = try await endpoint.reader.bindings(.toExchange(id))
        case .permission(let permission):
            detail.rights = try await ObjectRights.read(endpoint, permission)
        case .topology(let vhost):
            detail.outgoing = try await endpoint.reader.bindings(.all(vhost: vhost))
        case .node(let name):
            detail.memory = try await (endpoint as? any Surveying)?.memoryBreakdown(ofNode: name)
        case .channel(let name):
            detail.channel = try await endpoint.channel(name: name)
        }
        return detail
    }
}
