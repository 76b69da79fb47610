/// How an operator policy limits a queue's own policy (RabbitMQ, "Policies": operator policies).
package enum OperatorPolicy {
    /// Whether the operator policy's value (`limit`) overrides the value from the queue's own policy (`own`). Pass nil
    /// for a value that is missing or not an integer.
    ///
    /// For most settings, the smaller of two limits wins. The operator policy always wins if either value is nil, or
    /// if the queue's own value is negative, which means no limit.
    package static func overrides(_ setting: String, own: Int?, with limit: Int?) -> Bool {
        guard let own, own >= 0, let limit else { return true }
        return switch setting {
        case "queue-version": true  // This is not a limit, so the operator's value always wins.
        case "target-group-size", "ha-params", "delayed-retry-min": limit > own  // Here the larger value wins.
        default: limit >= 0 && limit < own
        }
    }

    /// Combines the settings of an operator policy (`limits`) with those of the queue's own policy. If both have a
    /// setting, ``overrides(_:own:with:)`` decides which value applies.
    static func merge(_ limits: [String: JSONValue], into own: [String: JSONValue]) -> [String: JSONValue] {
        let overridingLimits = limits.filter { setting, limit in
            overrides(setting, own: own[setting]?.integerValue, with: limit.integerValue)
        }
        return own.merging(overridingLimits) { _, limit in limit }
    }
}
