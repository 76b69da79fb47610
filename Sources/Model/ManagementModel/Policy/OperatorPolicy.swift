/// How an operator policy limits a queue's own policy (RabbitMQ, "Policies": operator policies).
package enum OperatorPolicy {
    /// Whether the operator policy's value (`limit`) overrides the value from the queue's own policy (`own`). Pass nil
    /// for a value that is missing or not an integer.
    package static func overrides(_ setting: String, own: Int?, with limit: Int?) -> Bool {
        // A negative number means no limit.
        guard let own, own >= 0, let limit else { return true }
        return switch setting {
        case "queue-version": true
        case "target-group-size": limit > own
        default: (0..<own).contains(limit)
        }
    }

    static func merge(_ limits: [String: JSONValue], into own: [String: JSONValue]) -> [String: JSONValue] {
        let overridingLimits = limits.filter {
            overrides($0.key, own: own[$0.key]?.integerValue, with: $0.value.integerValue)
        }
        return own.merging(overridingLimits) { _, limit in limit }
    }
}
