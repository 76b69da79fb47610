/// A query that a panel or the diagnosis wants answered, how often, and how urgently.
struct Need: Hashable, Sendable {
    enum Priority: Comparable, Sendable {
        /// A request for the state of the nodes. It never waits for a request of another priority.
        case nodes
        /// What is on the screen. One such request can always be sent.
        case screen
        /// The visible rows of a long list, each of which is requested individually.
        case rows
        /// What the diagnosis and hidden panels need.
        case background

        /// The time that is added to a request's due time when due requests are sorted for sending. Urgent requests go
        /// first, but a less urgent one overtakes them once it has waited this long.
        var delay: Duration {
            switch self {
            case .nodes, .screen: .zero
            case .rows: .seconds(1)
            case .background: .seconds(5)
            }
        }
    }

    let query: Query
    let priority: Priority
    /// How often to repeat the query; nil if it is needed only once.
    let pace: Pace?
    /// Where the console shows the answer, if anywhere.
    var resource: Resource?
}

/// How often a query is repeated.
struct Pace: Hashable, Sendable {
    var interval: Duration
    /// The query is repeated no sooner than this many times the time that the broker works on an answer. Network
    /// latency does not count as work.
    var costFactor = PollingLimits.costFactor
    /// The longest interval that ``costFactor`` can produce for an expensive query.
    var maxInterval = PollingLimits.maxInterval

    /// The time step to which send times are aligned, so that the requests of one refresh are sent together. It is 5 s
    /// if the interval is a multiple of 5 s, and otherwise the interval itself.
    var beat: Duration {
        let common = PollingLimits.minRemoteListInterval
        let isMultipleOfCommon = interval.rounded(.down, to: common) == interval
        return isMultipleOfCommon ? common : interval
    }

    /// The interval for a query whose answer takes the broker `cost` to produce. An expensive query gets more than the
    /// usual interval, rounded up to a whole ``beat``.
    func interval(cost: Duration) -> Duration {
        let intervalForCost = min(cost * costFactor, maxInterval).rounded(.up, to: beat)
        return max(interval, intervalForCost)
    }
}

extension Duration {
    /// Rounds to a whole multiple of `step`.
    func rounded(_ rule: FloatingPointRoundingRule, to step: Duration) -> Duration {
        step * Int((self / step).rounded(rule))
    }
}
