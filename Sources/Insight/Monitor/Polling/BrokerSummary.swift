package import WarrenManagementModel

/// The figures of one broker that fit on a line.
package struct BrokerSummary: Sendable {
    /// The address of the endpoint that answered.
    package var endpoint: String
    package var capabilities: EndpointCapabilities
    /// Totals and rates of the broker.
    package var overview: Overview
    /// Nil if this user may not see the nodes.
    package var nodes: [NodeInfo]?

    package init(endpoint: String, capabilities: EndpointCapabilities, overview: Overview, nodes: [NodeInfo]?) {
        self.endpoint = endpoint
        self.capabilities = capabilities
        self.overview = overview
        self.nodes = nodes
    }
}

/// Reads a broker's summary repeatedly. Unlike ``PollingClient``, it never lists the queues, so it is cheap even for a
/// large broker.
package struct BrokerSummaryReader: Sendable {
    /// The time between two summaries of a broker that answers fast.
    package static let interval = PollingLimits.minRemoteListInterval

    /// The index of the endpoint to ask first, which is the one that answered last.
    private var endpointIndex = 0
    /// The previous sample, from which rates are computed if the broker reports only counters.
    private var history = History()
    /// How long the broker took for the figures of the last summary, without the login.
    private var replyTime = Duration.zero
    private let origin = ContinuousClock.now

    package init() {}

    /// Tries the endpoints in turn, starting with the one that answered last, and returns the first summary.
    ///
    /// - Throws: The error that an endpoint answers with, such as a refused login, or the error of the last endpoint if
    ///   none answers.
    package mutating func read(_ endpoints: [PollingClient.Endpoint]) async throws(EndpointError) -> BrokerSummary {
        var failure = EndpointError.unreachable("the broker", reason: "no address is known")
        for _ in endpoints {
            do throws(EndpointError) {
                return try await read(from: endpoints[endpointIndex % endpoints.count])
            } catch let error where error.isUnanswered {
                failure = error
                endpointIndex = (endpointIndex + 1) % endpoints.count
            }
        }
        throw failure
    }

    /// How long to wait before reading the next summary. The wait is longer for a slow broker, and also after a refused
    /// login, because rapid retries could lock the account.
    package func pause(after result: Result<BrokerSummary, EndpointError>) -> Duration {
        switch result {
        case .success:
            let pauseToSpareBroker = replyTime * PollingLimits.listCostFactor
            return min(max(Self.interval, pauseToSpareBroker), PollingLimits.maxInterval)
        case .failure(let error): return error.isUnanswered ? Self.interval : PollingLimits.refusedRetry
        }
    }

    private mutating func read(from endpoint: PollingClient.Endpoint) async throws(EndpointError) -> BrokerSummary {
        let capabilities = try await endpoint.capabilities()
        let start = ContinuousClock.now
        defer { replyTime = .now - start }
        let overviewWithRates = history.record(try await endpoint.overview(), at: origin.duration(to: .now))
        var summary = BrokerSummary(
            endpoint: endpoint.address, capabilities: capabilities, overview: overviewWithRates, nodes: nil)
        do throws(EndpointError) {
            summary.nodes = try await endpoint.nodes()
        } catch .forbidden {
            // Without the tag 'monitoring' the user still sees the totals.
        }
        return summary
    }
}
