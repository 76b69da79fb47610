import WarrenBasics
import WarrenClusterPanels
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// The list of contexts: one line for each context.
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
        let state = node.running == false ? "down" : "\(load)  disk \(Figures.bytes(node.diskFree))"
        let alarms = NodeRows.alarms(node).isEmpty ? "" : "  " + NodeRows.alarmText(node)
        return .row("\(node.name)  \(state)\(alarms)", isHealthy ? .text : .critical, nil)
    }

    /// Charts that compare the brokers on one scale, with the selected broker first.
    package static func relatedObjects(_ ref: ObjectRef, _ state: any PanelContext) -> RelatedObjects {
        let linesWithData = state.contextList.lines.filter { !$0.points.isEmpty }
        let selectedLines = linesWithData.filter { $0.label.name == ref.id.name }
        let otherLines = linesWithData.filter { $0.label.name != ref.id.name }
        let lines = (selectedLines + otherLines).prefix(state.panelSize.columns / chartWidth)
        return RelatedObjects(charts: [
            TimeChart(
                "Published",
                zip(lines, ThemeRole.series).map { .init($0.label.name, $1, $0.points, at: \.time, \.publish) }),
            TimeChart(
                "Ready",
                zip(lines, ThemeRole.series).map { .init($0.label.name, $1, $0.points, at: \.time, \.ready, .count) }),
        ])
    }

    private static let chartWidth = 32

    package mutating func perform(_ action: Action, _ state: any PanelContext) -> [PanelEffect]? {
        guard action == .open, let ref = state.list.target else { return nil }
        return [.switchContext(ref.id.name)]
    }

    /// Polls the contexts only while the panel is on the screen and refreshing is not paused.
    package mutating func afterEvent(_ state: any PanelContext) -> [PanelEffect] {
        let isActive = state.panel == .contexts && !state.liveMonitor.isPaused
        let names = isActive ? state.broker.contexts.map(\.name) : []
        let shouldPoll = !names.isEmpty
        let isPolling = contextList?.polledSince != nil
        guard shouldPoll != isPolling else { return [] }
        contextList = state.contextList
        contextList?.polledSince = shouldPoll ? state.now : nil
        return [.request(PollContexts(names: names))]
    }

    /// Adds lines for new contexts.
    package mutating func extend(to broker: BrokerSettings) { contextList?.extend(to: broker) }
}

extension ObjectRef {
    package static func context(_ name: String) -> ObjectRef { ObjectRef(.contexts, ObjectID(vhost: "", name: name)) }
}

extension PanelContext {
    package var contextList: ContextList { self[ContextsPanel.self].contextList ?? ContextList(broker) }
}
