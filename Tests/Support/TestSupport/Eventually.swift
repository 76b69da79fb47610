/// The default deadline of a condition. On a machine that builds something else at the same time, a second's work has
/// taken twenty; a test that passes never waits so long.
public let patience = Duration.seconds(90)

/// Calls `look` again and again until it returns a value, and returns that value.
///
/// - Throws: `DeadlinePassed` with the last reason, or what `look` throws.
@discardableResult
public func eventually<Found>(
    _ what: String, within deadline: Duration = patience, every interval: Duration = .milliseconds(30),
    _ look: () async throws -> Found?
) async throws -> Found {
    let clock = ContinuousClock()
    let end = clock.now + deadline
    while true {
        // A look that began in time may have stood still on a busy machine, and tells nothing about the present.
        let isLast = clock.now >= end
        if let found = try await look() { return found }
        guard !isLast else { throw DeadlinePassed(what: what, deadline: deadline, seen: "") }
        try await clock.sleep(for: interval)
    }
}

/// A condition did not come true in time.
public struct DeadlinePassed: Error, CustomStringConvertible {
    /// The condition, as words.
    public let what: String
    /// The time limit.
    public let deadline: Duration
    /// What was seen instead.
    public let seen: String

    /// Makes the error.
    public init(what: String, deadline: Duration, seen: String) {
        self.what = what
        self.deadline = deadline
        self.seen = seen
    }

    /// One line, then what was seen instead.
    public var description: String { "waited \(deadline) for \(what)" + (seen.isEmpty ? "" : "; there was:\n" + seen) }
}
