import WarrenManagementModel

/// The releases that the members of a queue run. They differ during a rolling upgrade.
struct QueueReleases: Sendable {
    private let broker: EndpointCapabilities
    /// The node of each member. It has no version if it is down, or if the user may not list nodes.
    private let members: [NodeInfo]

    /// If `nodes` is empty, all members are assumed to run the release of the node that serves the management API.
    init(of queue: QueueInfo, on broker: EndpointCapabilities, nodes: [NodeInfo]) {
        self.broker = broker
        let memberNames: [String] = nodes.isEmpty ? [] : queue.members ?? []
        members = memberNames.map { name in nodes.first { $0.name == name } ?? NodeInfo(name: name) }
    }

    /// The traits of each node whose release is known.
    var known: [BrokerTraits] { [broker.traits] + members.compactMap(broker.traits(of:)) }

    func anyHas(_ trait: BrokerTrait) -> Bool { known.contains { $0.has(trait) } }

    /// A member that may lack a trait; nil if there is none. One that is known to lack it is preferred to one whose
    /// release is unknown.
    func member(without trait: BrokerTrait) -> NodeInfo? {
        let candidates = members.filter { broker.traits(of: $0)?.has(trait) != true }
        return candidates.first { $0.version != nil } ?? candidates.first
    }

    /// The name of a release in use whose queues were not measured, such as "RabbitMQ 3.8.2"; nil if there is none.
    var unknown: String? {
        guard broker.has(.measuredQueues) else { return broker.productTitle }
        return member(without: .measuredQueues)?.version.map { "\(broker.product.name) \($0)" }
    }
}
