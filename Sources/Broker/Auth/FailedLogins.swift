/// Delays the answer to refused logins: longer each time the same name fails from the same address. A correct password
/// is accepted at once, even while other clients fail with the same name from there.
package struct FailedLogins: Sendable {
    private struct Entry {
        var count: Int
        var last: UInt64
    }

    /// The first delay, which doubles each time, and the longest, milliseconds. Even the longest ends before the login
    /// timeout closes the connection.
    static let delayMilliseconds: ClosedRange<UInt64> = 100...5_000
    /// Failures are forgotten after this time without another one, milliseconds.
    static let memoryMilliseconds: UInt64 = 60_000
    /// The maximum number of pairs of name and address that are counted separately; the rest share one entry. Attackers
    /// choose the names, so memory needs a limit.
    static let maxEntries = 10_000

    /// The key is a hash of address and name, because names may be long.
    private var entries: [Int: Entry] = [:]

    /// No failures yet.
    package init() {}

    /// Records a failed login at `now`, milliseconds of any clock. Returns how long to delay the answer, milliseconds.
    package mutating func note(_ name: String, from address: String, at now: UInt64) -> UInt64 {
        var hasher = Hasher()
        hasher.combine(name)
        hasher.combine(address)
        var key = hasher.finalize()
        if entries[key] == nil, entries.count >= Self.maxEntries {
            entries = entries.filter { $0.value.last + Self.memoryMilliseconds > now }
            if entries.count >= Self.maxEntries { key = 0 }
        }
        let earlierFailures = entries[key].flatMap { $0.last + Self.memoryMilliseconds > now ? $0.count : nil } ?? 0
        entries[key] = Entry(count: earlierFailures + 1, last: now)
        return min(
            Self.delayMilliseconds.lowerBound << UInt64(min(earlierFailures, 10)), Self.delayMilliseconds.upperBound)
    }
}
