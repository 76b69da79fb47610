import WarrenManagementModel

/// Something that the monitor polls: when, how often, with which request, and where the answer goes.
///
/// At most one request of each resource is in flight. Resources are compared by identity. A panel declares one of its
/// own with ``PolledList``.
package final class Resource: Hashable, Sendable, CustomStringConvertible {
    /// When a resource is polled.
    enum Demand {
        /// Also while hidden, but less often.
        case always
        case whileVisible
        /// While the resource has a query. Then it counts as visible.
        case whileSelected
    }

    typealias SamplePath = WritableKeyPath<MonitorState, Sample<Void>>

    /// The name, for people and for the order of the panels' lists.
    package let description: String
    let demand: Demand
    /// Whether the answer belongs to the chosen vhost, and is dropped with that vhost.
    let isPerVhost: Bool
    /// Whether RabbitMQ keeps a slow answer, and repeats it.
    let isCachedByBroker: Bool
    let isSupported: @Sendable (EndpointCapabilities) -> Bool
    /// The sample that shows the age and the last error; nil if the state has none. Key paths are not `Sendable`,
    /// but these hold nothing that changes.
    nonisolated(unsafe) let sample: SamplePath?
    let pace: @Sendable (Poller) -> Pace
    /// The request that is wanted now; nil for none.
    let query: @Sendable (Poller) -> Query?

    init(
        _ name: String, sample: SamplePath? = nil, demand: Demand = .always,
        isPerVhost: Bool = false, isCachedByBroker: Bool = false,
        isSupported: @escaping @Sendable (EndpointCapabilities) -> Bool = { _ in true },
        pace: @escaping @Sendable (Poller) -> Pace = { .statistics($0) },
        query: @escaping @Sendable (Poller) -> Query?
    ) {
        description = name
        self.sample = sample
        self.demand = demand
        self.isPerVhost = isPerVhost
        self.isCachedByBroker = isCachedByBroker
        self.isSupported = isSupported
        self.pace = pace
        self.query = query
    }

    /// The monitor's own resources around the lists of the panels, in the order in which they are requested.
    static func all(with lists: [Resource]) -> [Resource] {
        [.capabilities, .overview, .nodes, .queues, .queue, .rows, .keptSamples] + lists
            + [.vhosts, .detail, .faults, .timeline, .leadership, .survey]
    }

    /// Compares by identity.
    package static func == (left: Resource, right: Resource) -> Bool { left === right }

    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}

/// One request for a resource, and what the monitor does with the answer.
struct Query: Sendable {
    /// What a request may use.
    struct Call: Sendable {
        let endpoint: any Inspecting
        let timeline: TimelineReader
        /// The time since the request for the last kept answer of this endpoint; nil if no answer was kept.
        let sinceKept: Duration?
        /// The monitor's clock.
        var now: @Sendable () -> Duration = { .zero }
    }

    /// An answer is dropped if the parameters have changed since the request.
    let parameters: (any Hashable & Sendable)?
    let fetch: @Sendable (Call) async throws(EndpointError) -> any Sendable
    let keep: @Sendable (inout MonitorCore, any Sendable, _ now: Duration) -> Void

    init<Answer: Sendable>(
        _ parameters: (any Hashable & Sendable)? = nil,
        fetch: @escaping @Sendable (Call) async throws(EndpointError) -> Answer,
        keep: @escaping @Sendable (inout MonitorCore, Answer, _ now: Duration) -> Void
    ) {
        self.parameters = parameters
        self.fetch = { call throws(EndpointError) in try await fetch(call) }
        self.keep = { core, answer, now in
            guard let answer = answer as? Answer else { preconditionFailure("the answer to another query") }
            keep(&core, answer, now)
        }
    }

    func hasParameters(_ other: (any Hashable & Sendable)?) -> Bool {
        parameters.map { AnyHashable($0) } == other.map { AnyHashable($0) }
    }
}

/// How often a resource is polled. ``Poller/effectiveInterval(_:)`` computes the interval.
struct Pace {
    var minInterval: Duration
    /// Whether the user's interval is a lower limit too.
    var followsUser = true
    /// How many times less often the resource is polled while hidden.
    var hiddenFactor = PollingLimits.hiddenFactor
    /// The interval is at least this many times the last reply time.
    var replyShare = PollingLimits.replyShare
    /// Replaces that limit, for a resource that measures its cost itself.
    var backOff: Duration?

    /// No faster than the broker collects statistics.
    static func statistics(_ poller: Poller) -> Pace {
        Pace(minInterval: poller.lastCapabilities?.statisticsInterval ?? .zero)
    }

    /// For a list that can be long, which is expensive for a remote broker.
    static func list(_ poller: Poller, minInterval: Duration = .zero) -> Pace {
        var pace = statistics(poller)
        if poller.isEmbedded { return pace }
        pace.minInterval = max(pace.minInterval, minInterval, PollingLimits.minRemoteListInterval)
        pace.replyShare = PollingLimits.remoteListReplyShare
        return pace
    }
}
