/// One broker node: an entry of `/api/nodes`.
///
/// A node that is down is listed with its name and `running: false` and nothing else. LavinMQ lists only the
/// node that answers.
package struct NodeInfo: Hashable, Sendable, Codable {
    /// Its name, such as `rabbit@host`.
    package var name: String
    /// The interval at which the node was observed to report its statistics. It is not part of the API, and not stored.
    package var statisticsInterval: Duration?
    /// Whether it runs; `nil` where the broker does not say.
    package var running: Bool?
    /// "disc" or "ram".
    package var type: String?
    /// Memory in use, bytes.
    package var memUsed: Int?
    /// The memory high watermark, bytes.
    package var memLimit: Int?
    /// True while a memory alarm blocks publishers.
    package var memAlarm: Bool?
    /// Free disk space for the data, bytes; also `nil` where disk monitoring is off.
    package var diskFree: Int?
    /// The amount of free disk space below which publishers are blocked, bytes.
    package var diskFreeLimit: Int?
    /// True while a disk alarm blocks publishers.
    package var diskFreeAlarm: Bool?
    package var fdUsed: Int?
    /// The maximum number of file descriptors that it may open.
    package var fdTotal: Int?
    package var socketsUsed: Int?
    /// The maximum number of sockets that clients may open.
    package var socketsTotal: Int?
    /// Its process ID in the operating system.
    package var processID: String?
    /// The number of Erlang processes that are waiting to run.
    package var runQueue: Int?
    /// The number of logical processors on the node's machine.
    package var processors: Int?
    /// Time since start, milliseconds.
    package var uptime: Int?
    /// Nodes that this node considers separated from it by a network partition.
    package var partitions: [String]
    /// True while the node is put into maintenance mode.
    package var beingDrained: Bool?
    /// The RabbitMQ release that it runs, such as "4.2.5"; nil for a node that is down, and for other brokers.
    package var version: String?
    /// For each connected peer, whether this node received any data from it between the last two samples
    /// (`cluster_links`). Nil without statistics. This field is decoded but not encoded.
    package var peerTraffic: [String: Bool]?

    /// The connected followers of a single leader. Nil on other brokers, and for a user who is no administrator.
    package var followers: [Follower]?

    /// A node that copies all data of the leader. It has an ID, which survives its restart, but no name.
    package struct Follower: Hashable, Sendable, Codable {
        package let id: String
    }

    /// A node of which only the name is known.
    package init(name: String) {
        self.name = name
        partitions = []
    }

    enum CodingKeys: String, CodingKey {
        case name, running, type, processors, uptime, partitions, followers
        case memUsed = "mem_used"
        case memLimit = "mem_limit"
        case memAlarm = "mem_alarm"
        case diskFree = "disk_free"
        case diskFreeLimit = "disk_free_limit"
        case diskFreeAlarm = "disk_free_alarm"
        case fdUsed = "fd_used"
        case fdTotal = "fd_total"
        case socketsUsed = "sockets_used"
        case socketsTotal = "sockets_total"
        case processID = "os_pid"
        case runQueue = "run_queue"
        case beingDrained = "being_drained"
        case version = "rabbitmq_version"
    }

    /// An item of `applications`: an Erlang application that runs on the node.
    private struct Application: Decodable { let name, version: String }

    /// An item of `cluster_links`: the node's connection to the peer with this name.
    private struct Link: Decodable {
        struct Statistics: Decodable {
            let received: RateDetails?

            enum CodingKeys: String, CodingKey { case received = "recv_bytes_details" }
        }

        let name: String
        let stats: Statistics
    }

    /// - Throws: Unless the JSON is an object with the name.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        name = try container.decode(String.self, forKey: .name)
        running = container.lenient(.running)
        type = container.text(.type)
        memUsed = container.count(.memUsed)
        memLimit = container.count(.memLimit)
        memAlarm = container.lenient(.memAlarm)
        diskFree = container.count(.diskFree)
        diskFreeLimit = container.count(.diskFreeLimit)
        diskFreeAlarm = container.lenient(.diskFreeAlarm)
        fdUsed = container.count(.fdUsed)
        fdTotal = container.count(.fdTotal)
        socketsUsed = container.count(.socketsUsed)
        socketsTotal = container.count(.socketsTotal)
        // RabbitMQ 4 no longer counts sockets, and writes 0 for both.
        if socketsUsed == 0, socketsTotal == 0 {
            socketsUsed = nil
            socketsTotal = nil
        }
        processID = container.text(.processID)
        runQueue = container.count(.runQueue)
        processors = container.count(.processors)
        uptime = container.count(.uptime)
        partitions = container.lenient(.partitions) ?? []
        followers = container.lenient(.followers)
        beingDrained = container.lenient(.beingDrained)
        version = container.text(.version)
        let otherFields = try decoder.container(keyedBy: FieldName.self)
        let links: [Link]? = otherFields.lenient(FieldName("cluster_links"))
        if let links { peerTraffic = Self.hasTrafficByPeer(links) }
        // RabbitMQ 3 reports its version only in the list of Erlang applications.
        guard version == nil else { return }
        let applications: [Application]? = otherFields.lenient(FieldName("applications"))
        version = applications?.first { $0.name == "rabbit" }?.version
    }

    /// For each peer, whether data is arriving from it. A peer whose link has no statistics is left out.
    private static func hasTrafficByPeer(_ links: [Link]) -> [String: Bool] {
        var hasTraffic: [String: Bool] = [:]
        for link in links {
            guard let received = link.stats.received else { continue }
            hasTraffic[link.name] = (received.rate ?? 0) > 0
        }
        return hasTraffic
    }
}

extension NodeInfo {
    /// Whether the broker has said if the node has an alarm.
    package var reportsAlarms: Bool { memAlarm != nil || diskFreeAlarm != nil }

    /// The resources that have an alarm: "memory", "disk" or both.
    package var alarms: [String] { (memAlarm == true ? ["memory"] : []) + (diskFreeAlarm == true ? ["disk"] : []) }

    /// The state according to the node list. RabbitMQ keeps `being_drained` set after a drained node has stopped, which
    /// distinguishes a deliberate stop from a failure.
    package var state: NodeState {
        if beingDrained == true { return running == false ? .stopped : .draining }
        return running == false ? .down : .running
    }
}
