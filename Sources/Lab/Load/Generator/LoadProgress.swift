/// The progress of a round.
package struct LoadProgress: Hashable, Sendable, CustomStringConvertible {
    /// The phase of a round.
    package enum Phase: String, Sendable {
        /// Queues and connections are being created.
        case preparing
        /// Messages are published.
        case publishing
        /// The generator waits until everything published is confirmed and consumed.
        case draining
        /// The queues are deleted.
        case deleting
    }

    package var phase: Phase
    /// Messages published so far.
    package var published: UInt64 = 0
    /// Messages consumed so far.
    package var consumed: UInt64 = 0
    /// Messages published per second since the previous report.
    package var publishRate = 0.0
    /// Messages consumed per second since the previous report.
    package var consumeRate = 0.0

    /// The beginning of a phase.
    package init(_ phase: Phase) { self.phase = phase }

    /// The progress `seconds` after this one, with the rates between them.
    func next(_ phase: Phase, published: UInt64, consumed: UInt64, seconds: Double) -> LoadProgress {
        var next = LoadProgress(phase)
        next.published = published
        next.consumed = consumed
        guard seconds > 0 else { return next }
        next.publishRate = Double(published - min(published, self.published)) / seconds
        next.consumeRate = Double(consumed - min(consumed, self.consumed)) / seconds
        return next
    }

    /// The phase and, while messages flow, the totals and rates.
    package var description: String {
        switch phase {
        case .preparing, .deleting: phase.rawValue
        case .publishing, .draining:
            "\(phase.rawValue)  published \(published) (\(Int(publishRate))/s)  "
                + "consumed \(consumed) (\(Int(consumeRate))/s)"
        }
    }
}
