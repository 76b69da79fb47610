import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenPattern
import WarrenTerminal

/// Lists the settings of a queue, one per line, each with its origin: an argument, a policy or an operator policy. It
/// also explains why a setting has no effect, and why a matching policy does not apply.
struct SettingsInForce {
    private(set) var lines: [ObjectDetail.Line] = []

    private struct Entry {
        let name: String
        let value: JSONValue
        let origin: String
        var ref: ObjectRef?
        /// Why it has no effect; nil if it is in effect.
        var flaw: String?
    }

    /// `policies` are those of the queue's vhost; empty if they have not been loaded.
    init(_ queue: QueueInfo, _ policies: [PolicyInfo], on broker: BrokerTraits) {
        let rules = QueueRules(queue, on: broker)
        let entries = Self.arguments(of: queue, rules) + Self.policySettings(of: queue, rules, policies)
        addTable(of: entries)
        if queue.effectivePolicyDefinition == nil, !Self.policyNames(of: queue).isEmpty {
            lines.append(
                .row("\(Self.policyNames(of: queue)): the broker does not report the resulting settings", .dim, nil))
        }
        addUnappliedPolicies(policies, matching: queue)
    }

    private mutating func addTable(of entries: [Entry]) {
        func widest(_ texts: [String]) -> Int { texts.reduce(0) { max($0, TextWidth.of($1)) } }
        let nameWidth = widest(entries.map(\.name))
        let maxValueWidth = 24
        let valueWidth = min(maxValueWidth, widest(entries.map { "\($0.value)" }))
        for entry in entries {
            let cells = [
                TextWidth.padRight(entry.name, nameWidth), TextWidth.padRight("\(entry.value)", valueWidth),
                entry.origin,
            ]
            lines.append(
                .row(
                    cells.joined(separator: "  "), entry.flaw == nil ? .text : .dim,
                    entry.ref.map { ObjectDetail.Link(opens: $0) }))
            if let flaw = entry.flaw { lines.append(.row("  ! no effect: \(flaw)", .warning, nil)) }
        }
    }

    /// Explains why each policy whose pattern matches the queue does not apply to it.
    private mutating func addUnappliedPolicies(_ policies: [PolicyInfo], matching queue: QueueInfo) {
        var budget = Pattern.Budget()
        for policy in policies {
            let link = ObjectDetail.Link(opens: policy.ref)
            do throws(Pattern.LimitReached) {
                for (_, miss) in try policy.misses(in: [queue], among: policies, budget: &budget) {
                    let text = "policy \(policy.title) matches, but \(miss.words)"
                    lines.append(miss.isSurprising ? .row("! " + text, .warning, link) : .row(text, .dim, link))
                }
            } catch {
                lines.append(.row("! policy \(policy.title): \(error)", .warning, link))
            }
        }
    }

    /// The number of arguments and policy settings.
    static func count(of queue: QueueInfo) -> Int {
        queue.arguments.count + (queue.effectivePolicyDefinition?.count ?? 0)
    }

    /// An entry for each of the queue's arguments. A known setting without the "x-" prefix is flagged, because it has
    /// no effect under that name.
    private static func arguments(of queue: QueueInfo, _ rules: QueueRules) -> [Entry] {
        queue.arguments.sorted { $0.key < $1.key }.map { name, value in
            var entry = Entry(name: name, value: value, origin: "argument")
            if name.hasPrefix("x-") {
                entry.flaw = flaw(of: String(name.dropFirst(2)), value, from: .argument, queue, rules)
            } else if isKnownSetting(name) {
                entry.flaw = "the argument is called x-\(name)"
            }
            return entry
        }
    }

    /// Whether a name is in the table of policy keys that some queue type does not support.
    private static func isKnownSetting(_ name: String) -> Bool {
        [QueueType.classic, .quorum, .stream].contains { PolicyTable.rabbitMQ4.type($0, lacks: name) }
    }

    /// An entry for each setting that the queue gets from its policy or its operator policy. The entry names the one
    /// that supplies the value, or both if that is not known.
    private static func policySettings(of queue: QueueInfo, _ rules: QueueRules, _ policies: [PolicyInfo]) -> [Entry] {
        let regularPolicy = policies.first { !$0.isOperator && $0.applies(to: queue) }
        let operatorPolicy = policies.first { $0.isOperator && $0.applies(to: queue) }
        return (queue.effectivePolicyDefinition ?? [:]).sorted { $0.key < $1.key }.map { name, value in
            let policyValue = regularPolicy?.definition[name]
            var origin = Self.policyNames(of: queue)
            var ref = regularPolicy?.ref
            if let operatorPolicy, policyValue != value, operatorPolicy.definition[name] == value {
                // The operator policy overrides the value of the other policy.
                let overrideNote = policyValue.map { ", instead of \($0)" } ?? ""
                origin = "operator policy \(operatorPolicy.name)\(overrideNote)"
                ref = operatorPolicy.ref
            } else if let regularPolicy, policyValue == value {
                origin = "policy \(regularPolicy.name)"
            }
            return Entry(
                name: name, value: value, origin: origin, ref: ref,
                flaw: flaw(of: name, value, from: .policy, queue, rules))
        }
    }

    /// Why the value of a setting has no effect on a queue; nil if it is in effect.
    private static func flaw(
        of setting: String, _ value: JSONValue, from source: QueueRules.Source, _ queue: QueueInfo, _ rules: QueueRules
    ) -> String? {
        // The table of unsupported settings is RabbitMQ's, so skip it for LavinMQ, whose queues have no type.
        if let type = queue.type, PolicyTable.rabbitMQ4.type(type, lacks: setting) {
            return "a \(type) queue ignores it"
        }
        if rules.source(of: setting) != source, let effective = rules[setting], effective != value {
            let winningSource = source == .policy ? "argument" : "policy"
            return "the \(winningSource)'s \(effective) takes precedence"
        }
        switch setting {
        case "alternate-exchange": return "it only applies to exchanges"
        // At-least-once dead-lettering needs an overflow setting even without a length limit.
        case "overflow" where !rules.limitsLength && !rules.wantsAtLeastOnce: return "the queue has no length limit"
        case "overflow" where value == "reject-publish-dlx" && !rules.refusesWhenFull:
            return "a \(rules.type) queue drops its oldest messages instead"
        case "dead-letter-routing-key", "dead-letter-strategy":
            if rules.deadLetterExchange == nil { return "the queue has no dead-letter exchange" }
            let lacksRejectPublish =
                setting == "dead-letter-strategy" && rules.wantsAtLeastOnce && !rules.refusesWhenFull
            return lacksRejectPublish ? "it requires overflow=reject-publish" : nil
        default: return nil
        }
    }

    /// Names the policies that apply to a queue, such as "policy ttl, operator policy limits"; empty if there are none.
    static func policyNames(of queue: QueueInfo) -> String {
        [queue.policy.map { "policy \($0)" }, queue.operatorPolicy.map { "operator policy \($0)" }]
            .compactMap { $0 }.joined(separator: ", ")
    }
}
