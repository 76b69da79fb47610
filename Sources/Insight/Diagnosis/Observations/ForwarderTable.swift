import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The shovels and federation links that were read, with their histories.
struct ForwarderTable: Sendable {
    private(set) var shovels: [ObjectID: ShovelRecord] = [:]
    private(set) var federationLinks: [[String]: (info: FederationLink, ran: Timeline<Bool>)] = [:]

    mutating func record(shovels list: [ShovelInfo], at now: Seconds) {
        shovels.replace(
            by: list, key: \.id, new: { ShovelRecord(info: $0, forwarder: Forwarder($0)) },
            update: { shovel, info in
                shovel.info = info
                shovel.forwarder = Forwarder(info)
                shovel.forwarded.append(info.forwarded.asCount, at: now)
                shovel.ran.append(info.state == "running" || info.state == "flow", at: now)
            })
    }

    mutating func record(federationLinks list: [FederationLink], at now: Seconds) {
        federationLinks.replace(
            by: list, key: { [$0.vhost, $0.upstream, $0.type, $0.resource] },
            new: { ($0, Timeline()) },
            update: { link, info in
                link.info = info
                link.ran.append(info.status == "running", at: now)
            })
    }
}

/// The latest report of a shovel, and its past.
struct ShovelRecord {
    var info: ShovelInfo
    var forwarder: Forwarder
    var ran = Timeline<Bool>()
    /// The number of messages that the shovel has forwarded. It stays at 0 if the broker does not count them.
    var forwarded = Timeline<Int>()

    /// Whether the shovel is running, but its destination is unknown because its definition could not be read. This is
    /// never true of a static shovel, which has neither a vhost nor a definition.
    var hidesItsTarget: Bool {
        forwarder.isConnected == true && info.vhost != nil && info.definition == nil && info.destination.uri == nil
    }

    /// Whether the shovel may consume from a queue. Without the shovel's definition, the vhost of a local source is
    /// unknown, so only the queue's name is compared.
    func mayConsume(_ queue: QueueID) -> Bool {
        forwarder.source == nil ? info.source.queue == queue.name : forwarder.consumes(queue)
    }
}

extension ShovelInfo {
    /// A shovel from the broker's configuration file has no vhost.
    var id: ObjectID { ObjectID(vhost: vhost ?? "", name: name) }
}
