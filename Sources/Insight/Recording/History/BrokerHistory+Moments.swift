import WarrenManagementModel
import WarrenMonitor

extension BrokerHistory {
    /// Which moment to find. Times are in seconds since 1970.
    package enum Search: Hashable, Sendable {
        /// The one that shows this time best, or else the last one before the gap that the time is in.
        case at(Double)
        case lastBefore(Double)
        case firstFrom(Double)
    }

    /// A moment in its recording.
    package struct Find: Sendable {
        package let past: StateHistory
        package let index: Int
        /// Whether the time that was searched for was not watched.
        package var isBeforeGap = false

        /// In seconds since 1970.
        package var time: Double { past.moments[index].state.wallTime }
    }

    /// Nil if the history has no such moment. It reads a recording, which may take a second.
    package func find(_ search: Search) -> Find? {
        let segments = segments
        switch search {
        case .at(let time):
            let covering = segments.filter { $0.times.contains(time) }
            if let find = Self.find(in: covering, { times in times.lastIndex { $0 <= time } ?? 0 }) { return find }
            var earlier = find(.lastBefore(time))
            earlier?.isBeforeGap = true
            return earlier
        case .lastBefore(let time):
            let latestFirst = segments.filter { $0.times.lowerBound < time }
                .sorted { min($0.times.upperBound, time) > min($1.times.upperBound, time) }
            return Self.find(in: latestFirst) { times in times.lastIndex { $0 < time } }
        case .firstFrom(let time):
            // The end of a recording is rounded down to a whole second.
            let later = segments.filter { $0.times.upperBound + 1 >= time }
            return Self.find(in: later) { times in times.firstIndex { $0 >= time } }
        }
    }

    /// The first moment that `choose` picks from the times of a recording.
    private static func find(in segments: [Segment], _ choose: ([Double]) -> Int?) -> Find? {
        for segment in segments {
            let moments = Recording.readableMoments(at: segment.path)
            guard !moments.isEmpty, let index = choose(moments.map(\.state.wallTime)) else { continue }
            return Find(past: StateHistory(moments), index: index)
        }
        return nil
    }

    /// A time in which one run watched without a break.
    package struct Stretch: Sendable {
        package fileprivate(set) var times: ClosedRange<Double>
        fileprivate let run: String
        fileprivate var paths: [String]

        /// Reads its moments, without the lists of exchanges and clients.
        package func read() -> StateHistory {
            var moments = paths.flatMap { Recording.readableMoments(at: $0, skipsLists: true) }
            // Each recording begins with all the events of the cluster that its run knew.
            var seenEvents: Set<ClusterTimeline.Event> = []
            for index in moments.indices {
                moments[index].timeline.events.removeAll { !seenEvents.insert($0).inserted }
            }
            return StateHistory(moments)
        }
    }

    /// How many runs have recorded something in this time, however short they were.
    package func runCount(in times: ClosedRange<Double>) -> Int {
        Set(segments.filter { $0.times.overlaps(times) }.map(\.run)).count
    }

    /// The parts of a time in which a run watched for at least ``minWatchTime``, in order and without overlaps.
    package func stretches(in wanted: ClosedRange<Double>) -> [Stretch] {
        var all: [Stretch] = []
        for segment in segments {
            let paths = segment.times.overlaps(wanted) ? [segment.path] : []
            let index = all.lastIndex { $0.run == segment.run }
            if let index, segment.times.lowerBound - all[index].times.upperBound <= HistoryWriter.maxPause {
                all[index].times =
                    all[index].times.lowerBound...max(all[index].times.upperBound, segment.times.upperBound)
                all[index].paths += paths
            } else {
                all.append(Stretch(times: segment.times, run: segment.run, paths: paths))
            }
        }
        var chosen: [Stretch] = []
        for var stretch in all where stretch.times.upperBound - stretch.times.lowerBound >= Self.minWatchTime {
            let start = max(stretch.times.lowerBound, chosen.last?.times.upperBound ?? wanted.lowerBound)
            let end = min(stretch.times.upperBound, wanted.upperBound)
            guard start < end else { continue }
            stretch.times = start...end
            chosen.append(stretch)
        }
        return chosen
    }
}
