import WarrenManagementModel
import WarrenTopology

extension Facts {
    /// The running shovels and federation links, sorted by their IDs.
    var connectedForwarders: [Forwarder] {
        let all =
            observed.forwarding.shovels.values.map(\.forwarder)
            + observed.forwarding.federationLinks.values.map { Forwarder($0.info) }
        return all.filter { $0.isConnected == true }.sorted { $0.id < $1.id }
    }

    /// The queues that a forwarder's messages may reach; nil if they cannot be known.
    func targets(of forwarder: Forwarder) -> [QueueID]? {
        guard let vhost = forwarder.destination?.id.vhost, let route = routing?.route(of: forwarder), route.isComplete
        else { return nil }
        return route.queues.map { QueueID(vhost: vhost, name: $0.wrappedValue) }
    }

    /// The queue that a forwarder consumes; nil if it is not known to be on this broker.
    func source(of forwarder: Forwarder) -> QueueFacts? {
        observed.queues.ids.first(where: forwarder.consumes).flatMap(queue)
    }
}

extension Forwarder {
    /// The shovel, or the upstream of the federation link, as the subject of a problem.
    var object: BrokerObject { BrokerObject(kind == .shovel ? .shovel : .upstream, id.name, in: id.vhost) }
}
