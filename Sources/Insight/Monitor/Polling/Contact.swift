import WarrenManagementModel

/// Tracks which endpoint is in use, and whether it answers. When it cannot be reached, the next one is tried at once.
/// Once all endpoints have failed, there is a delay before each further attempt.
struct Contact: Sendable {
    let endpointCount: Int
    /// The index of the endpoint in use.
    private(set) var endpoint = 0
    /// What the endpoint that answered last can do; nil until the first answer.
    @Indirect private(set) var broker: EndpointCapabilities?
    /// Whether the endpoint in use has reported its capabilities. Until then it is asked nothing else.
    private(set) var isConnected = false
    /// Whether ``broker`` is provisional: it was inferred from the nodes' first answers, because the overview has not
    /// arrived yet.
    private(set) var hasProvisionalCapabilities = false
    /// The connections that were lost or refused since the last answer, over all endpoints.
    private var failures = 0
    private var error: EndpointError?

    init(endpoints: Int) {
        precondition(endpoints > 0, "a monitor needs an endpoint")
        endpointCount = endpoints
    }

    /// The status to show while no endpoint is connected; nil once one is. It stays `connecting` until every endpoint
    /// has failed.
    var status: MonitorStatus? {
        guard !isConnected else { return nil }
        guard let error, failures >= endpointCount else { return .connecting }
        switch error {
        case .unauthorized, .forbidden: return .refused(error)
        default: return .unreachable(error)
        }
    }

    mutating func connect(to broker: EndpointCapabilities) {
        self.broker = broker
        isConnected = true
        failures = 0
    }

    /// Takes the interval of the statistics from a list of nodes, if the endpoint has observed it.
    mutating func observe(_ nodes: [NodeInfo]) {
        guard let interval = nodes.first?.statisticsInterval, interval != broker?.statisticsInterval else { return }
        broker?.statisticsInterval = interval
    }

    /// Continues with provisional capabilities, because the first request to the endpoint has stalled.
    mutating func assume(_ broker: EndpointCapabilities) {
        self.broker = broker
        hasProvisionalCapabilities = true
    }

    /// Switches to the endpoint at index `other`, so that its capabilities are requested next. It may be the current
    /// endpoint, for example after an upgrade.
    mutating func switchEndpoint(to other: Int) {
        // Reconnecting to the same endpoint serves to read its real capabilities. After a switch to another one, the
        // provisional capabilities may stay in use while lists hang.
        if other == endpoint { hasProvisionalCapabilities = false }
        endpoint = other
        isConnected = false
    }

    /// Whether the failure of a query means that the endpoint must be given up.
    func isLost(by error: EndpointError, of query: Query, _ precautions: Precautions) -> Bool {
        switch (query, error) {
        case (.capabilities, _), (_, .unauthorized): true
        // Keep the embedded cluster even while all its nodes are down, because it still reports its faults and its
        // timeline.
        case (_, .unreachable) where broker?.isEmbedded == true && broker?.injectsFaults == true: false
        // Timeouts are expected while the cluster waits for a silent node.
        case (_, .timedOut) where precautions.suspendsLists: false
        // Do not give up the only endpoint after a server error, because it may still send its timeline. A Warren
        // broker whose node is paused answers all other requests with 503.
        case (.overview, .server) where endpointCount == 1: false
        case (.overview, _): error.isUnanswered
        // A closed connection alone is not enough, because a proxy may cut off one long list and let the others
        // through. That explanation does not apply while the long lists are suspended.
        case (_, .unreachable(_, .connectionClosed, _)): precautions.suspendsLists
        case (_, .unreachable): true
        default: false
        }
    }

    /// Switches to the next endpoint, and returns how long to wait before asking it. There is no wait until all
    /// endpoints have failed. `interval` is the console's refresh interval.
    mutating func failOver(after error: EndpointError, interval: Duration) -> Duration {
        failures += 1
        self.error = error
        endpoint = (endpoint + 1) % endpointCount
        isConnected = false
        // The status is `connecting` while some endpoint has not failed yet.
        return switch status {
        case .refused?: PollingLimits.refusedRetry
        case .unreachable?: max(interval, PollingLimits.minRetry)
        default: .zero
        }
    }
}
