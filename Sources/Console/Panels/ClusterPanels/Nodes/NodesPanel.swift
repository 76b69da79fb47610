import WarrenChanges
import WarrenCluster
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

package struct NodesPanel: ListPanel {
    package static let title = PanelTitle(tab: "Nodes", key: "6", summary: "every node")
    package static let polls: Set<Resource> = [
        .overview, .nodes, .queues, .faults, .leadership, .list(ClosedClients.byNode),
    ]
    package static let isPerVhost = false
    package static let actions = PanelActions(both: [.rebalance, .faultMenu, .restartNode])

    package static let listing = Listing(
        NodeRows.columns, items: { $0.monitor.listedNodes.page() }, ref: { .node($0.name) },
        objects: { $0.monitor.cluster.nodes.map { .node($0.name) } }, unlisted: { _ in nil },
        rows: { NodeRows.rows($0, $1.monitor) })

    package init() {}

    package static func write(_ state: any PanelContext, to document: inout SnapshotDocument) {
        document.add("nodes", state.monitor.nodes.value)
        document.add("faults", answer: state.monitor.faults)
    }

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        let node = state.monitor.listedNodes.value?.first { $0.name == ref.id.name }
        var detail = node.map {
            ObjectDetail($0, NodeContext(state.monitor), stop: StopAnswer(ref.id.name, state.monitor))
        }
        let hasRequestedMemoryUse = state.list.opened == ref && request(ref, state) != nil
        if hasRequestedMemoryUse { detail?.add(memoryUse: state.monitor.detail, state) }
        return detail
    }

    /// Requests the node's memory breakdown, which only RabbitMQ reports and a recording cannot supply. An unavailable
    /// node is skipped, because the request would hang.
    package static func request(_ ref: ObjectRef, _ state: any PanelContext) -> DetailTarget? {
        let monitor = state.monitor
        guard monitor.capabilities?.has(.independentNodes) == true, !monitor.isRecorded,
            monitor.cluster[ref.id.name]?.isAway != true
        else { return nil }
        return .node(ref.id.name)
    }

    /// Charts the node's memory use and its free disk space, each with a flat line at the limit that raises an alarm.
    package static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] {
        let name = ref.id.name
        let node = monitor.nodes.value?.first { $0.name == name }
        let points = monitor.history.object(.node(name))
        func limit(_ title: String, _ bytes: Int?) -> TimeChart.Series {
            TimeChart.Series(title, .dim, points, at: \.time, { _ in bytes.map(Double.init) }, .bytes)
        }
        let free = TimeChart.Series("free disk", .meter, points, at: \.time, \.freeDisk, .bytes)
        return [
            TimeChart(
                "Memory", subject: .node(name),
                [memory(of: name, titled: "memory", .meter, monitor), limit("memory limit", node?.memLimit)]),
            TimeChart("Disk", [free, limit("disk limit", node?.diskFreeLimit)]),
        ]
    }

    /// Charts the memory of all nodes on one scale, so that an outlier stands out.
    package static func preview(_ ref: ObjectRef, _ state: any PanelContext) -> Preview {
        let names = state.nodeNames
        // Each node needs a colour of its own, so there are at most as many lines as colours.
        let series = zip(state.list.rows, ThemeRole.series).map { row, colour in
            // No name fits a width of 0, so each is shortened.
            let shortName = names.fit(row.ref.name, 0)
            return memory(of: row.ref.name, titled: shortName, colour, state.monitor)
        }
        return Preview(
            detail: detail(ref, state), charts: [TimeChart("Memory", series)], aside: NodeLinksView.aside(state))
    }

    package static func relatedObjects(_ ref: ObjectRef, _ state: any PanelContext) -> RelatedObjects {
        .queues("Queues led by \(ref.name)", state) { ($0.leader ?? $0.node) == ref.id.name }
    }

    /// A chart line of the node's memory use over time, in bytes.
    private static func memory(of node: String, titled title: String, _ role: ThemeRole, _ monitor: MonitorState)
        -> TimeChart.Series
    {
        TimeChart.Series(title, role, monitor.history.object(.node(node)), at: \.time, \.level, .bytes)
    }
}
