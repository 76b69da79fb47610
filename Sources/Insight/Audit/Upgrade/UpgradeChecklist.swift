package import WarrenManagementModel

/// What must be done before the next supported step of an upgrade of RabbitMQ, and what will block the later ones.
///
/// A new release of RabbitMQ is a row of `Version.upgradeTable`. A new ``UpgradeRule`` has its words and its source,
/// and ``UpgradeFinder`` finds its objects.
package struct UpgradeChecklist: Sendable {
    /// One object that a rule has found.
    package struct Item: Hashable, Sendable {
        package enum Kind: String, Sendable {
            case flag, feature, node, connection, exchange, queue, policy
            case operatorPolicy = "operator policy"
        }

        package let rule: UpgradeRule
        package let kind: Kind
        /// Flags, nodes and connections have no vhost.
        package let id: ObjectID
        /// What is particular to this object, as a clause without a full stop; may be empty.
        package var detail = ""
        /// The client applications that must be changed before the upgrade.
        package var clients: [ClientIdentity] = []
        /// The fix that Warren offers; nil if there is no safe one, or if something else must be done first.
        package var fix: Fix?
        /// The later step that it concerns; nil if it concerns the next one.
        package var laterStep: Version?
        /// Replaces the rule's remedy where that would be wrong for this object, or not safe yet.
        var ownRemedy: String?

        /// What else the fix would do, in whole sentences.
        package var sideEffects: [String] = []
        /// Whether the fix could destroy messages. It is then not printed as a command, which would run without
        /// confirmation.
        package var isFixDestructive = false

        /// What to do next, in whole sentences.
        package var remedy: String { ownRemedy ?? rule.explanation.remedy }
    }

    /// A change that Warren can make.
    package enum Fix: Hashable, Sendable {
        case enableFlag
        case convert
        /// Replaces a policy with this copy, which lacks the mirroring keys. If no key is left, clears the policy.
        case replacePolicy(PolicyInfo)
        case changes([FixStep])
    }

    /// The broker's address, or the file's path.
    package let source: String
    /// The product with the versions that its nodes run, such as "RabbitMQ 3.13.7".
    package let product: String
    package let from: Version
    /// The releases to upgrade through, ending with the goal. Empty if the
    /// broker already runs the goal.
    package let steps: [Version]
    /// The items in the order in which to fix them.
    package var items: [Item] = []
    /// Sentences that describe what could not be read. If there are any, the upgrade is never reported as safe.
    package let gaps: [String]
    /// Instructions for checks that the user must make, because the management API does not show the answer.
    package private(set) var manualChecks: [String] = []
    /// Whether the broker is Warren's own, whose users migrate to RabbitMQ instead of upgrading in place.
    let isMigration: Bool
    /// Whether a running broker was checked, rather than a definitions file.
    private let isLive: Bool

    /// Checks a broker for the next step of its upgrade to `goal`.
    /// - Throws: ``EndpointError/notBegun(_:reason:)`` if no supported path leads to the goal.
    package init(_ snapshot: UpgradeSnapshot, goal: Version) throws(EndpointError) {
        let brokerSnapshot = snapshot.brokerSnapshot
        source = brokerSnapshot.source
        from = snapshot.release
        gaps = brokerSnapshot.gaps
        isMigration = brokerSnapshot.broker.product == .warren
        isLive = brokerSnapshot.isLive
        product =
            isMigration
            ? brokerSnapshot.broker.productTitle : "RabbitMQ " + snapshot.versions.joined(separator: " and ")
        steps = isMigration ? [goal] : from.steps(to: goal)
        let reachesGoal = goal > from && steps.last == goal
        guard goal == from || reachesGoal else {
            throw .notBegun(
                "the checklist",
                reason: goal < from
                    ? "the broker runs \(product), and RabbitMQ cannot be downgraded"
                    : "Warren has no rules for an upgrade from \(product)")
        }
        // The first step may skip releases, and must meet their requirements too.
        let firstTarget = steps.first ?? from
        let demands = Version.upgradeTable.filter { from < $0.release && $0.release <= firstTarget }
        let allDemands = Version.upgradeTable.filter { from < $0.release && $0.release <= goal }
        let finder = UpgradeFinder(
            snapshot, rules: Set(allDemands.flatMap(\.rules)), flags: Set(demands.flatMap(\.flags)))
        // A broker that already runs the goal is checked only for feature flags that are still disabled.
        let rules: [UpgradeRule] = steps.isEmpty ? [.stableFlag] : UpgradeRule.allCases
        items = rules.flatMap { [steps] rule in
            // The table lists only the first of the two rules about policies with `ha-mode`.
            let listedRule = rule == .mirroringKeys ? .mirroringPolicy : rule
            let release = allDemands.first { $0.rules.contains(listedRule) }?.release ?? firstTarget
            let laterStep = release > firstTarget ? steps.first { $0 >= release } : nil
            return finder.items(of: rule).sorted { $0.id < $1.id }.map { item in
                var item = item
                item.laterStep = finder.concernsNextStep(item) ? nil : laterStep
                return item
            }
        }

        guard let nextRelease = steps.first else { return }
        manualChecks =
            finder.manualChecks + demands.flatMap(\.manualChecks) + [
                "Check that RabbitMQ \(nextRelease) supports your Erlang version and your community plugins."
            ]
        if brokerSnapshot.isLive { manualChecks.append("Check the clients that are not connected now.") }
    }

    /// The heading that names the next step of the upgrade, such as "RabbitMQ 3.13.7 → 4.2".
    package var title: String {
        guard let nextRelease = steps.first else { return product }
        return isMigration ? "\(product) → RabbitMQ \(nextRelease)" : "\(product) → \(nextRelease)"
    }

    /// A note that explains the checklist's scope; nil for an ordinary upgrade that reaches the goal in one step.
    package var path: String? {
        if isMigration {
            return
                "Warren cannot be upgraded to RabbitMQ in place. These changes prepare its definitions and clients for a move."
        }
        if steps.isEmpty {
            return isLive
                ? "The cluster runs \(from), so only its feature flags were checked."
                : "The file is from \(from), so there is no upgrade to check."
        }
        guard steps.count > 1 else { return nil }
        return
            "This upgrade takes \(steps.count) steps: \(([from] + steps).map(\.description).joined(separator: " → ")). "
            + "Check again after each one."
    }

    /// The severity of the worst item; nil if there are no items.
    package var severity: Severity? { items.map(\.rule.impact.severity).max() }

    /// Whether the upgrade will work, in a few words.
    package var verdict: String {
        let blockers = items.filter { $0.rule.impact.severity > .note }
        let blockerCount = blockers.count { $0.laterStep == nil }
        let reviewCount = items.count - blockers.count
        let laterClauses = steps.compactMap { step -> String? in
            let count = blockers.count { $0.laterStep == step }
            return count == 0 ? nil : "; \(count.grouped) to fix before \(step)"
        }
        let reviewClause = (reviewCount == 0 ? "" : ", \(reviewCount.grouped) to review") + laterClauses.joined()
        // If the broker already runs the goal, all items are feature flags.
        if steps.isEmpty, blockerCount > 0 {
            return "\(blockerCount.counting("feature flag")) to enable before the next upgrade"
        }
        if blockerCount > 0 { return "not ready: \(blockerCount.grouped) to fix\(reviewClause)" }
        let scope = laterClauses.isEmpty ? "" : " for \(steps[0])"
        return gaps.isEmpty
            ? "no blocker found\(scope)\(reviewClause)" : "unknown: the check is incomplete\(reviewClause)"
    }
}
