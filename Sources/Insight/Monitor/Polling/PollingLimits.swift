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
    /// A remote list's interval is at least this many times its reply time.
    static let remoteListReplyShare = 10
    /// The same for the counts of all queues from Prometheus. They get half of the console's tenth of a core.
    static let metricsReplyShare = 20
    /// The same for the counts of all queues from the management API. They decide only the order of the rows.
    static let listedCountsReplyShare = 30
    /// The shortest interval for those counts.
    static let minListedCountsInterval: Duration = .seconds(15)
    /// After this time no more rows of one request are read, so that those already read reach the screen.
    static let maxRowsTime: Duration = .seconds(2)
    /// Figures of a row that are older than this are dropped.
    static let detailsLifetime: Duration = .seconds(90)
    /// Above this number of rows with figures, only those of the page keep them.
    static let maxDetails = 2_000
    /// Every interval is at least this many times the reply time.
    static let replyShare = 2
    /// How often the timeline of the engine in this process is requested.
    package static let embeddedTimelineInterval: Duration = .milliseconds(250)
    /// How often the timeline of another Warren is requested.
    package static let remoteTimelineInterval: Duration = .seconds(1)
    /// How many times less often a timeline is requested while hidden. The requests go on, because a report of a
    /// loss needs the time before the loss.
    static let hiddenTimelineFactor = 4
    /// The shortest interval for the leaders of queues.
    static let leadershipInterval: Duration = .seconds(1)
    /// How many times less often a resource is requested while hidden.
    static let hiddenFactor = 5
    /// The shortest wait before an unreachable endpoint is tried again.
    static let minRetry: Duration = .seconds(1)
    /// The wait before an endpoint that refused the user is tried again: faster attempts could lock the account.
    static let refusedRetry: Duration = .seconds(30)
    /// A request may be early by this share of its interval, to be sent together with others.
    static let joiningShare = 0.02
    /// How long an answer waits at most for the others of its refresh, to be published with them.
    static let gatheringTime: Duration = .milliseconds(250)
    /// Requests in flight at once.
    static let requestsInFlight = 2
    /// After a request has waited this long for its turn, it goes before all others.
    static let maxQueueTime: Duration = .seconds(5)
    /// A sample is stale once it is older than this many intervals.
    static let missedRefreshes = 2
}
