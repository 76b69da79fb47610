/// The monitor's limits and rates.
///
/// RabbitMQ collects statistics every 5 s and advises against asking faster
/// (https://www.rabbitmq.com/docs/management, "Statistics interval"); a list of 10,000 queues takes RabbitMQ up to a
/// second, so lists are asked for more rarely the longer they take.
package enum PollingLimits {
    /// The default refresh interval.
    package static let defaultInterval: Duration = .seconds(1)
    /// The shortest refresh interval.
    package static let minInterval: Duration = .milliseconds(500)
    /// The shortest interval for lists of a remote broker.
    package static let minRemoteListInterval: Duration = .seconds(5)
    /// The longest interval; slow replies do not extend an interval further.
    package static let maxInterval: Duration = .seconds(60)
    /// A remote list's interval is at least this many times its cost. See ``Pace/costFactor``.
    static let listCostFactor = 10
    /// The same for the counts of all queues, and for a list that does not fit one page.
    static let longListCostFactor = 40
    /// The shortest interval for the counts of all queues from the management API. They decide only the order of the rows.
    static let minListedCountsInterval: Duration = .seconds(15)
    /// Figures of a row that are older than this are dropped.
    static let detailsLifetime: Duration = .seconds(90)
    /// Above this number of rows with figures, only those of the page keep them.
    static let maxDetails = 2_000
    /// Every interval is at least this many times the cost of an answer.
    static let costFactor = 2
    /// How often the timeline of the engine in this process is requested.
    package static let embeddedTimelineInterval: Duration = .milliseconds(250)
    /// How often the timeline of another Warren is requested.
    package static let remoteTimelineInterval: Duration = .seconds(1)
    /// The shortest interval for bindings and consumers, which rarely change.
    static let wiringInterval: Duration = .seconds(20)
    /// The shortest interval for the leaders of queues.
    static let leadershipInterval: Duration = .seconds(1)
    /// The time allowed for each request that RabbitMQ writes to its log.
    static let loggedRequestInterval: Duration = .milliseconds(500)
    /// How many times less often a resource is requested while hidden.
    static let hiddenFactor = 5
    /// The shortest wait before an unreachable endpoint is tried again.
    static let minRetry: Duration = .seconds(1)
    /// The wait before an endpoint that refused the user is tried again: faster attempts could lock the account.
    static let refusedRetry: Duration = .seconds(30)
    /// The wait after a broker has throttled a request without naming a time.
    static let throttledRetry: Duration = .seconds(2)
    /// A query that is needed once is tried again after this time, and each further failure adds as much.
    static let singleRetry: Duration = .seconds(15)
    /// The same for a repeated query without an answer, unless its interval is shorter.
    static let listRetry: Duration = .seconds(5)
    /// A sample is stale once it is older than this many intervals.
    static let missedRefreshes = 2
}
