import WarrenManagementModel

/// The broker's totals and rates at one moment. `nil` means not provided.
package struct OverviewPoint: Hashable, Sendable {
    /// When the sample was taken, on the monitor's clock.
    package var time: Duration
    /// The number of ready messages.
    package var ready: Double?
    /// The number of unacknowledged messages.
    package var unacknowledged: Double?
    /// Publishes per second.
    package var publish: Double?
    /// Confirms per second.
    package var confirm: Double?
    /// Deliveries per second (`deliver_get`).
    package var deliver: Double?
    /// Acknowledgements per second.
    package var ack: Double?
    /// Redeliveries per second.
    package var redeliver: Double?
    /// Messages per second that reached no queue, returned or dropped.
    package var unroutable: Double?

    init(_ overview: Overview, at time: Duration) {
        let stats = overview.messageStats
        self.time = time
        ready = overview.queueTotals.messagesReady.map { Double($0.value) }
        unacknowledged = overview.queueTotals.messagesUnacknowledged.map { Double($0.value) }
        publish = stats.publish?.rate
        confirm = stats.confirm?.rate
        deliver = stats.deliverGet?.rate
        ack = stats.ack?.rate
        redeliver = stats.redeliver?.rate
        let parts = [stats.returnUnroutable?.rate, stats.dropUnroutable?.rate].compactMap { $0 }
        unroutable = parts.isEmpty ? nil : parts.reduce(0, +)
    }
}

/// A queue's depth and rates at one moment. `nil` means not provided.
package struct QueuePoint: Hashable, Sendable {
    /// When the sample was taken, on the monitor's clock.
    package var time: Duration
    /// The number of ready messages.
    @Figure package var ready: Double?
    /// The number of unacknowledged messages.
    @Figure package var unacknowledged: Double?
    /// Publishes per second.
    @Figure package var publish: Double?
    /// Deliveries per second (`deliver_get`).
    @Figure package var deliver: Double?
    /// Acknowledgements per second.
    @Figure package var ack: Double?
    /// The change of `ready` per second, as the broker reports it.
    @Figure package var readyGrowth: Double?
    /// Whether the rates were not requested, because the queue was off the screen (see ``CountedQueues``).
    package var hasOnlyCounts = false
    /// The time of the queue's last ack, as known when this point was added. Each point stores it, so that it is still
    /// known after the ring has dropped the point that had the ack.
    var lastAckTime: Duration?

    init(_ queue: QueueInfo, at time: Duration) {
        self.time = time
        ready = queue.messagesReady.map(Double.init)
        unacknowledged = queue.messagesUnacknowledged.map(Double.init)
        readyGrowth = queue.messagesReadyDetails?.rate
        setRates(queue.messageStats)
    }

    mutating func setRates(_ stats: MessageStats?) {
        publish = stats?.publish?.rate
        deliver = stats?.deliverGet?.rate
        ack = stats?.ack?.rate
    }
}

extension Ring<QueuePoint> {
    /// The last time at which the queue had an ack or no unacknowledged messages. If that never happened, the time at
    /// which the queue was first seen. Nil if there are no points.
    package var lastAckTime: Duration? {
        if let point = last(where: { ($0.ack ?? 0) > 0 || $0.unacknowledged == 0 }) { return point.time }
        // The ring may have dropped that point, but the later points remember its time.
        return lazy.map { $0.lastAckTime ?? $0.time }.min()
    }

    /// Appends a point, and stores the ring's ``lastAckTime`` in it, so that this time outlives the older points.
    mutating func record(_ point: QueuePoint) {
        var point = point
        point.lastAckTime = lastAckTime
        append(point)
    }
}

/// A number that may be missing, in half the memory of a `Double?`. The history holds 400,000 of them.
@propertyWrapper
package struct Figure: Hashable, Sendable {
    private var bits: UInt64

    /// NaN counts as missing.
    package init(wrappedValue: Double?) { bits = (wrappedValue ?? .nan).bitPattern }

    /// The number; nil if it is missing.
    package var wrappedValue: Double? {
        get { Double(bitPattern: bits).isNaN ? nil : Double(bitPattern: bits) }
        set { self = Figure(wrappedValue: newValue) }
    }
}
