import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenPattern

/// A policy with the queues to which it applies.
struct ListedPolicy: Sendable {
    package let info: PolicyInfo
    let queueCount: Int?
    /// Whether the row gets a "!": the policy matches a queue but unexpectedly does not apply to it, or its pattern
    /// could not be checked.
    let isMarked: Bool
}

/// Policies as rows of a list.
enum PolicyRows {
    static let columns: [Column<ListedPolicy>] = [
        .field("name", "the policy's full name", text: \.info.name).searched,
        .field("vhost", "the vhost it is in", text: \.info.vhost),
        .name("POLICY", 16, "the policy's name", \.info.title),
        .text("PATTERN", 20, 0, "the regular expression for names", \.info.pattern)
            .field("pattern", "the full pattern for names"),
        .text("APPLIES TO", 10, 3, "queues, exchanges or all", \.info.appliesTo).field("apply-to"),
        .count("PRIO", 5, 2, "if several policies match a name, only the highest priority applies", \.info.priority)
            .field("priority", "if several policies match, the highest applies"),
        .count(
            "QUEUES", 6, 1, "the number of queues to which it applies; ! if it matches others but is overridden",
            \.queueCount
        )
        .written { Figures.count($0.queueCount) + ($0.isMarked ? "!" : "") }
        .styled(.dim) { $0.queueCount == 0 }.styled(.warning, if: \.isMarked).id("queues"),
        .text("DEFINITION", 40, 4, "its settings", \.info.settings).styled(.dim).id("definition"),
    ]

    /// If policies × queues exceeds this, the list does not match patterns against queue names. The detail view of a
    /// policy still does.
    private static let maxMatches = 20_000

    /// Builds a row for each policy. A row warns of the first queue that its policy matches but unexpectedly does not
    /// apply to.
    static func rows(_ policies: [PolicyInfo], _ monitor: MonitorState) -> [Row<ListedPolicy>] {
        let allPolicies = monitor.policies.value ?? []
        let queues = monitor.everyQueue.value
        let loadedQueues = queues?.items ?? []
        let isMatchingTooCostly = loadedQueues.count * allPolicies.count > maxMatches
        let queuesToMatch = isMatchingTooCostly ? [] : loadedQueues
        var budget = Pattern.Budget()
        return policies.map { policy in
            var warning: String?
            do throws(Pattern.LimitReached) {
                let misses = try policy.misses(in: queuesToMatch, among: allPolicies, budget: &budget)
                let miss = misses.first(where: \.why.isSurprising)
                warning = miss.map { "matches \($0.queue.name), but \($0.why.words)" }
            } catch {
                warning = error.description
            }
            let explanation = warning ?? "\(policy.settings); it applies to \(policy.queueCountText(in: queues))"
            return Row(
                policy.ref, ListedPolicy(info: policy, queueCount: policy.count(in: queues), isMarked: warning != nil),
                showsVhost: monitor.showsVhost, words: "\(policy.title): \(explanation).",
                role: warning == nil ? .dim : .warning)
        }
    }
}

extension PolicyInfo {
    /// Identifies the policy. The name is not enough, because a policy and an operator policy may share one.
    package var ref: ObjectRef { isOperator ? .operatorPolicy(id) : .policy(id) }

    /// Whether the form can edit the policy without altering its texts or settings.
    var isEditableInForm: Bool {
        let definitionText = Form.text(of: definition)
        let fitsInFields = [vhost, name, pattern, definitionText].allSatisfy(Form.Field.holds)
        guard fitsInFields else { return false }
        let reparsedDefinition = try? Form.arguments(definitionText, field: .definition, known: .policyKeys)
        return reparsedDefinition == definition
    }

    /// The number of queues that the policy applies to; nil if that is unknown, for example because there are too many
    /// queues to load.
    package func count(in queues: Page<QueueInfo>?) -> Int? {
        guard let queues, queues.isWhole else { return nil }
        // Before RabbitMQ 4.3, this list reports neither the queues' operator policies nor their effective definitions.
        if isOperator, !queues.items.isEmpty, queues.items.allSatisfy({ $0.effectivePolicyDefinition == nil }) {
            return nil
        }
        return queues.items.count(where: applies)
    }

    /// Says how many queues the policy applies to, such as "3 of 40 queues".
    package func queueCountText(in queues: Page<QueueInfo>?) -> String {
        guard let queues else { return "… (the queues are being counted)" }
        let total = queues.totalCount.grouped
        guard let count = count(in: queues) else { return "an unknown number of the \(total) queues" }
        return "\(count.grouped) of \(total) queues"
    }
}

extension ObjectDetail {
    /// Describes a policy, lists the queues that it applies to, and then those that it matches but does not apply to.
    init(_ policy: PolicyInfo, _ queues: Page<QueueInfo>?, among policies: [PolicyInfo]) {
        self.init()
        add("vhost", policy.vhost)
        add("pattern", policy.pattern)
        add("applies to", policy.appliesTo)
        add("priority", "\(policy.priority)")
        add(arguments: policy.definition, "DEFINITION")
        head("APPLIES TO \(policy.queueCountText(in: queues))")
        // If the queues cannot be counted, they cannot be listed either.
        guard policy.count(in: queues) != nil else { return }
        for queue in (queues?.items ?? []).filter(policy.applies).sorted(by: { $0.name < $1.name }) {
            lines.append(.row(queue.name, .text, Link(opens: .queue(queue.id))))
        }
        var budget = Pattern.Budget()
        do throws(Pattern.LimitReached) {
            let misses = try policy.misses(in: queues?.items ?? [], among: policies, budget: &budget)
            if !misses.isEmpty { head("MATCHES, BUT DOES NOT APPLY") }
            for (queue, why) in misses {
                let role: ThemeRole = why.isSurprising ? .warning : .dim
                lines.append(.row("\(queue.name): \(why.words)", role, Link(opens: .queue(queue))))
            }
        } catch {
            lines.append(.row("! \(error)", .warning, nil))
        }
    }
}
