package import WarrenManagementModel

/// What a node uses of its memory, its disk and its file descriptors at one moment.
package struct NodeResources: Hashable, Sendable, Codable {
    struct Gauge: Hashable, Sendable, Codable {
        let level: Int
        let limit: Int

        fileprivate init?(_ level: Int?, _ limit: Int?) {
            guard level != nil, limit != nil else { return nil }
            self.level = level.asCount
            self.limit = limit.asCount
        }
    }

    let name: String
    /// The node's uptime in milliseconds.
    let uptime: Int?
    /// Each is nil if the broker does not report it. For the disk, the level is the free space.
    let memory, disk, descriptors: Gauge?
    /// How many followers are connected to it; see `NodeInfo.followers`.
    let followers: Int?

    package init(_ node: NodeInfo) {
        name = node.name
        uptime = node.uptime
        followers = node.followers?.count
        memory = Gauge(node.memUsed, node.memLimit)
        disk = Gauge(node.diskFree, node.diskFreeLimit)
        descriptors = Gauge(node.fdUsed, node.fdTotal)
    }
}

/// All that was seen of the resources of one node.
struct NodeRecord: Sendable {
    private(set) var latest: NodeResources
    /// From the start of the node to the latest reading of its uptime.
    private(set) var lifetime: ClosedRange<Seconds>?
    private(set) var memory = Timeline<Int>()
    private(set) var freeDisk = Timeline<Int>()
    private(set) var descriptors = Timeline<Int>()
    /// Whether the broker has been asked for the history that it stores for this node.
    var hasPast = false
    var writeAheadLog: WriteAheadLog?
    var logAskedAt: Seconds?

    init(_ resources: NodeResources) { latest = resources }

    mutating func record(_ resources: NodeResources, at now: Seconds) {
        if let uptime = resources.uptime {
            let hasUptimeFallen = uptime < (latest.uptime ?? 0)
            let hasJustStarted = Seconds(milliseconds: uptime) < Timeline<Int>.maxGap
            // After a restart, the node's earlier history no longer applies. If the restart was `maxGap` or more
            // ago, the timelines drop their earlier values by themselves.
            if hasUptimeFallen, hasJustStarted { self = NodeRecord(resources) }
        }
        latest = resources
        lifetime = resources.uptime.map { (now - Seconds(milliseconds: max(0, $0)))...now }
        if let level = resources.memory?.level { memory.append(level, at: now) }
        if let level = resources.disk?.level { freeDisk.append(level, at: now) }
        if let level = resources.descriptors?.level { descriptors.append(level, at: now) }
    }

    /// Extends the histories backwards with the samples that the broker has stored.
    mutating func record(_ past: KeptCounters, at now: Seconds) {
        memory.prepend(levels: past.figures["mem_used"] ?? [], at: now)
        freeDisk.prepend(levels: past.figures["disk_free"] ?? [], at: now)
        descriptors.prepend(levels: past.figures["fd_used"] ?? [], at: now)
        hasPast = true
    }
}

extension Timeline<Int> {
    /// Inserts the broker's own samples before the locally observed values. `levels` is ordered newest first.
    fileprivate mutating func prepend(levels: [Int], at now: Seconds) {
        let localRows = rows
        let step = Seconds(KeptCounters.step)
        // There is a sample at both ends of the span.
        let maxSampleCount = KeptCounters.span / KeptCounters.step + 1
        // The broker reports 0 for the time before the node started, so stop at the first 0.
        let levelsSinceStart = levels.prefix(maxSampleCount).prefix { $0 > 0 }
        let firstLocalTime = localRows.first?.time ?? now
        self = Timeline()
        for (index, level) in levelsSinceStart.enumerated().reversed() {
            // The newest sample is taken to be one step old.
            let time = now - step * Seconds(index + 1)
            let clampedLevel = Optional(level).asCount
            if time < firstLocalTime { append(clampedLevel, at: time) }
        }
        for row in localRows {
            append(row.value, at: row.time)
            extend(to: row.until)
        }
    }
}
