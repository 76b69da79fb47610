import Foundation
import WarrenBasics
package import WarrenManagementModel

/// The checklist as text and as JSON. Names appear as the broker has them, so the caller must replace control
/// characters in each line.
extension UpgradeChecklist {
    private static let withheldCommand =
        "No command is printed, because it could lose messages. Change the policies first, or confirm it in the console's :upgrade panel."

    package var text: [String] {
        var lines = ["Upgrade checklist for \(source): \(title)"]
        if let path { lines.append(path) }
        for (number, rule) in rules.enumerated() {
            let explanation = rule.explanation
            lines += [
                "", "\(number + 1). \(rule.impact.rawValue.capitalizedFirst): \(rule.rawValue)",
                "   \(explanation.effect)",
                "   \(explanation.remedy)",
            ]
            for item in items where item.rule == rule { lines += textLines(for: item) }
            lines.append("   See \(explanation.source)")
        }
        if !gaps.isEmpty { lines += ["", "Not checked"] + gaps.map { "   - \($0)" } }
        if !manualChecks.isEmpty { lines += ["", "What Warren cannot see"] + manualChecks.map { "   - \($0)" } }
        return lines + ["", verdict.capitalizedFirst + "."]
    }

    private func textLines(for item: Item) -> [String] {
        var lines = ["   - \(item.words)"]
        // The title of a connection's item already names its client.
        if item.kind != .connection { lines += item.clients.map { "       consumed by \($0.words)" } }
        let command = item.isFixDestructive ? Self.withheldCommand : item.command(at: source)
        let advice = item.sideEffects + [item.ownRemedy, command].compactMap { $0 }
        return lines + advice.map { "       " + $0 }
    }

    package var json: JSONValue {
        [
            "source": .string(source), "product": .string(product), "from": .string(from.description),
            "steps": .array(steps.map { .string($0.description) }), "verdict": .string(verdict),
            "items": .array(items.map { $0.json(at: source) }), "gaps": .array(gaps.map(JSONValue.string)),
            "unseen": .array(manualChecks.map(JSONValue.string)),
        ]
    }

    /// The rules that have found something, in the order in which to fix them.
    package var rules: [UpgradeRule] { UpgradeRule.allCases.filter { rule in items.contains { $0.rule == rule } } }
}

extension UpgradeChecklist.Item {
    /// The item in one line: its object, such as "queue orders in vhost shop", followed by its detail, if any.
    package var words: String {
        let vhostSuffix = id.vhost.isEmpty ? "" : " in vhost \(id.vhost)"
        // The item of a connection always has exactly one client.
        let title = kind == .connection ? clients[0].words : "\(kind.rawValue) \(id.name)\(vhostSuffix)"
        let stepSuffix = laterStep.map { " (before \($0))" } ?? ""
        return (detail.isEmpty ? title : "\(title): \(detail)") + stepSuffix
    }

    /// The fix as a shell command; nil if it has none, takes several requests, could destroy messages, or has a name
    /// that no shell can pass on.
    func command(at address: String) -> String? {
        guard !isFixDestructive else { return nil }
        // A separate value that begins with a dash would be read as an option.
        let vhostOption = id.vhost.utf8.starts(with: "-".utf8) ? ["--vhost=" + id.vhost] : ["--vhost", id.vhost]
        let words: [String]
        switch fix {
        case nil, .changes: return nil
        case .enableFlag: words = ["rabbitmqctl", "enable_feature_flag", "--", id.name]
        case .convert: words = ["warren", "messages", "convert", address] + vhostOption + ["--", id.name]
        case .replacePolicy(let policy) where policy.definition.isEmpty:
            let verb = policy.isOperator ? "clear_operator_policy" : "clear_policy"
            words = ["rabbitmqctl", verb] + vhostOption + ["--", id.name]
        case .replacePolicy(let policy):
            let verb = policy.isOperator ? "set_operator_policy" : "set_policy"
            let options = vhostOption + ["--priority", "\(policy.priority)", "--apply-to", policy.appliesTo]
            let operands = [id.name, policy.pattern, JSONValue.object(policy.definition).json]
            words = ["rabbitmqctl", verb] + options + ["--"] + operands
        }
        guard words.allSatisfy(\.fitsShellWord) else { return nil }
        return words.map(\.shellWord).joined(separator: " ")
    }

    package func json(at address: String) -> JSONValue {
        func text(_ text: String?) -> JSONValue { text.map(JSONValue.string) ?? .null }
        let clients = clients.map { client -> JSONValue in
            [
                "connection": .string(client.connection), "name": text(client.name), "user": text(client.user),
                "host": text(client.host),
            ]
        }
        return [
            "rule": .string(rule.rawValue), "impact": .string(rule.impact.rawValue), "kind": .string(kind.rawValue),
            "vhost": .string(id.vhost), "name": .string(id.name), "detail": .string(detail), "clients": .array(clients),
            "effect": .string(rule.explanation.effect), "remedy": .string(remedy),
            "source": .string(rule.explanation.source),
            "later_step": text(laterStep?.description), "command": text(command(at: address)),
            "side_effects": .array(sideEffects.map(JSONValue.string)),
        ]
    }
}
