package import WarrenBasics

/// The problems that a user has muted. They stay in the log and are still counted.
package struct Mutes: Hashable, Sendable, Codable {
    /// One kind of problem on one object.
    package struct Mute: Hashable, Sendable, Codable {
        /// The kind and subject of the muted problem. If the problem ends and comes back, it is still muted.
        package let key: Problem.Key
        /// When the mute expires, in seconds since 1970; nil if it never does.
        package let until: Seconds?
        /// The problem's severity and size when it was muted.
        let severity: Problem.Severity
        let size: Double
    }

    /// A problem has become worse if its size has grown by this factor.
    private static let worseningFactor = 3.0
    /// The minimum size assumed for a muted problem. Without it, a problem of size 0 would immediately count as worse.
    private static let minSize = 0.1

    /// At most one mute for each key. Some may have expired.
    @KnownElements package private(set) var all: [Mute] = []

    package init() {}

    /// Mutes a problem until it gets worse, replacing any earlier mute of it, and removes the expired mutes. Times are
    /// seconds since 1970. If `until` is nil, the mute never expires.
    package mutating func mute(_ problem: Problem, until: Seconds?, now: Seconds) {
        all.removeAll { $0.key == problem.key || ($0.until ?? .infinity) <= now }
        all.append(Mute(key: problem.key, until: until, severity: problem.severity, size: problem.cause.size))
    }

    /// Does nothing if the problem is not muted.
    package mutating func unmute(_ key: Problem.Key) { all.removeAll { $0.key == key } }

    /// Applies the changes that turned `old` into `new`, and leaves all other mutes alone. This way, two consoles do
    /// not overwrite each other's mutes.
    package mutating func apply(changesFrom old: Mutes, to new: Mutes) {
        let changedKeys = Set(old.all).symmetricDifference(new.all).map(\.key)
        all = all.filter { !changedKeys.contains($0.key) } + new.all.filter { changedKeys.contains($0.key) }
    }

    /// The mute that covers a problem; nil if there is none, if it has expired, or if the problem has become worse.
    /// `now` is in seconds since 1970.
    package func mute(of problem: Problem, at now: Seconds) -> Mute? {
        all.first { mute in
            guard mute.key == problem.key, (mute.until ?? .infinity) > now else { return false }
            let sizeWhenMuted = max(mute.size, Self.minSize)
            let sizeLimit = sizeWhenMuted * Self.worseningFactor
            return problem.severity <= mute.severity && problem.cause.size < sizeLimit
        }
    }
}
