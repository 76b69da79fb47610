/// Computes how long to delay the reply to a refused login. The delay grows each time the same user name fails from the
/// same address. A correct password is never delayed, even while other clients fail with that name and address.
package struct FailedLogins: Sendable {
    private struct Entry {
        var count: Int
        var lastFailure: UInt64

        func isRecent(at now: UInt64) -> Bool { lastFailure + FailedLogins.memoryMilliseconds > now }
    }

    /// The shortest and the longest delay, in milliseconds. The delay doubles with each failure. Even the longest delay
    /// ends before the login timeout closes the connection.
    static let delayMilliseconds: ClosedRange<UInt64> = 100...5_000
    /// Failures are forgotten after this many milliseconds without a new failure.
    static let memoryMilliseconds: UInt64 = 60_000
    /// The maximum number of pairs of name and address that are counted separately; the rest share one entry. Attackers
    /// choose the names, so memory needs a limit.
    static let maxEntries = 10_000

    /// The key of the entry that further pairs share once `maxEntries` is reached.
    private static let overflowKey = 0
    /// The most times that the delay is doubled. This only prevents an overflow, because the delay reaches its upper
    /// bound after fewer doublings.
    private static let maxDoublings = 10

    /// The key is a hash of address and name, because names may be long.
    private var entries: [Int: Entry] = [:]

    package init() {}

    /// Records a failed login and returns how many milliseconds to delay the reply. `now` is in milliseconds, on any
    /// clock.
    package mutating func recordFailure(of name: String, from address: String, at now: UInt64) -> UInt64 {
        let key = entryKey(for: name, from: address, at: now)
        var earlierFailures = 0
        if let entry = entries[key], entry.isRecent(at: now) { earlierFailures = entry.count }
        entries[key] = Entry(count: earlierFailures + 1, lastFailure: now)
        let doublings = UInt64(min(earlierFailures, Self.maxDoublings))
        return min(Self.delayMilliseconds.lowerBound << doublings, Self.delayMilliseconds.upperBound)
    }

    /// Returns the key under which a failure is counted. If `entries` is full, forgets old failures to make room.
    private mutating func entryKey(for name: String, from address: String, at now: UInt64) -> Int {
        var hasher = Hasher()
        hasher.combine(name)
        hasher.combine(address)
        var key = hasher.finalize()
        if entries[key] == nil, entries.count >= Self.maxEntries {
            entries = entries.filter { $0.value.isRecent(at: now) }
            if entries.count >= Self.maxEntries { key = Self.overflowKey }
        }
        return key
    }
}
