import ManagementModel
import Monitor

/// Remembers since when each problem has been seen.
struct ProblemClock: Sendable {
    private struct Sighting {
        /// Whether the console was watching when the problem began. Otherwise the problem may be older.
        let sawStart: Bool
        let first: Duration
        var last: Duration
    }

    /// A problem that is back within this time has not ended: a slow publisher is not in every sample.
    private static let maxGap: Duration = .seconds(15)
    /// A problem that was there before shows within this many samples of its list.
    private static let firstSamples = ProblemWatch.historySamples

    private var sightings: [Problem.Key: Sighting] = [:]
    /// Since when each list has been polled without a break, and for which vhost.
    private var watched: [PanelID: Duration] = [:]
    private var vhost: String?

    /// Notes the problems of the newest state.
    mutating func see(_ items: [Attention.Item], _ monitor: MonitorState) {
        let now = monitor.time
        if vhost != monitor.wantedQueues.vhost { (watched, vhost) = ([:], monitor.wantedQueues.vhost) }
        // The time that each list needs to show its old problems; nil while it is not polled whole.
        let warmUps: [PanelID: Duration?] = [
            .nodes: monitor.nodes.value == nil ? nil : .zero,
            .queues: monitor.hasCheckedAllQueues ? monitor.queues.interval * Self.firstSamples : nil,
            .exchanges: monitor.recent(monitor.exchanges) == nil ? nil : monitor.exchanges.interval * 2,
            .channels: monitor.recent(monitor.channels) == nil ? nil : monitor.channels.interval * 2,
        ]
        for (panel, warmUp) in warmUps { watched[panel] = warmUp.map { watched[panel] ?? now + $0 } }
        // A problem of a list that is not polled now is probably still there.
        sightings = sightings.filter { key, sighting in
            let isWatched =
                key.object.map { $0.panel == .queues ? !monitor.hidesQueues : watched[$0.panel] != nil } ?? true
            return !isWatched || now - sighting.last <= Self.maxGap || items.contains { Problem.Key($0) == key }
        }
        for item in items {
            let sawStart = watched[item.opens.panel].map { now > $0 } ?? false
            sightings[Problem.Key(item), default: Sighting(sawStart: sawStart, first: now, last: now)].last = now
        }
    }

    /// Whether the age of a problem is still written in seconds.
    func hasYoungProblem(at time: Duration) -> Bool { sightings.values.contains { time - $0.first < .seconds(100) } }

    /// How long a problem has lasted at a time: "2m", or ">2m" if it was there before the console looked.
    func age(of item: Attention.Item, at time: Duration) -> String {
        guard let sighting = sightings[Problem.Key(item)], sighting.first <= time else { return "" }
        let age = max(item.lasted ?? .zero, time - sighting.first)
        guard age >= .seconds(1) else { return sighting.sawStart ? "now" : "" }
        return (sighting.sawStart ? "" : ">") + Figures.wholeAge(age)
    }
}

extension Problem.Key {
    init(_ item: Attention.Item) { self.init(object: item.opens, kind: item.kind) }
}

extension Figures {
    /// A span of time without decimals, which would change with every frame: "4s", "12m".
    static func wholeAge(_ span: Duration) -> String {
        span < .seconds(10) ? "\(max(0, span.components.seconds))s" : age(span)
    }
}
