package import WarrenManagementModel

/// How long a queue confirmed nothing around an incident: from the last confirm before to the first one after.
package enum Outage: Hashable, Sendable {
    /// Confirms are not measured here, or were not recorded around the incident.
    case notMeasured
    /// The queue had no confirms before the incident, so an outage cannot be measured.
    case idle
    /// No pause was longer than usual for this queue.
    case none
    /// A pause longer than usual, which is over.
    case ended(from: Milliseconds, to: Milliseconds)
    /// A pause longer than usual that is not over yet.
    case lasting(from: Milliseconds, to: Milliseconds)

    /// The length of the outage so far; nil if there is no outage.
    package var milliseconds: Milliseconds? {
        switch self {
        case .ended(let from, let to), .lasting(let from, let to): to - from
        case .notMeasured, .idle, .none: nil
        }
    }

    /// The time in which nothing was confirmed, without an end while the outage lasts.
    package var gap: (from: Milliseconds, to: Milliseconds?)? {
        switch self {
        case .ended(let from, let to): (from, to)
        case .lasting(let from, _): (from, nil)
        case .notMeasured, .idle, .none: nil
        }
    }

    /// Whether confirms come again, or never stopped.
    package var isOver: Bool { if case .lasting = self { false } else { true } }
}

extension ClusterLog.Queue {
    /// The confirms of this period before an incident show how long the queue normally pauses between them.
    private static let baselineSpan: Milliseconds = 5_000
    /// The demo publishes faster shortly before a fault, and the longer pauses between its earlier confirms would hide
    /// a short outage. So in the demo, an outage is compared with only this many of the last pauses before it.
    private static let demoPauses = 100
    /// A pause that begins more than this long after the incident is attributed to another cause.
    private static let maxPauseDelay = Incident.maxPauseDelay
    /// A pause is an outage if it is this many times as long as the longest usual one. This allows for random
    /// variation.
    private static let pauseMargin = 1.25

    /// The outage that an incident caused: a pause in this queue's confirms that is clearly longer than the pauses just
    /// before the incident.
    ///
    /// - Parameters:
    ///   - previousEnd: The end of the previous incident. Confirms before it do not count towards the usual pause,
    ///     unless they are within ``Incident/leadTime`` of this incident.
    ///   - isDemo: Whether only the last `demoPauses` pauses determine the usual pause.
    package func outage(
        of incident: Incident, now: Milliseconds, notBefore previousEnd: Milliseconds = -.infinity, isDemo: Bool
    )
        -> Outage
    {
        // The incident began at some time from `earliest` to `at`.
        let begin = incident.earliest
        let latestPauseStart = incident.at + Self.maxPauseDelay
        guard let track, !track.buckets.isEmpty else { return .notMeasured }
        if let lastConfirm = track.lastConfirm, lastConfirm < track.start {
            // The queue has been silent for so long that the bucket of its last confirm was dropped.
            let isDueToIncident = lastConfirm >= begin - Self.baselineSpan && lastConfirm < latestPauseStart
            return isDueToIncident ? .lasting(from: lastConfirm, to: now) : .idle
        }
        guard track.start < begin else { return .notMeasured }
        let leadTimeStart = begin - Incident.leadTime
        let baselineStart = max(begin - Self.baselineSpan, min(previousEnd, leadTimeStart), track.start)
        let confirms = track.confirmTimes(from: baselineStart)
        guard let firstConfirm = confirms.first, firstConfirm < begin else { return .idle }
        let (pausesBefore, longestPause, longestUnrecordedPause) = Self.pauses(
            between: confirms, in: track, around: incident)
        let usualPause = pausesBefore.suffix(isDemo ? Self.demoPauses : .max).max() ?? 0
        // Add the width of one bucket, because the times of confirms are only that precise.
        let threshold = usualPause * Self.pauseMargin + ConfirmTrack.width
        // If the recorded confirms stop at the incident, the pause lasts until `recoveredAt`, or else until now.
        if let lastConfirm = confirms.last, lastConfirm < latestPauseStart {
            if let recoveredAt, recoveredAt - lastConfirm > threshold {
                return .ended(from: lastConfirm, to: recoveredAt)
            }
            // Allow one more bucket, because the bucket that contains `now` may still get a confirm.
            if recoveredAt == nil, now - lastConfirm > threshold + ConfirmTrack.width {
                return .lasting(from: lastConfirm, to: now)
            }
        }
        guard let longestPause, longestPause.to - longestPause.from > threshold else {
            // A long pause proves nothing if a part of it was not recorded.
            return longestUnrecordedPause > threshold ? .notMeasured : .none
        }
        return .ended(from: longestPause.from, to: longestPause.to)
    }

    /// Classifies the pauses between consecutive confirm times.
    ///
    /// - Returns: `before` has the lengths of the pauses before the incident. `longest` is the longest fully recorded
    ///   pause that the incident may have caused. `longestUnrecorded` is the length of a pause that the incident may
    ///   have caused too, but that overlaps a gap in the recording.
    private static func pauses(between confirms: [Milliseconds], in track: ConfirmTrack, around incident: Incident) -> (
        before: [Milliseconds], longest: (from: Milliseconds, to: Milliseconds)?, longestUnrecorded: Milliseconds
    ) {
        var pausesBefore: [Milliseconds] = []
        var longestPause: (from: Milliseconds, to: Milliseconds)?
        // The longest pause that overlaps a gap in the recording.
        var longestUnrecordedPause: Milliseconds = 0
        for (earlier, later) in zip(confirms, confirms.dropFirst()) {
            let pause = later - earlier
            if later < incident.earliest {
                pausesBefore.append(pause)
                continue
            }
            let mayBeDueToIncident = earlier < incident.at + Self.maxPauseDelay
            let longestSoFar = longestPause.map { $0.to - $0.from } ?? 0
            guard mayBeDueToIncident, pause > longestSoFar else { continue }
            if track.hasHole(from: earlier, to: later) {
                longestUnrecordedPause = max(longestUnrecordedPause, pause)
            } else {
                longestPause = (earlier, later)
            }
        }
        return (pausesBefore, longestPause, longestUnrecordedPause)
    }
}

extension ConfirmTrack {
    /// The times of the buckets that have a confirm, from `earliest` on.
    fileprivate func confirmTimes(from earliest: Milliseconds) -> [Milliseconds] {
        let indicesWithConfirms = buckets.indices.filter { (buckets[$0] ?? 0) > 0 }
        return indicesWithConfirms.map { time(of: $0) }.filter { $0 >= earliest }
    }

    /// Whether the recording has a gap between two times.
    fileprivate func hasHole(from: Milliseconds, to: Milliseconds) -> Bool {
        let startIndex = max(0, bucketIndex(nearest: from))
        let endIndex = min(buckets.count, bucketIndex(nearest: to))
        return startIndex < endIndex && buckets[startIndex..<endIndex].contains(nil)
    }
}
