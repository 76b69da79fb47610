import Management
import Terminal

/// The settings that apply to a queue, one a line, each with its origin: an argument, a policy or an operator policy.
struct SettingsInForce {
    private(set) var lines: [ObjectDetail.Line] = []

    /// The settings of a queue, with the policies of its vhost as far as they are known.
    init(_ queue: QueueInfo, _ policies: [PolicyInfo]) {
        let own = policies.first { !$0.isOperator && $0.holds(for: queue) }
        let limiting = policies.first { $0.isOperator && $0.holds(for: queue) }
        var rules = queue.arguments.sorted { $0.key < $1.key }.map {
            ($0.key, "\($0.value)", "argument", ObjectRef?.none)
        }
        for (name, value) in (queue.effectivePolicyDefinition ?? [:]).sorted(by: { $0.key < $1.key }) {
            let wanted = own?.definition[name]
            var (origin, ref) = (Self.policies(of: queue), own?.ref)
            if let limiting, wanted != value, limiting.definition[name] == value {
                // The operator policy overrides the value of the other policy.
                let instead = wanted.map { ", instead of \($0)" } ?? ""
                (origin, ref) = ("operator policy \(limiting.name)\(instead)", limiting.ref)
            } else if let own, wanted == value {
                origin = "policy \(own.name)"
            }
            rules.append((name, "\(value)", origin, ref))
        }
        func widest(_ texts: [String]) -> Int { texts.reduce(0) { max($0, TextWidth.of($1)) } }
        let (names, values) = (widest(rules.map(\.0)), min(24, widest(rules.map(\.1))))
        lines = rules.map { name, value, origin, ref in
            .row(
                "\(TextWidth.padRight(name, names))  \(TextWidth.padRight(value, values))  \(origin)", .text,
                ref.map { ObjectDetail.Link(opens: $0) })
        }
        if queue.effectivePolicyDefinition == nil, !Self.policies(of: queue).isEmpty {
            lines.append(
                .row("\(Self.policies(of: queue)): the broker does not report the resulting settings", .dim, nil))
        }
    }

    /// The names of the policies that apply to a queue.
    static func policies(of queue: QueueInfo) -> String {
        [queue.policy.map { "policy \($0)" }, queue.operatorPolicy.map { "operator policy \($0)" }]
            .compactMap { $0 }.joined(separator: ", ")
    }
}
