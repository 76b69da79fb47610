import WarrenChanges

/// RabbitMQ's feature flags.
package struct FeatureFlagsPanel: ListPanel {
    package static let title = PanelTitle(tab: "Flags", summary: "every feature flag; enable them before an upgrade")
    package static let needs: [Precondition] = [.featureFlags]
    package static let polls: Set<Resource> = [.list(.featureFlags)]
    package static let isPerVhost = false
    package static let actions = PanelActions(both: [.enableFlag])

    package static let listing = Listing(
        FeatureFlagRows.columns, items: { $0.monitor[.featureFlags].page() }, ref: { $0.ref },
        unlisted: { ObjectRef(.featureFlags, ObjectID(vhost: "", name: $0.name)) },
        totals: { rows in
            let count = rows.count(where: \.isProblem)
            return rows.isEmpty ? "" : "\(count == 0 ? "none" : "\(count)") to enable before an upgrade"
        },
        rows: { flags, _ in flags.map(FeatureFlagRows.row) })

    package init() {}

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        state.monitor.flag(ref).map { ObjectDetail($0) }
    }
}

extension PolledList<[FeatureFlag]> {
    package static let featureFlags = Self(
        "feature flags", fetch: { endpoint, _ throws(EndpointError) in try await endpoint.flags() })
}

extension Inspecting {
    fileprivate func flags() async throws(EndpointError) -> [FeatureFlag] {
        let product = try await capabilities().product
        guard product == .rabbitMQ, let endpoint = self as? any FeatureInspecting else {
            throw .refused("the request", reason: "\(product.name) has no feature flags")
        }
        return try await endpoint.featureFlags()
    }
}

extension Precondition {
    fileprivate static let featureFlags = Precondition.feature { endpoint in
        endpoint.product == .rabbitMQ ? nil : "\(endpoint.product.name) has no feature flags"
    }

    fileprivate static let disabledFlag = Precondition { $0.monitor.flag($0.list.target)?.enableRefusal }
}

extension Action {
    static let enableFlag = Action(
        name: "enable-flag", defaultKeys: ["c"], label: "enable",
        description: "enable the feature flag on all nodes, permanently",
        group: .change, isDangerous: true, needsSelection: true,
        needs: [.featureFlags, .tag(.administrator), .disabledFlag], footerRank: 2, naming: .target,
        run: { state in state.act(on: state.list.target) { [.confirm(.enableFlag($0.id.name))] } })
}

extension Mutation {
    static func enableFlag(_ name: String) -> Mutation {
        Mutation(
            words: Words(verb: "enable", inProgress: "Enabling", noun: "feature flag", title: name),
            target: ObjectID(vhost: "", name: name),
            readBlastRadius: { endpoint throws(EndpointError) in
                guard let flag = try await endpoint.flags().first(where: { $0.name == name }) else {
                    throw .notFound("feature flag '\(name)'")
                }
                if let reason = flag.enableRefusal { throw .notBegun("enabling", reason: reason) }
                // Not every flag that breaks a mixed cluster is marked as unavailable in it (RabbitMQ 4.2.5 beside 4.3.6).
                let nodes = try await endpoint.nodes()
                let releases = Set(nodes.compactMap(\.version)).sorted()
                guard releases.count < 2 else {
                    throw .notBegun(
                        "enabling",
                        reason: "the nodes run \(releases.joined(separator: " and ")); finish the upgrade first")
                }
                if let away = nodes.first(where: { $0.running == false }) {
                    throw .notBegun("enabling", reason: "\(away.name) is not running, so its release is unknown")
                }
                return .enabling(flag)
            },
            perform: { context throws(EndpointError) in
                try await context.endpoint(as: (any FeatureInspecting).self).enableFeatureFlag(name)
                return .accepted
            })
    }
}

extension BlastRadius {
    /// The rules are RabbitMQ's (https://www.rabbitmq.com/docs/feature-flags).
    static func enabling(_ flag: FeatureFlag) -> BlastRadius {
        var sentences = [
            "This cannot be undone. Afterwards no node can run a version without this flag.",
            "It is enabled on all nodes, with the flags that it depends on. Clients may wait while data is migrated.",
        ]
        if flag.isExperimental {
            let support =
                flag.experimentLevel == "supported"
                ? "RabbitMQ supports it, but try it on a test cluster first."
                : "A later version may be unable to upgrade this cluster. Do not enable it in production."
            sentences.insert("EXPERIMENTAL. \(support)", at: 0)
        }
        return BlastRadius { [sentences] _ in sentences }
    }
}

extension FeatureFlag {
    package var ref: ObjectRef { ObjectRef(.featureFlags, ObjectID(vhost: "", name: name)) }

    var isExperimental: Bool { stability == "experimental" }

    fileprivate var enableRefusal: String? {
        switch state {
        case "disabled": nil
        case "enabled": "\(name) is already enabled, and flags cannot be disabled"
        case "state_changing": "\(name) is being enabled"
        default: "not all nodes have \(name); upgrade them first"
        }
    }
}

extension MonitorState {
    fileprivate func flag(_ ref: ObjectRef?) -> FeatureFlag? { self[.featureFlags].value?.first { $0.ref == ref } }
}
