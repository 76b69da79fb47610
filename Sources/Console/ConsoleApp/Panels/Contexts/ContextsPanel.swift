import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal

extension PanelID {
    /// The only panel that is about more than one broker.
    package static let contexts = PanelID(ContextsPanel.self)
}

/// The list of contexts: one line for each context.
struct ContextsPanel: ListPanel, BackgroundPanel {
    static let title = PanelTitle(
        name: "contexts", tab: "Contexts", summary: "all brokers of the configuration; enter switches")
    static let isPerVhost = false
    static let actions = PanelActions(list: [.addContext])

    static let listing = Listing(
        "context", ContextRows.columns, items: { Sample(value: $0.contextList.lines).page() },
        ref: { .context($0.label.name) },
        unlisted: { _ in nil }, words: ContextRows.words, refresh: ContextRows.refresh,
        rows: { lines, _ in lines.map(ContextRows.row) })

    /// The last answers; nil until the contexts are polled.
    fileprivate var contextList: ContextList?

    static func freshness(_ state: ConsoleState) -> Freshness { Freshness(state.monitor.overview) }

    static func detail(_ ref: ObjectRef, _ state: ConsoleState) -> ObjectDetail? {
        guard let line = state.contextList[ref] else { return nil }
        var detail = ObjectDetail()
        detail.head("BROKER")
        detail.add("address", line.address)
        detail.add("cluster", line.glance?.overview.clusterName)
        detail.add("product", line.glance.map { "\($0.capabilities.product.name) \($0.capabilities.version)" })
        detail.add("user", line.glance?.capabilities.user?.name)
        detail.add("read-only context", flag: line.label.isReadOnly)
        guard let nodes = line.glance?.nodes else { return detail }
        detail.head("NODES \(nodes.count)")
        for node in nodes {
            let isWell = !line.problems.contains { $0.problem.subject.name == node.name }
            let load = "memory \(Figures.bytes(node.memUsed))/\(Figures.bytes(node.memLimit))"
            let state = node.running == false ? "down" : "\(load)  disk \(Figures.bytes(node.diskFree))"
            let alarms = NodeRows.alarms(node).isEmpty ? "" : "  " + NodeRows.alarmText(node)
            detail.lines.append(.row("\(node.name)  \(state)\(alarms)", isWell ? .text : .critical, nil))
        }
        return detail
    }

    /// The brokers side by side on one scale, the selected one first.
    static func relatedObjects(_ ref: ObjectRef, _ state: ConsoleState) -> RelatedObjects {
        let answered = state.contextList.lines.filter { !$0.points.isEmpty }
        let lines =
            (answered.filter { $0.label.name == ref.id.name } + answered.filter { $0.label.name != ref.id.name })
            .prefix(state.panelSize.columns / chartWidth)
        return RelatedObjects(charts: [
            TimeChart(lines.map { .init("\($0.label.name) in", .publish, $0.points, at: \.time, \.publish) }),
            TimeChart(
                lines.map { .init("\($0.label.name) ready", .depth, $0.points, at: \.time, \.ready, .count) }),
        ])
    }

    private static let chartWidth = 32

    static func perform(_ action: Action, _ state: inout ConsoleState) -> [Effect]? {
        guard action == .open, let ref = state.list.target else { return nil }
        state.list.keepSelection()
        return state.switchContext(to: ref.id.name)
    }

    /// Polls the contexts only while the panel is on the screen and refreshing is not paused.
    static func afterEvent(_ state: inout ConsoleState) -> [Effect] {
        let names = state.panel == .contexts && !state.liveMonitor.isPaused ? state.settings.contexts.map(\.name) : []
        guard names.isEmpty != (state[Self.self].contextList?.polledSince == nil) else { return [] }
        state.contextList.polledSince = names.isEmpty ? nil : state.now
        return [.pollContexts(names)]
    }
}

extension ObjectRef {
    static func context(_ name: String) -> ObjectRef { ObjectRef(.contexts, ObjectID(vhost: "", name: name)) }
}

extension ConsoleState {
    var contextList: ContextList {
        get { self[ContextsPanel.self].contextList ?? ContextList(settings) }
        set { self[ContextsPanel.self].contextList = newValue }
    }

    /// Takes over the list of contexts after one was added.
    mutating func know(_ contexts: [ContextLabel]) {
        guard contexts != settings.contexts else { return }
        var list = contextList
        settings.contexts = contexts
        list.extend(to: settings)
        contextList = list
        updateList(of: .contexts)
    }
}
