package import WarrenManagementModel

/// The last answer for one resource, with its age and the last error.
package struct Sample<Value: Sendable>: Sendable {
    /// The answer; `nil` before the first.
    package var value: Value?
    /// When the answer came, in the monitor's time.
    package var sampledAt: Duration?
    /// True once two refreshes were missed: show the answer dimmed.
    package var isStale = false
    /// Why the last attempt failed; `nil` once one succeeds.
    package var error: EndpointError?
    /// How often the resource is polled at present.
    package var interval: Duration = PollingLimits.defaultInterval

    package init(
        value: Value? = nil, sampledAt: Duration? = nil, isStale: Bool = false, error: EndpointError? = nil
    ) {
        self.value = value
        self.sampledAt = sampledAt
        self.isStale = isStale
        self.error = error
    }

    mutating func store(_ answer: Value, at time: Duration) {
        value = answer
        sampledAt = time
    }

    /// Returns a sample with the same time, error and interval, whose answer is converted by `transform`.
    package func map<Other>(_ transform: (Value) -> Other?) -> Sample<Other> {
        var other = Sample<Other>(value: value.flatMap(transform), sampledAt: sampledAt, isStale: isStale, error: error)
        other.interval = interval
        return other
    }

    /// The sample's metadata, with `()` in place of its answer. Setting it can drop the answer, but not replace it.
    var outline: Sample<Void> {
        get { map { _ in } }
        set { self = newValue.map { value } }
    }

    /// Returns the answer and its time if that time differs from the one in `earlier`, and otherwise nil. If `earlier`
    /// is nil, any answer counts as new.
    package func news(since earlier: Sample?) -> (value: Value, time: Duration)? {
        guard let value, let sampledAt, sampledAt != earlier?.sampledAt else { return nil }
        return (value, sampledAt)
    }

    /// The answer together with its time; nil before the first answer.
    var timedValue: (value: Value, time: Duration)? { news(since: nil) }

    /// How old the answer is at a time of the monitor's clock; `nil` before the first.
    package func age(at now: Duration) -> Duration? {
        sampledAt.map { max(.zero, now - $0) }
    }
}

extension Sample: Equatable where Value: Equatable {}
