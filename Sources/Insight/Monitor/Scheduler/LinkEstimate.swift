/// Tells a distant broker from a busy one. Both answer slowly, but only the busy one gets slower when it is asked
/// several things at once. So a distant broker gets more requests at once, and a busy one fewer.
struct LinkEstimate: Sendable {
    /// The allowed range of ``concurrency``. The minimum is 2, because only overlapping requests show that a busy
    /// broker has recovered.
    static let concurrencyRange = 2...8
    /// A reply counts as slow if it takes more than this many times as long as the quickest one. A reply that was
    /// queued behind one other request would take twice as long.
    private static let slowReplyFactor = 1.7
    /// The number of replies to overlapping requests that are collected before the concurrency is adjusted.
    private static let repliesPerDecision = 6
    /// The concurrency is raised only if at most this many out of `repliesPerDecision` replies are slow.
    private static let toleratedSlowReplies = 1
    /// The number of recent replies whose minimum is taken as the round trip. Older replies are forgotten, so that a
    /// change of the network route is noticed.
    private static let rememberedReplies = 100

    /// How many requests may be in flight.
    private(set) var concurrency = 4
    /// Whether the broker has slowed down so much that the concurrency was lowered to its minimum.
    private(set) var isBusy = false
    /// The time of the quickest recent reply; zero before the first, and for the embedded broker.
    private(set) var roundTrip = Duration.zero
    private var recentTimes = Ring<Duration>(capacity: LinkEstimate.rememberedReplies)
    /// The reply times of overlapping requests since the last decision about the concurrency.
    private var overlappingTimes: [Duration] = []

    /// The network latency: the part of each reply time that is not the broker's work. It is zero for a busy broker.
    var distance: Duration { isBusy ? .zero : roundTrip }

    /// The part of a reply time that even the cheapest request would take. On a busy broker, it waits for the others.
    var overhead: Duration { isBusy ? roundTrip * concurrency : roundTrip }

    /// Updates the round trip with a reply time. After every few replies to overlapping requests, it doubles the
    /// concurrency if they were quick, and halves it if they were slow.
    ///
    /// - Parameter wasAlone: Whether no other request was in flight at the same time. Such a reply says nothing about
    ///   how the broker copes with several requests.
    mutating func record(_ replyTime: Duration, wasAlone: Bool) {
        recentTimes.append(replyTime)
        roundTrip = recentTimes.min() ?? replyTime
        guard !wasAlone else { return }
        overlappingTimes.append(replyTime)
        guard overlappingTimes.count == Self.repliesPerDecision else { return }
        let slowCount = overlappingTimes.count { $0 > roundTrip * Self.slowReplyFactor }
        let isAtLeastHalfSlow = slowCount * 2 >= Self.repliesPerDecision
        overlappingTimes = []
        if slowCount <= Self.toleratedSlowReplies {
            isBusy = false
            concurrency = min(concurrency * 2, Self.concurrencyRange.upperBound)
        } else if isAtLeastHalfSlow {
            slowDown()
        }
    }

    /// Halves the concurrency, after too many slow replies or after a timeout.
    mutating func slowDown() {
        concurrency = max(concurrency / 2, Self.concurrencyRange.lowerBound)
        isBusy = concurrency == Self.concurrencyRange.lowerBound
    }
}
