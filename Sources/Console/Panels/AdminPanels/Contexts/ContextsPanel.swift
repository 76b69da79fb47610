import WarrenBasics
import WarrenClusterPanels
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// Lists the configured brokers, which are called contexts, and switches between them.
package struct ContextsPanel: ListPanel, BackgroundPanel {
    package static let title = PanelTitle(tab: "Contexts", summary: "all configured brokers; enter switches")
    package static let isPerVhost = false
    package static let actions = PanelActions(list: [.addContext])

    package static let listing = Listing(
        ContextRows.columns, items: { Sample(value: $0.contextList.lines).page() },
        ref: { .context($0.label.name) },
        unlisted: { _ in nil }, words: ContextRows.words, refresh: ContextRows.refresh,
        rows: { lines, _ in lines.map(ContextRows.row) })

    /// The latest results of polling each context's broker; nil until polling first starts.
    package var contextList: ContextList?

    package init() {}

    package static func freshness(_ state: any PanelContext) -> Freshness { Freshness(state.monitor.overview) }

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let line = state.contextList[ref] else { return nil }
        var detail = ObjectDetail()
        detail.head("BROKER")
        detail.add("address", line.address)
        detail.add("cluster", line.summary?.overview.clusterName)
        detail.add("product", line.summary.map { "\($0.capabilities.product.name) \($0.capabilities.version)" })
        detail.add("user", line.summary?.capabilities.user?.name)
        detail.add("read-only context", flag: line.label.isReadOnly)
        guard let nodes = line.summary?.nodes else { return detail }
        detail.head("NODES \(nodes.count)")
        detail.lines += nodes.map { nodeLine($0, in: line) }
        return detail
    }

    private static func nodeLine(_ node: NodeInfo, in line: ContextLine) -> ObjectDetail.Line {
        let isHealthy = !line.problems.contains { $0.problem.subject.name == node.name }
        let load = "memory \(Figures.bytes(node.memUsed))/\(Figures.bytes(node.memLimit))"
        let status = node.running == false ? "down" : "\(load)  disk \(Figures.bytes(node.diskFree))"
        let alarms = NodeRows.alarms(node).isEmpty ? "" : "  " + NodeRows.alarmText(node)
        return .row("\(node.name)  \(status)\(alarms)", isHealthy ? .text : .critical, nil)
    }

    /// Charts that compare the brokers on one scale, with the selected broker first.
    package static func relatedObjects(_ ref: ObjectRef, _ state: any PanelContext) -> RelatedObjects {
        let linesWithData = state.contextList.lines.filter { !$0.points.isEmpty }
        let selectedLines = linesWithData.filter { $0.label.name == ref.id.name }
        let otherLines = linesWithData.filter { $0.label.name != ref.id.name }
        let maxBrokers = state.panelSize.columns / columnsPerBroker
        let lines = (selectedLines + otherLines).prefix(maxBrokers)
        return RelatedObjects(charts: [
            TimeChart(
                "Published",
                zip(lines, ThemeRole.series).map { line, role in
                    .init(line.label.name, role, line.points, at: \.time, \.publish)
                }),
            TimeChart(
                "Ready",
                zip(lines, ThemeRole.series).map { line, role in
                    .init(line.label.name, role, line.points, at: \.time, \.ready, .count)
                }),
        ])
    }

    /// The panel width, in columns, that each broker in the comparison charts needs.
    private static let columnsPerBroker = 32

    /// Makes the open action switch to the selected context. Returns nil to let any other action run as usual.
    package mutating func perform(_ action: Action, _ state: any PanelContext) -> [PanelEffect]? {
        guard action == .open, let ref = state.list.target else { return nil }
        return [.switchContext(ref.id.name)]
    }

    /// Starts or stops polling the contexts, so that they are polled only while the panel is on the screen and
    /// refreshing is not paused. A request with no names stops the polling.
    package mutating func afterEvent(_ state: any PanelContext) -> [PanelEffect] {
        let isActive = state.panel == .contexts && !state.liveMonitor.isPaused
        let names = isActive ? state.broker.contexts.map(\.name) : []
        let shouldPoll = !names.isEmpty
        let isPolling = contextList?.polledSince != nil
        guard shouldPoll != isPolling else { return [] }
        // `state.contextList` is the stored list, or a new one if polling starts for the first time.
        contextList = state.contextList
        contextList?.polledSince = shouldPoll ? state.now : nil
        return [.request(PollContexts(names: names))]
    }

    /// Adds a line for each context in `broker` that is not listed yet.
    package mutating func extend(to broker: BrokerSettings) { contextList?.extend(to: broker) }
}

extension ObjectRef {
    package static func context(_ name: String) -> ObjectRef { ObjectRef(.contexts, ObjectID(vhost: "", name: name)) }
}

extension PanelContext {
    package var contextList: ContextList { self[ContextsPanel.self].contextList ?? ContextList(broker) }
}
