import Config

/// Decides when to tell the user of problems.
///
/// - A problem in the first sample of a source was there before, and is not told.
/// - A problem is told once. It is told again only after it was gone for ``memory``, so one that flaps is not.
/// - Problems wait until no further one has appeared for one refresh, and are told together. One that has gone by then
///   is not told.
/// - At least ``minGap`` passes between two calls.
struct ProblemWatch: Sendable {
    /// Where problems are found. Each source has its own samples.
    enum Source: Hashable, Sendable {
        /// The connection to the broker.
        case broker
        /// The objects of a panel.
        case list(PanelID)
        /// Another broker on the list of contexts.
        case context(String)
    }

    /// A problem with its source.
    struct Found: Hashable, Sendable {
        let source: Source
        var problem: Problem
    }

    /// The line on the screen about the last call.
    struct Line: Sendable {
        let found: Found
        let status: StatusMessage
        var wasShown = false
    }

    private struct Samples {
        var scope: String
        /// The earlier scopes, each with its count and beginning, and the time when it was left.
        var earlier: [String: (count: Int, beganAt: Duration, leftAt: Duration)] = [:]
        var count = 0
        var beganAt: Duration
        var sampledAt = Duration.zero
        /// The problems of the last sample.
        var present: Set<Problem.Key> = []
        /// The problems that were told or were there before, each with the time when it was last seen.
        var known: [Problem.Key: Duration] = [:]

        /// Turns to another scope. If that was left a short time ago, as for a filter, its problems are still known,
        /// and those that have come meanwhile are new.
        mutating func turn(to other: String, at now: Duration) {
            earlier[scope] = (count, beganAt, now)
            earlier = earlier.filter { now - $0.value.leftAt < ProblemWatch.memory }
            (scope, count, beganAt) = (other, earlier[other]?.count ?? 0, earlier[other]?.beganAt ?? now)
        }
    }

    static let memory: Duration = .seconds(5 * 60)
    static let minGap: Duration = .seconds(30)
    /// A storm that does not end is told after this time.
    static let maxWait: Duration = .seconds(20)
    /// A problem that needs history and was there before shows within this many samples.
    static let historySamples = 5
    /// Of one source, at most this many problems that have gone are remembered.
    private static let maxGone = 10_000

    var line: Line?
    private let since: Duration
    private var sources: [Source: Samples] = [:]
    private var waiting: [Found] = []
    /// When the first and the last of the waiting problems appeared.
    private var appeared = (first: Duration.zero, last: Duration.zero)
    private var calledAt: Duration?

    /// A watch that ignores samples from before a time; nil if the user wants to be told nothing.
    init?(_ notify: Notify?, since: Duration) {
        guard notify?.isOn == true else { return nil }
        self.since = since
    }

    /// Whether problems have appeared that are not told yet.
    var hasWaiting: Bool { !waiting.isEmpty }

    /// Whether a sample has not been seen yet.
    func isNew(_ source: Source, sampledAt: Duration) -> Bool {
        sampledAt >= since && sources[source]?.sampledAt != sampledAt
    }

    /// Whether the last sample of its source has a problem.
    func isPresent(_ found: Found) -> Bool { sources[found.source]?.present.contains(found.problem.key) == true }

    /// Takes the problems of a sample, unless it has been seen. With a new `scope` the source begins again.
    /// `firstLook` is the time that the source needs to look at all its objects once.
    mutating func see(
        _ source: Source, scope: String = "", firstLook: Duration = .zero, sampledAt: Duration, at now: Duration,
        problems: () -> [Problem]
    ) {
        guard isNew(source, sampledAt: sampledAt) else { return }
        var samples = sources.removeValue(forKey: source) ?? Samples(scope: scope, beganAt: now)
        if samples.scope != scope { samples.turn(to: scope, at: now) }
        samples.count += 1
        samples.sampledAt = sampledAt
        let waited = Set(waiting.filter { $0.source == source }.map(\.problem.key))
        let wasQuiet = waiting.isEmpty
        waiting.removeAll { $0.source == source }
        samples.present = []
        for problem in problems() where samples.present.insert(problem.key).inserted {
            let wasThere =
                now - samples.beganAt < firstLook || samples.count <= (problem.needsHistory ? Self.historySamples : 1)
            if waited.contains(problem.key) {
                waiting.append(Found(source: source, problem: problem))
            } else if wasThere || samples.known[problem.key] != nil {
                samples.known[problem.key] = now
            } else {
                waiting.append(Found(source: source, problem: problem))
                appeared = (wasQuiet ? now : appeared.first, now)
            }
        }
        let memory = samples.known.count > samples.present.count + Self.maxGone ? .zero : Self.memory
        samples.known = samples.known.filter { now - $0.value <= memory }
        sources[source] = samples
    }

    /// Removes and returns the problems to tell now, the worst first. `refresh` is the time between two samples.
    mutating func removeDue(at now: Duration, refresh: Duration) -> [Found] {
        let hasSettled = now - appeared.last > refresh + .seconds(1) || now - appeared.first >= Self.maxWait
        guard !waiting.isEmpty, hasSettled, calledAt.map({ now - $0 >= Self.minGap }) ?? true else { return [] }
        calledAt = now
        for found in waiting { sources[found.source]?.known[found.problem.key] = now }
        defer { waiting = [] }
        return waiting.sorted { $0.problem.rank < $1.problem.rank }
    }
}
