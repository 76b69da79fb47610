/// The progress of a round.
package struct LoadProgress: Hashable, Sendable, CustomStringConvertible {
    package enum Phase: String, Sendable {
        /// Queues and connections are being created.
        case preparing
        case publishing
        /// The generator waits until everything published is confirmed and consumed.
        case draining
        /// The queues are being deleted.
        case deleting
    }

    package var phase: Phase
    package var published: UInt64 = 0
    package var consumed: UInt64 = 0
    /// Messages published per second since the previous report.
    package var publishRate = 0.0
    /// Messages consumed per second since the previous report.
    package var consumeRate = 0.0

    /// Creates the progress at the start of a phase, with all counts at zero.
    package init(_ phase: Phase) { self.phase = phase }

    /// Returns the next progress report, taken `seconds` after this one. Its rates cover the time between the two.
    func next(_ phase: Phase, published: UInt64, consumed: UInt64, seconds: Double) -> LoadProgress {
        var next = LoadProgress(phase)
        next.published = published
        next.consumed = consumed
        guard seconds > 0 else { return next }
        func rate(from earlier: UInt64, to later: UInt64) -> Double {
            later > earlier ? Double(later - earlier) / seconds : 0
        }
        next.publishRate = rate(from: self.published, to: published)
        next.consumeRate = rate(from: self.consumed, to: consumed)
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
