package import WarrenManagementModel

/// A queue is detached from a shared policy by a copy of it. RabbitMQ refuses unknown keys in a policy, so a comment in
/// the copy's pattern records which keys are meant to differ: `^orders$(?#copy except max-length)`.
extension PolicyInfo {
    private static let commentStart = "$(?#copy except "

    /// The keys in which this copy is meant to differ from the shared policy; nil if it is not a copy.
    package var ownKeys: Set<String>? {
        guard let keys = patternParts?.keys else { return nil }
        return Set(keys.split(separator: " ").map(String.init))
    }

    /// Whether the pattern was written to match this queue and no other.
    package func isOnly(for queue: QueueID) -> Bool {
        (patternParts?.expression ?? pattern).exact == Self.pattern(only: queue.name).exact
    }

    /// Records that this policy for one queue is a copy, apart from these keys.
    package mutating func markAsCopy(except keys: Set<String>) {
        let expression = patternParts?.expression ?? pattern
        pattern = expression + Self.commentStart.dropFirst() + keys.sorted().joined(separator: " ") + ")"
    }

    /// The keys in which this copy differs from `shared` although it is not meant to, in sorted order.
    package func driftedKeys(from shared: PolicyInfo?) -> [String] {
        guard let ownKeys else { return [] }
        let sharedDefinition = shared?.definition ?? [:]
        let copiedKeys = Set(definition.keys).union(sharedDefinition.keys).subtracting(ownKeys)
        return copiedKeys.filter { $0 != "alternate-exchange" && definition[$0] != sharedDefinition[$0] }.sorted()
    }

    /// A name cannot imitate the comment, because ``pattern(only:)`` escapes its parentheses.
    private var patternParts: (expression: String, keys: Substring)? {
        guard pattern.hasSuffix(")"), let start = pattern.firstRange(of: Self.commentStart) else { return nil }
        return (pattern[..<start.lowerBound] + "$", pattern[start.upperBound...].dropLast())
    }
}
