import WarrenAudit
import WarrenChanges
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

extension Action {
    static let fixForUpgrade = Action(
        name: "upgrade-fix", defaultKeys: ["r"], label: "fix",
        description: "enable the flag, convert the queue or change the policy",
        group: .change, isDangerous: true, needsSelection: true, needs: [.fixableItem], footerRank: 2,
        run: { state in state.act(on: state.upgradeRow(state.list.target)?.item.flatMap(state.fix)) { [.confirm($0)] } }
    )

    static let upgradeTarget = Action(
        name: "upgrade-to", defaultKeys: ["n"], label: "target", description: "check the upgrade to another release",
        group: .view,
        needs: [
            Precondition {
                let releaseCount = $0.monitor[UpgradePanel.list].value?.count ?? 0
                return releaseCount > 1 ? nil : "there is no other release to upgrade to"
            }
        ],
        footerRank: 3, run: { _ in [UpgradePanel.change { $0.targetSwitchCount += 1 }, .reset(.upgrade)] })
}

extension Precondition {
    /// Requires that the console has a fix for the selected row, and that the user has the tags to apply it.
    fileprivate static let fixableItem = Precondition { state in
        guard let row = state.upgradeRow(state.list.target) else { return nil }
        switch row.item?.fix {
        case nil:
            return "the console cannot fix this" + (row.item.map { ". \($0.remedy)" } ?? "")
        case .enableFlag: return Precondition.tag(.administrator).refusal(state)
        case .convert: return nil
        case .replacePolicy(let policy):
            return Precondition.tag(policy.isOperator ? .administrator : .policymaker).refusal(state)
        case .changes(let changes): return changes.lazy.compactMap { Precondition.tag($0.tag).refusal(state) }.first
        }
    }
}

extension PanelContext {
    /// The order that fixes an item and thereby takes it off the checklist; nil if the console cannot fix it.
    fileprivate func fix(_ item: UpgradeChecklist.Item) -> ConsoleOrder? {
        var consoleOrder: ConsoleOrder
        switch item.fix {
        case nil: return nil
        case .enableFlag: consoleOrder = .enableFlag(item.id.name)
        case .convert: consoleOrder = conversion(of: item.id)
        case .replacePolicy(let policy): consoleOrder = .stripMirroring(leaving: policy)
        case .changes(let changes):
            consoleOrder = .fix(item.rule.rawValue, of: "queue \(item.id.name)", item.id, by: changes)
        }
        consoleOrder.removes = UpgradeRow.ref(of: item)
        return consoleOrder
    }
}

extension ConsoleOrder {
    /// Replaces a policy with `strippedPolicy`, the same policy without its mirroring keys, or clears it if no key is
    /// left. Fails if the policy has changed since the checklist was read.
    fileprivate static func stripMirroring(leaving strippedPolicy: PolicyInfo) -> ConsoleOrder {
        var consoleOrder: ConsoleOrder =
            if !strippedPolicy.definition.isEmpty {
                .setPolicy(strippedPolicy)
            } else if strippedPolicy.isOperator {
                .clearOperatorPolicy(strippedPolicy.id)
            } else {
                .clearPolicy(strippedPolicy.id)
            }
        // The policy already exists, so there is no new row to select afterwards.
        consoleOrder.creates = nil
        consoleOrder.order.perform = { [perform = consoleOrder.order.perform] context throws(EndpointError) in
            var currentPolicy = try await context.endpoint.allPolicies(vhost: strippedPolicy.vhost).first {
                $0.id == strippedPolicy.id && $0.isOperator == strippedPolicy.isOperator
            }
            // Strip the broker's current policy in the same way. The two are then equal unless it has been edited.
            let settings = currentPolicy?.definition.withoutMirroring ?? [:]
            currentPolicy?.definition = settings
            guard currentPolicy == strippedPolicy else {
                throw .notBegun("the change", reason: "the policy has changed since the checklist was read")
            }
            return try await perform(context)
        }
        return consoleOrder
    }
}

extension ConsoleOrder {
    /// Enables a RabbitMQ feature flag. Before the confirmation, it checks that the flag can be enabled and that all
    /// nodes run the same release.
    static func enableFlag(_ name: String) -> ConsoleOrder {
        ConsoleOrder(
            words: Words(verb: "enable", inProgress: "Enabling", noun: "feature flag", title: name),
            target: ObjectID(vhost: "", name: name), operations: [.enableFeatureFlag],
            readBlastRadius: { endpoint, _ throws(EndpointError) in
                let flags = try await (endpoint as? any FeatureInspecting)?.featureFlags()
                guard let flag = flags?.first(where: { $0.name == name }) else {
                    throw .notFound("feature flag '\(name)'")
                }
                if let reason = flag.enableRefusal { throw .notBegun("enabling", reason: reason) }
                try await requireOneRelease(at: endpoint)
                // The rules are RabbitMQ's (https://www.rabbitmq.com/docs/feature-flags).
                return BlastRadius { _ in
                    [
                        "This cannot be undone. Afterwards no node can run a version without this flag.",
                        "It is enabled on all nodes, with the flags that it depends on. Clients may wait while data is migrated.",
                    ]
                }
            },
            perform: { context throws(EndpointError) in
                try await context.endpoint(as: (any FeatureInspecting).self).enableFeatureFlag(name)
                return .accepted
            })
    }

    /// - Throws: If the nodes run different releases, or if a node is stopped, so that its release is unknown.
    private static func requireOneRelease(at endpoint: any Inspecting) async throws(EndpointError) {
        // Check the nodes' versions too, because RabbitMQ does not mark every flag that would break a
        // mixed-version cluster as unavailable (seen with 4.2.5 and 4.3.6).
        let nodes = try await endpoint.nodes()
        let releases = Set(nodes.compactMap(\.version)).sorted()
        guard releases.count < 2 else {
            throw .notBegun(
                "enabling",
                reason: "the nodes run \(releases.joined(separator: " and ")); finish the upgrade first")
        }
        if let stoppedNode = nodes.first(where: { $0.running == false }) {
            throw .notBegun("enabling", reason: "\(stoppedNode.name) is not running, so its release is unknown")
        }
    }
}

extension FeatureFlag {
    /// Why the console does not enable this flag; nil if it can be enabled.
    fileprivate var enableRefusal: String? {
        switch state {
        case "disabled": isExperimental ? "\(name) is experimental" : nil
        case "enabled": "\(name) is already enabled"
        case "state_changing": "\(name) is being enabled"
        default: "not all nodes have \(name); upgrade them first"
        }
    }
}
