/// Every node.
package struct NodesPanel: ListPanel {
    package static let title = PanelTitle(tab: "Nodes", key: "6", summary: "every node")
    package static let polls: Set<Resource> = [.overview, .nodes, .faults, .leadership]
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
        return node.map { ObjectDetail($0, NodeContext(state.monitor), stop: StopAnswer(ref.id.name, state.monitor)) }
    }

    package static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] {
        [TimeChart("Memory", subject: .node(ref.id.name), [memory(of: ref.id.name, titled: "memory", .meter, monitor)])]
    }

    /// The memory of every node stands on one scale, so that the odd one shows.
    package static func preview(_ ref: ObjectRef, _ state: any PanelContext) -> Preview {
        let names = state.nodeNames
        let series = state.list.rows.prefix(ThemeRole.series.count).enumerated().map {
            memory(of: $1.ref.name, titled: names.fit($1.ref.name, 0), ThemeRole.series[$0], state.monitor)
        }
        return Preview(
            detail: detail(ref, state), charts: [TimeChart("Memory", series)], aside: NodeLinksView.aside(state))
    }

    package static func relatedObjects(_ ref: ObjectRef, _ state: any PanelContext) -> RelatedObjects {
        .queues("Queues led by \(ref.name)", state) { ($0.leader ?? $0.node) == ref.id.name }
    }

    private static func memory(of node: String, titled title: String, _ role: ThemeRole, _ monitor: MonitorState)
        -> TimeChart.Series
    {
        TimeChart.Series(title, role, monitor.history.object(.node(node)), at: \.time, \.level, .bytes)
    }
}
