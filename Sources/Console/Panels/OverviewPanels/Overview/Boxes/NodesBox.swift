import WarrenBasics
import WarrenCluster
import WarrenClusterPanels
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenReports
import WarrenTerminal

/// The nodes: one line for each, or side by side if the box has fewer lines.
struct NodesBox: BoxView {
    /// The minimum width of a node when several are shown side by side.
    private static let minWidth = 22
    /// The minimum width, in columns, at which a node's line has labels and whole sentences.
    private static let wideWidth = 60
    /// The maximum width of the memory meter, in columns. A wider meter would not be more informative.
    private static let maxMeterWidth = 30
    /// A name up to this width is never truncated. A longer one may take a third of its line.
    private static let guaranteedNameWidth = 8

    private let state: any PanelContext
    private let nodes: [NodeInfo]

    init(_ state: any PanelContext) {
        let nodes = state.monitor.listedNodes.value ?? []
        let downNames = Set(state.monitor.cluster.nodes.filter { !$0.isServing }.map(\.name))
        // Not all nodes of a large cluster fit in the box, so list those that are down first.
        let namesListedFirst = nodes.count > 3 ? downNames : []
        self.state = state
        self.nodes =
            nodes.filter { namesListedFirst.contains($0.name) } + nodes.filter { !namesListedFirst.contains($0.name) }
    }

    var wantedRows: Int { max(1, nodes.count) }
    var targets: [ObjectRef] { nodes.map { .node($0.name) } }
    var isStale: Bool { state.monitor.nodes.isStale }

    /// Lays out the nodes in a grid with as few columns as will hold them all. If the box is too narrow for that, the
    /// grid scrolls so that the selected node is visible.
    func slots(_ size: Size, selected: ObjectRef?) -> [Slot] {
        guard size.rows > 0 else { return [] }
        let neededPerRow = (nodes.count + size.rows - 1) / size.rows
        let nodesPerRow = max(1, min(neededPerRow, size.columns / Self.minWidth))
        let targets = targets
        let visibleCount = nodesPerRow * size.rows
        let gap = 2
        let width = (size.columns + gap) / nodesPerRow
        let selectedIndex = targets.firstIndex { $0 == selected } ?? 0
        let top = max(0, selectedIndex - visibleCount + 1)
        return targets.dropFirst(top).prefix(visibleCount).enumerated().map { index, ref in
            Slot(
                ref: ref,
                area: Rect(column: index % nodesPerRow * width, row: index / nodesPerRow, columns: width - gap, rows: 1)
            )
        }
    }

    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        let clusterNodes = state.monitor.cluster.nodes
        let broker = state.monitor.capabilities
        let facts = [
            broker?.productTitle, broker?.user.map { "user \($0.name)" }, state.ownAMQPAddress,
            broker?.listsAllNodes == false ? "lists only the node that answers" : nil,
        ]
        return TitledBox(
            "Nodes",
            count: clusterNodes.isEmpty ? nil : "\(state.monitor.cluster.servingCount) of \(clusterNodes.count) up",
            note: facts.compactMap { $0 }.joined(separator: " · "))
    }

    /// Draws each node's sign and name. They are followed by the figures of a healthy node, or by what is wrong with
    /// any other node.
    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        if let placeholderText = state.monitor.listedNodes.placeholderText { return canvas.putEmpty(placeholderText) }
        let context = NodeContext(state.monitor)
        let visibleNodes = slots.compactMap { slot in nodes.first { $0.name == slot.ref.id.name } }
        let width = slots.first?.area.columns ?? 0
        let isWide = width >= Self.wideWidth
        // A full name may take a quarter of a wide line. Fitting a name to a width of 0 always gives its short form.
        let maxFullNameWidth = isWide ? width / 4 : 0
        let names = visibleNodes.map { state.nodeNames.fit($0.name, maxFullNameWidth) }
        let maxNameWidth = max(Self.guaranteedNameWidth, width / 3)
        let nameWidth = min(names.widest { $0 }, maxNameWidth)
        let signWidth = "● ".count
        let gapAfterName = isWide ? 2 : 1
        let facts = visibleNodes.map { self.facts($0, context, isWide: isWide) }
        let factWidths = (facts.first ?? []).indices.map { index in facts.widest { $0[index] } }
        for (index, node) in visibleNodes.enumerated() {
            let area = slots[index].area
            let nodeState = context.state(of: node)
            let roleOfState: ThemeRole = nodeState?.role ?? .dim
            let role = NodeRows.alarms(node).isEmpty ? roleOfState : .critical
            // Only a running node without alarms has the plain text colour.
            let isHealthy = role == .text
            canvas.put(Self.sign(for: role), isHealthy ? .good : role, column: area.column, row: area.row)
            let nameColumn = area.column + signWidth
            canvas.put(names[index], role, column: nameColumn, row: area.row, cell: nameWidth, alignsRight: false)
            let pen = nameColumn + nameWidth + gapAfterName
            guard isHealthy, node.reportsAlarms || node.memUsed != nil else {
                let alarm = NodeRows.Alarm.all(of: node).first?.title
                let shortStatus = isHealthy ? "no statistics" : alarm ?? nodeState?.rawValue ?? "unknown"
                let status = isWide ? NodeWords.text(node, context) : shortStatus
                canvas.put([(status, isHealthy ? .dim : role)], column: pen, row: area.row, end: area.endColumn)
                continue
            }
            drawFigures(of: node, facts: facts[index], widths: factWidths, in: area, from: pen, &canvas)
        }
    }

    private static func sign(for role: ThemeRole) -> String {
        switch role {
        case .critical: "✖"
        case .warning: "▲"
        case .dim: "○"
        default: "●"
        }
    }

    /// Draws a node's memory meter from the column `start`, followed by `facts`, which are short texts such as "up 3d".
    /// `factWidths` are the same for all nodes, so that these texts line up.
    private func drawFigures(
        of node: NodeInfo, facts: [String], widths factWidths: [Int], in area: Rect, from start: Int,
        _ canvas: inout Canvas
    ) {
        let width = area.columns
        let label = width >= Self.wideWidth ? "memory " : ""
        var pen = start
        let gapAfterMeter = 1
        let gapBetweenFacts = 3
        // Show as many facts as fit. The first must leave one cell for the memory meter, and the others about a fifth
        // of the width.
        var meterWidth = area.endColumn - pen - label.count
        var factCount = 0
        for factWidth in factWidths {
            let isFirst = factCount == 0
            let minMeterWidth = isFirst ? 1 : width / 5 - 1
            let widthWithGap = factWidth + (isFirst ? gapAfterMeter : gapBetweenFacts)
            guard meterWidth - widthWithGap >= minMeterWidth else { break }
            meterWidth -= widthWithGap
            factCount += 1
        }
        meterWidth = min(meterWidth, Self.maxMeterWidth)
        if !label.isEmpty { pen += canvas.put(label, .dim, column: pen, row: area.row) }
        if let share = NodeRows.memoryShare(node), meterWidth > 0 {
            canvas.putMeter(
                share, share > NodeRows.highMemoryShare ? .warning : .meter, column: pen, row: area.row,
                width: meterWidth)
        }
        pen += max(0, meterWidth) + gapAfterMeter
        for index in 0..<factCount {
            let isMemoryUse = index == 0
            canvas.put(
                facts[index], isMemoryUse ? .text : .dim, column: pen, row: area.row, cell: factWidths[index],
                alignsRight: isMemoryUse)
            pen += factWidths[index] + gapBetweenFacts
        }
    }

    /// The texts that follow a node's memory meter: its memory use first, and then the others in order of importance.
    private func facts(_ node: NodeInfo, _ context: NodeContext, isWide: Bool) -> [String] {
        let limit = isWide ? node.memLimit.map { " / " + Figures.bytes($0) } : nil
        let roles = context.roles(of: node.name)
        let files = both(node.fdUsed, node.fdTotal).map { "\(Figures.count($0)) of \(Figures.count($1)) files" }
        return [
            Figures.bytes(node.memUsed) + (limit ?? ""),
            roles.map { "leads \(NodeRows.queueCountText($0.leaders, context))" } ?? "",
            node.diskFree.map { "disk \(Figures.bytes($0)) free" } ?? "",
            node.uptime.map { "up " + Figures.wholeAge(.milliseconds($0)) } ?? "", files ?? "",
        ]
    }
}
