/// The monitor's limits and rates.
///
/// RabbitMQ collects statistics every 5 s and advises against asking faster
/// (https://www.rabbitmq.com/docs/management, "Statistics interval"); a list of 10,000 queues takes RabbitMQ up to a
/// second, so lists are asked for more rarely the longer they take.
package enum PollingLimits {
    package static let defaultInterval: Duration = .seconds(1)
    package static let minInterval: Duration = .milliseconds(500)
    /// The shortest interval for lists of a remote broker.
    package static let minRemoteListInterval: Duration = .seconds(5)
    /// The longest interval; slow replies do not extend an interval further.
    package static let maxInterval: Duration = .seconds(60)
    /// A remote list is polled at an interval of at least this many times the time that the broker needs for it. For
    /// example, a list that takes 2 s is read at most every 20 s. See ``Pace/costFactor``.
    static let listCostFactor = 10
    /// Replaces ``listCostFactor`` for the counts of all queues, and for a list that does not fit on one page.
    static let longListCostFactor = 40
    /// The shortest interval for reading the counts of all queues from the management API. It can be long because the
    /// counts only determine the order of the rows.
    static let minListedCountsInterval: Duration = .seconds(15)
    /// How long ``CountedList`` keeps the details of a queue that was read individually.
    static let detailsLifetime: Duration = .seconds(90)
    /// If ``CountedList`` has details for more queues than this, it keeps only those of the current page.
    static let maxDetails = 2_000
    /// The default minimum ratio of a polling interval to the time that the broker needs to produce the answer.
    static let costFactor = 2
    /// How often the timeline of the engine in this process is requested.
    package static let embeddedTimelineInterval: Duration = .milliseconds(250)
    /// How often the timeline of another Warren is requested.
    package static let remoteTimelineInterval: Duration = .seconds(1)
    /// The shortest interval for bindings and consumers, which rarely change.
    static let wiringInterval: Duration = .seconds(20)
    /// Replaces ``listCostFactor`` and ``maxInterval`` for the bindings. Listing 30,000 takes RabbitMQ 2 s.
    static let bindings = (costFactor: 200, maxInterval: Duration.seconds(600))
    /// The shortest interval for the leaders of queues.
    static let leadershipInterval: Duration = .seconds(1)
    /// RabbitMQ writes a line to its log for some kinds of request. On average, such requests are sent at most this
    /// often.
    static let loggedRequestInterval: Duration = .milliseconds(500)
    /// The factor by which a resource's polling interval is multiplied while the resource is not on the screen.
    static let hiddenFactor = 5
    /// The shortest wait before an unreachable endpoint is tried again.
    static let minRetry: Duration = .seconds(1)
    /// The wait before an endpoint that refused the user is tried again: faster attempts could lock the account.
    static let refusedRetry: Duration = .seconds(30)
    /// The wait after a broker has throttled a request without naming a time.
    static let throttledRetry: Duration = .seconds(2)
    /// The wait before a failed one-off query is retried, multiplied by the number of failures so far.
    static let singleRetry: Duration = .seconds(15)
    /// The wait before an unanswered periodic query is retried, multiplied by the number of failures so far. The
    /// query's normal interval is used if that is shorter.
    static let listRetry: Duration = .seconds(5)
    /// A sample is stale once it is older than this many intervals.
    static let missedRefreshes = 2
}
