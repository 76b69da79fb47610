internal import WarrenManagementModel
internal import WarrenPattern

/// Validates a policy by RabbitMQ 3.10's rules, with its error texts (`rabbit_policy`, `rabbit_policies`,
/// `rabbit_mirror_queue_misc`).
extension PolicyInfo {
    /// All validation errors in one text; nil for a valid policy.
    var refusal: String? {
        let problems = [definitionProblem, targetProblem, patternProblem].compactMap { $0 }
        return problems.isEmpty ? nil : "Validation failed\n\n" + problems.map { $0 + "\n" }.joined()
    }

    private var targetProblem: String? {
        guard Policy.Target(rawValue: appliesTo) == nil else { return nil }
        return "apply-to '\(appliesTo)' unrecognised; should be one of: "
            + "'queues', 'classic_queues', 'quorum_queues', 'streams', 'exchanges', or 'all'"
    }

    private var patternProblem: String? {
        do throws(Pattern.Invalid) {
            _ = try Pattern(pattern)
            return nil
        } catch {
            // Strip the `<<` and `>>` of the Erlang binary, leaving the quoted text.
            let problem = JSONValue.string(error.problem).erlangTerm.dropFirst(2).dropLast(2)
            return "pattern should be regular expression but is invalid: {\(problem),\(error.offset)}"
        }
    }

    /// The first error in the policy's settings; nil if they are valid.
    private var definitionProblem: String? {
        if definition.isEmpty { return "no policy provided" }
        let sortedSettings = definition.sorted { $0.key < $1.key }
        for (name, value) in sortedSettings {
            guard let setting = PolicySetting.byName[name], !setting.accepts(value) else { continue }
            return "\(value.erlangTerm) is not a valid \(setting.noun)"
        }
        if let problem = mirrorProblem { return problem }
        if let locator = definition["queue-master-locator"],
            !["min-masters", "client-local", "random"].contains(locator.stringValue)
        {
            return "\(locator.erlangTerm) invalid queue-master-locator value"
        }
        return unknownSettingsProblem
    }

    /// The error that lists all unknown settings, written as an Erlang list of pairs; nil if there are none.
    private var unknownSettingsProblem: String? {
        let sortedSettings = definition.sorted { $0.key < $1.key }
        func isKnown(_ key: String) -> Bool {
            PolicySetting.byName[key] != nil || Self.mirroringKeys.contains(key) || key == "queue-master-locator"
        }
        let unknownSettings = sortedSettings.filter { !isKnown($0.key) }
        if !unknownSettings.isEmpty {
            let pairs = unknownSettings.map { "{\(JSONValue.string($0.key).erlangTerm),\($0.value.erlangTerm)}" }
            return "[\(pairs.joined(separator: ","))] are not recognised policy settings"
        }
        return nil
    }

    // MARK: Mirrored queues

    private static let mirroringKeys = [
        "ha-mode", "ha-params", "ha-sync-mode", "ha-sync-batch-size", "ha-promote-on-shutdown", "ha-promote-on-failure",
    ]

    private var mirrorProblem: String? {
        guard Self.mirroringKeys.contains(where: { definition[$0] != nil }) else { return nil }
        guard let mode = definition["ha-mode"] else {
            return "ha-mode must be specified to specify ha-params, ha-sync-mode or ha-promote-on-shutdown"
        }
        if let problem = modeProblem(mode) { return problem }
        if let sync = definition["ha-sync-mode"], !["automatic", "manual"].contains(sync.stringValue) {
            return "ha-sync-mode must be \"manual\" or \"automatic\", got \(sync.erlangTerm)"
        }
        if let size = definition["ha-sync-batch-size"], !Self.isPositiveInteger(size) {
            return "ha-sync-batch-size takes an integer greater than 0, \(size.erlangTerm) given"
        }
        for name in ["ha-promote-on-shutdown", "ha-promote-on-failure"] {
            guard let value = definition[name], !["always", "when-synced"].contains(value.stringValue) else { continue }
            return "\(name) must be \"always\" or \"when-synced\", got \(value.erlangTerm)"
        }
        return nil
    }

    private static func isPositiveInteger(_ value: JSONValue?) -> Bool {
        guard let number = value?.integerValue else { return false }
        return number > 0
    }

    /// The error for an unknown `ha-mode`, or for `ha-params` that do not suit the mode; nil if both are valid.
    private func modeProblem(_ mode: JSONValue) -> String? {
        let params = definition["ha-params"]
        let given = params?.erlangTerm ?? "none"
        switch mode {
        case "all":
            return params == nil ? nil : "ha-mode=\"all\" does not take parameters"
        case "exactly":
            return Self.isPositiveInteger(params) ? nil : "ha-mode=\"exactly\" takes an integer, \(given) given"
        case "nodes":
            guard case .array(let nodes)? = params else { return "ha-mode=\"nodes\" takes a list, \(given) given" }
            if nodes.isEmpty { return "ha-mode=\"nodes\" list must be non-empty" }
            let nonStrings = nodes.filter { $0.stringValue == nil }
            if nonStrings.isEmpty { return nil }
            let listText = JSONValue.array(nonStrings).erlangTerm
            return "ha-mode=\"nodes\" takes a list of strings, \(listText) was not a string"
        default:
            return "\(mode.erlangTerm) is not a valid ha-mode value"
        }
    }
}

/// A key of a policy definition, and the values that it accepts.
private struct PolicySetting {
    /// The name of the value in error texts, such as "message TTL".
    let noun: String
    let accepts: @Sendable (JSONValue) -> Bool

    static let byName: [String: PolicySetting] = [
        "alternate-exchange": text("alternate exchange name"),
        "dead-letter-exchange": text("dead letter exchange name"),
        "dead-letter-routing-key": text("dead letter routing key"),
        "dead-letter-strategy": choice("dead letter strategy", ["at-most-once", "at-least-once"]),
        "message-ttl": number("message TTL"),
        "expires": number("queue expiry", from: 1),
        "max-length": number("maximum length"),
        "max-length-bytes": number("maximum length in bytes"),
        "max-in-memory-length": number("maximum memory in bytes"),
        "max-in-memory-bytes": number("maximum memory in bytes"),
        "queue-mode": choice("queue-mode value", ["default", "lazy"]),
        "queue-version": PolicySetting(noun: "queue-version value") { $0 == 1 || $0 == 2 },
        "overflow": choice("overflow value", ["drop-head", "reject-publish", "reject-publish-dlx"]),
        // A negative number means no limit, since RabbitMQ 4.
        "delivery-limit": number("delivery limit", from: .min),
        "max-age": text("max age"),
        "queue-leader-locator": choice(
            "queue leader locator value", ["client-local", "balanced", "random", "least-leaders"]),
        "initial-cluster-size": number("cluster size"),
        "stream-max-segment-size-bytes": number("segment size", to: 3_000_000_000),
    ]

    private static func text(_ noun: String) -> PolicySetting {
        PolicySetting(noun: noun) { $0.stringValue != nil }
    }

    private static func choice(_ noun: String, _ values: [String]) -> PolicySetting {
        PolicySetting(noun: noun) { value in
            guard let text = value.stringValue else { return false }
            return values.contains(text)
        }
    }

    private static func number(_ noun: String, from least: Int = 0, to most: Int = .max) -> PolicySetting {
        PolicySetting(noun: noun) { value in
            guard let number = value.integerValue else { return false }
            return (least...most).contains(number)
        }
    }
}
