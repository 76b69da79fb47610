import WarrenChanges
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// Every policy and operator policy.
package struct PoliciesPanel: ListPanel {
    package static let title = PanelTitle(tab: "Policies", key: "8", summary: "every policy")
    package static let needs: [Precondition] = [.policies]
    package static let polls: Set<Resource> = [.list(.policies), .list(.everyQueue)]
    package static let actions = PanelActions(both: [.editPolicy, .clearPolicy], list: [.setPolicy])

    package static let listing = Listing(
        PolicyRows.columns, items: { $0.monitor.policies.page() }, ref: { $0.ref }, unlisted: { .policy($0) },
        rows: { PolicyRows.rows($0, $1.monitor) })

    package init() {}

    package static func refusal(_ state: any PanelContext) -> EndpointError? {
        state.monitor.capabilities?.hasPolicies == false
            ? .refused("the policies", reason: "it has none") : state.monitor.policies.refusal
    }

    package static func write(_ state: any PanelContext, to document: inout SnapshotDocument) {
        document.add("policies", state.monitor.policies.value?.filter { !$0.isOperator })
        document.add("operator_policies", state.monitor.policies.value?.filter(\.isOperator))
    }

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        let policies = state.monitor.policies.value ?? []
        guard let policy = policies.first(where: { $0.ref == ref }) else { return nil }
        return ObjectDetail(policy, state.monitor.everyQueue.value, among: policies)
    }

    /// Tables of the queues that the policy applies to and of the queues without any policy. Empty unless all queues
    /// are loaded.
    package static func relatedObjects(_ ref: ObjectRef, _ state: any PanelContext) -> RelatedObjects {
        let monitor = state.monitor
        var relatedObjects = RelatedObjects()
        guard monitor.hasAllQueues, let policy = monitor.policies.value?.first(where: { $0.ref == ref })
        else { return relatedObjects }
        let queues = (monitor.queues.value?.items ?? []).filter { $0.vhost.exact == policy.vhost.exact }
        let groups = [
            ("Queues under \(policy.title)", queues.filter(policy.applies)),
            ("Queues without a policy", queues.filter { $0.policy == nil && $0.operatorPolicy == nil }),
        ]
        relatedObjects.lists = groups.filter { _, queues in !queues.isEmpty }.map { title, queues in
            RelatedObjects.List(title, queues, QueueRows.columns) { QueueRow($0, QueueContext(state)) }
        }
        return relatedObjects
    }

}

extension PolledList<[PolicyInfo]> {
    package static let policies = Self(
        "policies", isSupported: \.hasPolicies,
        fetch: { endpoint, vhost throws(EndpointError) in try await endpoint.reader.policies(in: vhost) })
}

extension PolledList<Page<QueueInfo>> {
    /// A broker with more queues than this is asked only for their count, because listing them would take seconds.
    private static let maxQueues = 20_000

    /// Every queue without statistics, to count the queues of each policy.
    package static let everyQueue = Self(
        "queues without statistics",
        fetch: { endpoint, vhost throws(EndpointError) in try await fetchEveryQueue(endpoint, vhost: vhost) })

    /// Requests every queue. If there are too many, the page is empty and has only their number.
    package static func fetchEveryQueue(_ endpoint: any Inspecting, vhost: String?) async throws(EndpointError) -> Page<
        QueueInfo
    > {
        let count = try await endpoint.overview().objectTotals.queues ?? 0
        guard count <= maxQueues else {
            return Page(items: [], page: 1, pageSize: 1, filteredCount: count, totalCount: count)
        }
        return Page(whole: try await endpoint.reader.queues(in: vhost))
    }
}

extension MonitorState {
    package var policies: Sample<[PolicyInfo]> {
        get { self[.policies] }
        set { self[.policies] = newValue }
    }

    package var everyQueue: Sample<Page<QueueInfo>> {
        get { self[.everyQueue] }
        set { self[.everyQueue] = newValue }
    }
}

extension ObjectRef {
    package static func policy(_ id: ObjectID) -> ObjectRef { ObjectRef(.policies, id) }
    package static func operatorPolicy(_ id: ObjectID) -> ObjectRef {
        ObjectRef(.policies, id, noun: "operator policy")
    }
}
