/// A deprecated feature of RabbitMQ that the console knows: what replaces it, and how its users are found.
struct Deprecation: Sendable {
    /// RabbitMQ's name for it.
    let name: String
    /// Its phase in RabbitMQ 4.3.6, for brokers that have no such list.
    let phase: String
    /// What it is, and what to use instead.
    let advice: String
    /// Whether the broker itself looks for its users.
    var isCheckedByBroker = false
    /// The lists in which its users are found.
    var lists: [DeprecationSearch.List] = []
    /// Its users in those lists.
    var users: @Sendable (DeprecationSearch) -> [DeprecatedUse.User] = { _ in [] }

    static let all: [Deprecation] = [
        Deprecation(
            name: "transient_nonexcl_queues", phase: "permitted_by_default",
            advice: "Make such queues exclusive, or durable (with x-expires if they are temporary).",
            isCheckedByBroker: true, lists: [.queues]
        ) { search in
            search.queues.filter { $0.durable == false && $0.exclusive != true }.map {
                .init(.queue($0.id), "transient, not exclusive")
            }
        },
        Deprecation(
            name: "classic_queue_mirroring", phase: "removed",
            advice: "Use quorum queues instead of policies with ha-mode.", isCheckedByBroker: true, lists: [.policies]
        ) { $0.policies(with: "ha-mode") },
        Deprecation(
            name: "global_qos", phase: "denied_by_default",
            advice: "Set a prefetch for each consumer: basic.qos without global.", lists: [.channels]
        ) { search in
            search.channels.filter { $0.globalPrefetchCount ?? 0 > 0 }.map {
                .init(.channel($0.name), "user \($0.user ?? Figures.notProvided)")
            }
        },
        Deprecation(
            name: "queue_master_locator", phase: "denied_by_default",
            advice: "Use queue-leader-locator instead of queue-master-locator.", lists: [.queues, .policies]
        ) { search in
            search.policies(with: "queue-master-locator")
                + search.queues.filter { $0.arguments["x-queue-master-locator"] != nil }.map {
                    .init(.queue($0.id), "x-queue-master-locator")
                }
        },
        Deprecation(name: "ram_node_type", phase: "removed", advice: "Make every node a disc node.", lists: [.nodes]) {
            $0.nodes.filter { $0.type == "ram" }.map { .init(.node($0.name), "a RAM node") }
        },
        Deprecation(
            name: "management_metrics_collection", phase: "permitted_by_default",
            advice: "The management UI and this console get their rates from it. Monitor with Prometheus too."),
        Deprecation(
            name: "amqp_address_v1", phase: "denied_by_default",
            advice: "AMQP 1.0 clients must use the addresses /queues/NAME and /exchanges/NAME/KEY."),
        Deprecation(
            name: "amqp_filter_set_bug", phase: "denied_by_default",
            advice: "AMQP 1.0 clients must send filters as described types."),
    ]

    static func named(_ name: String) -> Deprecation? { all.first { $0.name == name } }
}

/// The lists in which the users of deprecated features are searched.
struct DeprecationSearch {
    enum List { case queues, policies, channels, nodes }

    var queues: [QueueInfo] = []
    var policies: [PolicyInfo] = []
    var channels: [ChannelInfo] = []
    var nodes: [NodeInfo] = []
    /// Why a list is missing or incomplete.
    var gaps: [List: String] = [:]

    /// Reads the lists, one after another. A list that the user may not read becomes a gap.
    static func read(_ endpoint: any Inspecting) async throws(EndpointError) -> DeprecationSearch {
        var search = DeprecationSearch()
        for list in [List.queues, .policies, .channels, .nodes] {
            do throws(EndpointError) {
                try await search.read(list, endpoint)
            } catch let error where error.isRefusal {
                search.gaps[list] = error.message
            }
        }
        return search
    }

    private mutating func read(_ list: List, _ endpoint: any Inspecting) async throws(EndpointError) {
        switch list {
        case .queues:
            let page = try await PolledList.fetchEveryQueue(endpoint, vhost: nil)
            queues = page.items
            if !page.isWhole { gaps[list] = "\(page.totalCount.grouped) queues are too many to search" }
        case .policies: policies = try await endpoint.allPolicies(vhost: nil)
        case .channels:
            let page = try await endpoint.channels(ListRequest())
            channels = page.items
            if !channels.isEmpty, channels.allSatisfy({ $0.globalPrefetchCount == nil }) {
                // RabbitMQ 4.3 has dropped the field.
                gaps[list] = "the broker does not report the global prefetch of channels"
            } else if !page.isWhole {
                gaps[list] = "only \(channels.count) of \(page.totalCount.grouped) channels were searched"
            } else if try await endpoint.capabilities().user?.has(.monitoring) == false {
                gaps[list] = "listing other users' channels requires the monitoring tag"
            }
        case .nodes:
            // A Warren without a data directory reports the type "ram" too, which is not RabbitMQ's feature.
            if try await endpoint.capabilities().product == .rabbitMQ { nodes = try await endpoint.nodes() }
        }
    }

    fileprivate func policies(with key: String) -> [DeprecatedUse.User] {
        policies.compactMap { policy in policy.definition[key].map { .init(policy.ref, "\(key)=\($0)") } }
    }
}
