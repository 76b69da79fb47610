package import WarrenDiagnosis
package import WarrenManagementModel

/// What the console tells the monitor. Data flows back only as a new ``MonitorState``.
package enum MonitorCommand: Hashable, Sendable {
    /// Reports which resources are on the screen. A newly shown one is requested if its data is older than its polling
    /// interval.
    case show(Set<Resource>)
    /// Request this page of queues. A new sort order shows at once if the whole list is loaded.
    case list(QueuePageRequest)
    /// The screen shows these rows and this chart.
    case focus(Focus)
    /// Poll this queue with its consumers; nil for none.
    case select(QueueID?)
    /// Poll the details of this object; nil for none.
    case open(DetailTarget?)
    /// Watch the confirms and leaders of these queues, at most ten; nil for the automatic choice.
    case watch([QueueID]?)
    /// Request everything visible and the vhosts now, even while paused or after a refusal. The requests are delayed
    /// only if the broker has asked the console to slow down.
    case refresh
    /// This queue has just been purged. It stays in ``MonitorState/pendingPurges`` while the broker reports its old
    /// count.
    case purged(QueueID)
    /// The console has just made this change. The diagnosis reports the clients that do not return after it.
    case intervened(Intervention)
    /// Stop or resume refreshing.
    case pause(Bool)
    /// Stop or resume all requests, including attempts to reconnect. Used while the console shows another broker.
    case rest(Bool)
    /// Refresh this often, within the range of ``PollingLimits``.
    case setInterval(Duration)
}
