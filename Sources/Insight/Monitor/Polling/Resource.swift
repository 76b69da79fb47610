import WarrenManagementModel

/// Something that a panel can show. Each has a ``Sample`` in ``MonitorState``.
package enum Resource: Hashable, Sendable {
    /// The totals and rates of the broker.
    case overview
    case nodes, vhosts
    /// One page of the queues.
    case queues
    /// The selected queue with its consumers.
    case queue
    /// The details of the open object.
    case detail
    case exchanges, connections, channels
    /// The bindings and the consumers.
    case wiring
    case faults
    /// The timeline of events that a Warren broker records about its own cluster.
    case timeline
    /// The leaders of the watched queues, and the state of their members.
    case leadership
    /// A ``PolledList`` that a panel has declared. Create this case with ``list(_:)``.
    case declared(ListKey)

    package static func list<Value>(_ list: PolledList<Value>) -> Resource { .declared(list.key) }

    /// Whether the resource belongs to the chosen vhost, so that its data is dropped when the user leaves that vhost.
    var isPerVhost: Bool {
        switch self {
        case .queues, .exchanges, .connections, .channels, .wiring, .declared: true
        case .overview, .nodes, .vhosts, .queue, .detail, .faults, .timeline, .leadership: false
        }
    }

    /// Whether the monitor should request this resource from the broker.
    ///
    /// - Parameter isSmall: See ``MonitorState/isSmallBroker``.
    func isRequested(from broker: EndpointCapabilities, isSmall: Bool) -> Bool {
        switch self {
        case .faults: broker.injectsFaults
        case .timeline: broker.recordsTimeline
        // A broker's own timeline already names the leaders, so ask such a broker only if it also reports the status of
        // a queue's members, which `BrokerTrait.memberChanges` implies.
        case .leadership: broker.has(.memberChanges) || !broker.recordsTimeline
        case .declared(let key) where key.needsSmallBroker && !isSmall: false
        case .declared(let key): key.isSupported(broker)
        default: true
        }
    }
}

extension MonitorState {
    /// The sample of a resource with its value replaced by `()`, so that the age and the error of any resource can be
    /// read and set in the same way. See ``Sample/outline``.
    subscript(outlineOf resource: Resource) -> Sample<Void> {
        get {
            switch resource {
            case .overview: overview.outline
            case .nodes: nodes.outline
            case .vhosts: vhosts.outline
            case .queues: queues.outline
            case .queue: queue.outline
            case .detail: detail.outline
            case .exchanges: exchanges.outline
            case .connections: connections.outline
            case .channels: channels.outline
            case .wiring: wiring.outline
            case .faults: faults.outline
            case .timeline: timeline.outline
            case .leadership: leadership.outline
            case .declared(let key): self[list: key].outline
            }
        }
        set {
            switch resource {
            case .overview: overview.outline = newValue
            case .nodes: nodes.outline = newValue
            case .vhosts: vhosts.outline = newValue
            case .queues: queues.outline = newValue
            case .queue: queue.outline = newValue
            case .detail: detail.outline = newValue
            case .exchanges: exchanges.outline = newValue
            case .connections: connections.outline = newValue
            case .channels: channels.outline = newValue
            case .wiring: wiring.outline = newValue
            case .faults: faults.outline = newValue
            case .timeline: timeline.outline = newValue
            case .leadership: leadership.outline = newValue
            case .declared(let key): self[list: key].outline = newValue
            }
        }
    }
}
