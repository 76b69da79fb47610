package import WarrenManagementModel

/// A time after a failure in which a queue held messages, and its consumers neither got nor finished any.
package struct DeliveryPause: Hashable, Sendable {
    /// The failure of the only node to which the queue's active consumers were connected.
    package struct Cause: Hashable, Sendable {
        package let failure: ClusterLog.Period
        /// How long RabbitMQ keeps a standby consumer waiting; nil if there is no standby, or no such wait.
        package let standbyTimeout: Milliseconds?
    }

    /// Statistics that arrive late can look like a shorter pause.
    package static let minLength = QueueFlow.step * 3
    /// A pause is put down to a failure only if it is this many times as long as the queue's earlier pauses.
    fileprivate static let margin = 1.25

    package var from: Milliseconds
    package var until: Milliseconds
    /// The time without samples in the pause or next to it, by which it may have been longer than ``length``.
    package var unobserved: Milliseconds = 0
    /// For how long it was seen.
    package var length: Milliseconds
    /// Whether a later sample shows its end.
    package var isOver = false
    package var cause: Cause?
}

extension ClusterLog {
    /// The pauses of a queue that began during a failure of a node or a link, oldest first. A backlog that never had
    /// a consumer has none, and neither has a consumer that has paused as long before.
    package func deliveryPauses(of queue: QueueID) -> [DeliveryPause] {
        guard let flow = flows[queue: queue] else { return [] }
        let failures = failureTimes
        func failure(at start: Milliseconds) -> ClosedRange<Milliseconds>? {
            failures.first { $0.overlaps(start - DeliveryPause.minLength...start + FlowWatch.reportingDelay) }
        }
        let standstills = flow.standstills(despiteReturnsAt: failures.map(\.upperBound).filter { $0 < now })
        let ordinaryStandstills = standstills.filter { failure(at: $0.from) == nil }
        return standstills.compactMap { standstill in
            let usualLength = ordinaryStandstills.filter { $0.from < standstill.from }.map(\.length).max() ?? 0
            guard let failure = failure(at: standstill.from), standstill.length >= DeliveryPause.minLength,
                standstill.length > usualLength * DeliveryPause.margin
            else { return nil }
            var pause = standstill
            let lastSeenAt = flow.samples.keys.map(QueueFlow.start).filter { $0 < pause.from }.max() ?? -.infinity
            pause.unobserved += max(0, pause.from - max(lastSeenAt + QueueFlow.step, failure.lowerBound))
            pause.cause = cause(of: pause, in: flow)
            return pause
        }
    }

    /// The times in which a node or a link may have been out of order, sorted by their beginnings.
    private var failureTimes: [ClosedRange<Milliseconds>] {
        let periods = nodes.flatMap { self.periods(ofNode: $0.name) } + linkPeriods
        let ends =
            periods.filter { $0.state != .unknown }.map { ($0.begin.earliest, $0.end?.at ?? now) }
            + events.filter { $0.kind == .restarted }.map { ($0.earliest, $0.at) }
        return ends.sorted(by: <).map { $0...max($0, $1) }
    }

    private func cause(of pause: DeliveryPause, in flow: QueueFlow) -> DeliveryPause.Cause? {
        let failures = nodes.flatMap { periods(ofNode: $0.name) }.filter {
            $0.state?.isAway == true && $0.from < pause.until && $0.until > pause.from
        }
        let readings = flow.consumers.sorted { $0.key < $1.key }.map { (at: QueueFlow.start(of: $0), consumers: $1) }
        let before = readings.last { $0.at <= pause.from && !$0.consumers.activeNodes.isEmpty }?.consumers
        let during = readings.first { $0.at > pause.from && $0.at < pause.until }?.consumers
        // A queue that was not watched before gives itself away by a standby without an active consumer.
        let hasOnlyStandby = during?.activeNodes == [] && during?.hasStandby == true
        let failure = failures.first { period in
            guard let before else { return hasOnlyStandby && failures.count == 1 }
            return before.activeNodes == [period.begin.node]
        }
        guard let failure, let consumers = during ?? before else { return nil }
        return DeliveryPause.Cause(
            failure: failure, standbyTimeout: consumers.hasStandby ? consumers.disconnectedTimeout : nil)
    }
}

extension QueueFlow {
    private static let maxFalseStartSteps = 2
    /// The depth is reported a step later than the publishes, and after an election two (seen on RabbitMQ 4.3.6).
    private static let maxDepthLagSteps = 2

    /// The runs of samples with messages but without deliveries, oldest first.
    ///
    /// - Parameter returns: When nodes came back. Such a node still counts deliveries to clients that have left, so
    ///   these do not end a pause unless the backlog shrinks.
    fileprivate func standstills(despiteReturnsAt returns: [Milliseconds]) -> [DeliveryPause] {
        let steps = samples.sorted { $0.key < $1.key }
        func isFalseStart(_ index: Int, _ sample: Sample) -> Bool {
            let followsReturn = returns.contains { (Self.start(of: index) - $0).magnitude <= FlowWatch.reportingDelay }
            guard followsReturn else { return false }
            let hasBacklogGrown = sample.depth > samples[index - 1]?.depth ?? sample.depth
            if sample.finished == 0, hasBacklogGrown { return true }
            let next = (1...Self.maxFalseStartSteps).compactMap { samples[index + $0] }.first { $0.finished == 0 }
            return next?.depth ?? 0 > sample.depth
        }
        let runs = steps.split { index, sample in
            guard !sample.isMoving else { return !isFalseStart(index, sample) }
            // If deliveries are not counted, only a backlog that grows shows a pause.
            guard sample.isConclusive else { return sample.depth <= samples[index - 1]?.depth ?? sample.depth }
            let fills = sample.published > 0 && showsDepthSoon(after: index)
            return sample.depth <= 0 && !fills
        }
        return runs.filter { expectsDeliveries(atDepths: $0.map(\.value.depth)) }.map { run in
            let from = Self.start(of: run[run.startIndex].key)
            let until = Self.start(of: run[run.endIndex - 1].key) + Self.step
            let length = Self.step * Double(run.count)
            let seenOverAt = steps[run.endIndex...].first.map { Self.start(of: $0.key) }
            return DeliveryPause(
                from: from, until: until, unobserved: (seenOverAt ?? until) - from - length, length: length,
                isOver: seenOverAt != nil)
        }
    }

    /// Whether the messages that were published in a step turn up as a backlog in the next one, or later with no
    /// delivery until then.
    private func showsDepthSoon(after index: Int) -> Bool {
        if samples[index + 1]?.depth ?? 0 > 0 { return true }
        let following = (1...Self.maxDepthLagSteps).compactMap { samples[index + $0] }
        return following.prefix { !$0.isMoving }.contains { $0.depth > 0 }
    }

    /// Whether counters that stand still mean a pause. If they have never moved, they may have been lost with a node,
    /// but the consumers may also use a protocol that is not counted. Only a steadily growing depth tells these apart.
    private func expectsDeliveries(atDepths depths: [Int]) -> Bool {
        if samples.values.contains(where: { $0.isMoving || !$0.isConclusive }) { return true }
        let hasConsumers = consumers.values.contains { $0.hasStandby || !$0.activeNodes.isEmpty }
        return hasConsumers && depths == depths.sorted() && depths.first != depths.last
    }
}
