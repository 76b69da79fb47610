import WarrenBasics
import WarrenDiagnosis

/// Counts refusals by user, vhost and reason, and says which are repeated and still go on. Times are seconds since 1970.
struct RefusalTally {
    /// One reading of one log. A later run of the same source may repeat the lines of an earlier one.
    struct Run: Hashable {
        var source = 0
        var number = 0
    }

    /// A refusal is forgotten after this time, so that a client that restarts every five minutes is still found.
    static let window = 600.0
    /// One refusal may be a typing mistake, and some libraries retry once by themselves.
    private static let minCount = 3
    /// Refusals have stopped after this time without one, or after ``pauseMargin`` times their usual pause.
    static let minQuietTime = 30.0
    private static let pauseMargin = 2.5
    /// The rate of a burst is averaged over this time.
    private static let minRateTime = 10.0
    /// Beyond this many groups, the half with the fewest refusals is dropped.
    static let maxGroups = 2_000
    private static let maxReported = 50
    private static let maxBuckets = 120
    private static let maxNames = 3

    private struct Key: Hashable {
        let user, vhost: String?
        let signature: String
    }

    /// The refusals of one second in one source: as many as the run with the most has shown.
    private struct Bucket {
        let second: Double
        var run: Run
        var countInRun = 0
        var count = 0
    }

    private struct Group {
        var latest: LoggedRefusal
        var since: Double
        /// The oldest first.
        var buckets: [Bucket] = []
        var names: [String] = []
        var hosts: [String] = []

        var count: Int { buckets.reduce(0) { $0 + $1.count } }
    }

    private var groups: [Key: Group] = [:]
    private var overflowedAt = -Double.infinity

    var groupCount: Int { groups.count }

    mutating func add(_ refusal: LoggedRefusal, in run: Run, at now: Double) {
        guard abs(now - refusal.time) < Self.window else { return }
        let key = Key(user: refusal.client.user, vhost: refusal.client.vhost, signature: refusal.signature)
        if groups.count >= Self.maxGroups, groups[key] == nil { makeRoom(at: now) }
        Self.add(refusal, in: run, to: &groups[key, default: Group(latest: refusal, since: refusal.time)])
    }

    /// Forgets the old refusals, and returns the clients that are still being refused, the most frequent first.
    mutating func review(at now: Double) -> Refusals {
        for index in groups.values.indices { groups.values[index].buckets.removeAll { now - $0.second > Self.window } }
        groups = groups.filter { !$0.value.buckets.isEmpty }
        let repeated = groups.filter { Self.goesOn($0.value, at: now) }
        let usersWithDetails = Set(repeated.filter { $0.value.latest.isDetailedLogin }.map(\.key.user))
        let distinct = repeated.filter {
            !($0.value.latest.reason.isFailedAuthentication && usersWithDetails.contains($0.key.user))
        }
        let ongoing = distinct.sorted {
            ($0.value.count, $1.value.since) > ($1.value.count, $0.value.since)
        }
        var refusals = Refusals()
        refusals.clients = ongoing.prefix(Self.maxReported).map { Self.client(of: $1, signature: $0.signature) }
        if ongoing.count > Self.maxReported || now - overflowedAt < Self.minQuietTime {
            refusals.failure = "the broker's log has too many different refusals to follow them all"
        }
        return refusals
    }

    private mutating func makeRoom(at now: Double) {
        let ranked = groups.map { (key: $0.key, count: $0.value.count, time: $0.value.latest.time) }.sorted {
            ($0.count, $0.time) < ($1.count, $1.time)
        }
        for group in ranked.prefix(Self.maxGroups / 2) { groups[group.key] = nil }
        overflowedAt = now
    }

    private static func add(_ refusal: LoggedRefusal, in run: Run, to group: inout Group) {
        let second = refusal.time.rounded(.down)
        var index = group.buckets.lastIndex { ($0.second, $0.run.source) <= (second, run.source) } ?? -1
        if index < 0 || group.buckets[index].second != second || group.buckets[index].run.source != run.source {
            index += 1
            group.buckets.insert(Bucket(second: second, run: run), at: index)
        }
        var bucket = group.buckets[index]
        bucket.countInRun = bucket.run == run ? bucket.countInRun + 1 : 1
        bucket.run = run
        bucket.count = max(bucket.count, bucket.countInRun)
        group.buckets[index] = bucket
        if group.buckets.count > maxBuckets { group.buckets.removeFirst() }
        group.since = min(group.since, refusal.time)
        if refusal.time >= group.latest.time { group.latest = refusal }
        remember(refusal.client.name, in: &group.names)
        remember(refusal.client.host, in: &group.hosts)
    }

    private static func remember(_ text: String?, in texts: inout [String]) {
        guard let text, !texts.contains(text) else { return }
        texts = texts.suffix(maxNames - 1) + [text]
    }

    private static func goesOn(_ group: Group, at now: Double) -> Bool {
        guard group.count >= minCount else { return false }
        let seconds = group.buckets.suffix(minCount).map(\.second)
        let longestPause = zip(seconds, seconds.dropFirst()).map { $1 - $0 }.max() ?? 0
        return now - group.latest.time <= max(minQuietTime, pauseMargin * longestPause)
    }

    private static func client(of group: Group, signature: String) -> RefusedClient {
        let latest = group.latest
        var client = RefusedClient(latest.meaning, signature: signature.visible)
        client.user = latest.client.user?.visible
        client.vhost = latest.client.vhost?.visible
        client.names = group.names.map(\.visible)
        client.hosts = group.hosts.map(\.visible)
        client.count = group.count
        let span = latest.time.rounded(.down) - group.buckets[0].second
        client.perSecond = Double(group.count - 1) / max(minRateTime, span)
        client.since = group.since
        client.lines = latest.lines.map(\.visible)
        return client
    }
}
