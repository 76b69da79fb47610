import WarrenBasics
import WarrenCluster
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenDrillModel
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenReports
import WarrenTerminal

/// The boxes above the timeline of a remote cluster. They show which nodes reach each other, and either the probe's
/// results or the evidence for each node's state.
enum ClusterStrip {
    /// The minimum number of rows that the strip must leave for the timeline below it. The results of a probe are
    /// shown nowhere else, so they may take more.
    private static let minTimelineRows = (usual: 20, withProbe: 11)
    /// The range of widths for a column of the connectivity matrix.
    private static let cellWidths = 9...18
    /// The width of the matrix's REACHABLE column, which shows whether each node answers this console.
    private static let heartbeatWidth = 16
    /// The minimum panel height, in rows, at which the strip is shown even if all nodes are running.
    private static let tallPanelRows = 32
    /// The minimum panel width, in columns, at which the strip is shown.
    private static let minColumns = 60
    /// The minimum width, in columns, of the Probe or Evidence box beside the matrix.
    private static let minSideColumns = 56

    /// The width of a column of the matrix: enough for the short node names, within `cellWidths`.
    private static func cellWidth(_ state: any PanelContext) -> Int {
        let names = state.nodeNames
        let gapWidth = 1
        let neededWidth = state.monitor.cluster.nodes.widest { names.shortened($0.name) } + gapWidth
        return min(max(neededWidth, cellWidths.lowerBound), cellWidths.upperBound)
    }

    /// The height of the strip; 0 if it is not shown. A short panel shows it only during a probe or a failure.
    static func height(_ state: any PanelContext, _ size: Size) -> Int {
        let cluster = state.monitor.cluster
        let probe = state.monitor.probe
        // Include the rows that status lines have taken from the panel, so that they do not make the strip disappear.
        let rows = size.rows + state.coveredRows
        let isNeeded = rows >= tallPanelRows || cluster.nodes.contains { $0.state != .running }
        let pollsEachNode = cluster.isAsked
        let showsCluster = pollsEachNode && cluster.nodes.count > 1 && isNeeded
        guard probe != nil || showsCluster, size.columns >= minColumns else { return 0 }
        // One row for each node, and four for the borders, the heading and the summary line.
        let matrixNodeCount = pollsEachNode ? cluster.nodes.count : 0
        let height = max(matrixNodeCount, probe?.nodes.count ?? 0, 1) + 4
        let minRows = probe == nil ? minTimelineRows.usual : minTimelineRows.withProbe
        return rows - height >= minRows ? height : 0
    }

    /// Draws the connectivity matrix on the left, and the probe or the evidence on the right. If only one box fits, a
    /// probe takes precedence over the matrix, and the matrix over the evidence.
    static func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        let cluster = state.monitor.cluster
        let size = canvas.size
        let borderAndMarginWidth = 4
        // The matrix has a column for the names of its rows, and one for each node.
        let cellsPerRow = 1 + cluster.nodes.count
        let preferredMatrixWidth = borderAndMarginWidth + heartbeatWidth + cellWidth(state) * cellsPerRow
        let hasRoomForBoth = size.columns - preferredMatrixWidth >= minSideColumns
        let pollsEachNode = cluster.isAsked
        let matrixFits = pollsEachNode && preferredMatrixWidth <= size.columns
        let probeTakesAllRoom = state.monitor.probe != nil && !hasRoomForBoth
        let hasMatrix = matrixFits && !probeTakesAllRoom
        let matrixWidth = hasRoomForBoth ? preferredMatrixWidth : size.columns
        if hasMatrix {
            canvas.draw(TitledBox("Connectivity"), in: Rect(column: 0, row: 0, columns: matrixWidth, rows: size.rows)) {
                drawMatrix(cluster, state, &$0)
            }
        }
        let sideColumn = hasMatrix ? matrixWidth : 0
        guard sideColumn < size.columns else { return }
        let sideArea = Rect(column: sideColumn, row: 0, columns: size.columns - sideColumn, rows: size.rows)
        drawProbeOrEvidence(state, in: sideArea, &canvas)
    }

    private static func drawProbeOrEvidence(_ state: any PanelContext, in area: Rect, _ canvas: inout Canvas) {
        if let probe = state.monitor.probe {
            let note: String? =
                if probe.hasEnded {
                    "ended"
                } else if state.refusal(of: .probe) == nil {
                    "\(state.keyName(of: .probe)) stops it"
                } else {
                    nil
                }
            canvas.draw(TitledBox("Probe: confirms through each node", note: note), in: area) {
                drawProbe(probe, state, &$0)
            }
        } else {
            canvas.draw(TitledBox("Evidence"), in: area) { drawEvidence(state.monitor.cluster, state, &$0) }
        }
    }

    /// Draws a row for each node: whether it answers this console, and whether it reaches each of the other nodes. The
    /// last row sums up the cluster's state.
    private static func drawMatrix(_ cluster: Cluster, _ state: any PanelContext, _ canvas: inout Canvas) {
        let names = state.nodeNames
        let columnWidth = cellWidth(state)
        let firstPeerColumn = columnWidth + heartbeatWidth
        canvas.put("REACHABLE", .header, column: columnWidth, row: 0)
        for (index, node) in cluster.nodes.enumerated() {
            let name = TextWidth.cutMiddle(names.shortened(node.name), columnWidth - 1)
            canvas.put(name, .header, column: firstPeerColumn + index * columnWidth, row: 0)
            canvas.put(name, node.state.role, column: 0, row: index + 1)
            let contact = cluster.contacts[node.name]
            let answer = heartbeatText(of: node, in: cluster)
            canvas.put(answer.text, answer.role, column: columnWidth, row: index + 1)
            for (otherIndex, other) in cluster.nodes.enumerated() {
                let reachesOther = contact?.reaches[other.name]
                let reachText = reachesOther.map { $0 ? "yes" : "no" } ?? Figures.notProvided
                let word = other.name == node.name ? "·" : reachText
                let reachRole: ThemeRole = reachesOther.map { $0 ? .good : .critical } ?? .dim
                canvas.put(word, reachRole, column: firstPeerColumn + otherIndex * columnWidth, row: index + 1)
            }
        }
        let (text, role) = summary(cluster)
        canvas.put([(names.shortened(text), role)], column: 0, row: canvas.size.rows - 1, end: canvas.size.columns)
    }

    /// Whether the node answers this console, and how fast.
    private static func heartbeatText(of node: ClusterNode, in cluster: Cluster) -> Phrase {
        let contact = cluster.contacts[node.name]
        return switch contact?.heartbeat {
        case .answers?: ("yes, \(FailoverWords.span(contact?.replyTime ?? 0))", .text)
        case let other?: (other.rawValue, .critical)
        case nil: ("not asked", .dim)
        }
    }

    /// The line under the matrix: the most serious connectivity problem, or else how many nodes are serving.
    private static func summary(_ cluster: Cluster) -> (String, ThemeRole) {
        if let partition = cluster.partition { return ("Partition: " + partition, .critical) }
        if let ends = cluster.cutLinks.first?.between {
            return ("Cut link: " + ends.joined(separator: " – "), .critical)
        }
        if cluster.isOutOfContact { return ("No node answers", .critical) }
        // `servingCount` is a text, which is "?" if the state of any node is unknown.
        let count = "\(cluster.servingCount) of \(cluster.nodes.count) serving"
        if cluster.lacksMajority { return ("\(count): no majority", .critical) }
        return cluster.hasMajority ? ("\(count): a majority", .dim) : (count, .warning)
    }

    private static func drawEvidence(_ cluster: Cluster, _ state: any PanelContext, _ canvas: inout Canvas) {
        guard !cluster.isOutOfContact else {
            return FailoverView.putWrapped(
                "No node answers this console. They may all be down, or the network to them.", .critical, &canvas)
        }
        let texts = evidenceTexts(cluster, state)
        var row = 0
        for (text, role) in texts where row < canvas.size.rows {
            let paragraph = RowDescription(text: state.nodeNames.shortened(text), role: role)
            paragraph.draw(in: Rect(canvas.size).below(row), &canvas)
            row += paragraph.lines(width: canvas.size.columns, limit: canvas.size.rows).count
        }
    }

    /// The paragraphs of the Evidence box: why each troubled node is thought to be in its state, and then which nodes
    /// are healthy.
    private static func evidenceTexts(_ cluster: Cluster, _ state: any PanelContext) -> [Phrase] {
        let troubledNodes = cluster.nodes.filter { !$0.evidence.isEmpty || $0.state != .running }
        var texts: [Phrase] = troubledNodes.map {
            ("\(state.stateSummary(of: $0))" + ($0.evidence.isEmpty ? "." : ": it \($0.evidence)."), $0.state.role)
        }
        if let note = state.heldListsNote { texts.append((note, .warning)) }
        let healthyNames = cluster.nodes.filter { !troubledNodes.contains($0) }.map(\.name)
        // The console sends heartbeats only to the nodes whose addresses it knows.
        let askedNames = healthyNames.filter { cluster.contacts[$0]?.heartbeat != nil }
        let unaskedNames = healthyNames.filter { cluster.contacts[$0]?.heartbeat == nil }
        if !askedNames.isEmpty { texts.append(("Reachable: \(askedNames.joined(separator: ", ")).", .good)) }
        if !unaskedNames.isEmpty {
            let names = unaskedNames.joined(separator: ", ")
            texts.append(("Reported only by their peers, because their addresses are unknown: \(names).", .dim))
        }
        if !state.monitor.hasMemberReports, troubledNodes.isEmpty {
            texts.append(("No quorum queue reports its members, so a partition takes longer to show.", .dim))
        }
        return texts
    }

    /// Draws a row for each node of the probe: a chart of when its publishes were confirmed, and its longest outage.
    /// The probe's totals follow.
    private static func drawProbe(_ probe: ProbeReading, _ state: any PanelContext, _ canvas: inout Canvas) {
        guard !probe.nodes.isEmpty else {
            if let failure = probe.failure {
                return FailoverView.putWrapped("The probe did not start: \(failure)", .critical, &canvas)
            }
            let text = probe.hasEnded ? "Stopped before it started." : "Declaring its queues …"
            return FailoverView.putWrapped(text, .dim, &canvas)
        }
        let size = canvas.size
        let names = state.nodeNames
        let maxNameWidth = 22
        let labelWidth = min(maxNameWidth, probe.nodes.widest { names.shortened($0.name) }) + 1
        let longestOutageWidth = 10
        let cellCount = max(1, size.columns - labelWidth - longestOutageWidth)
        // Each cell covers one second, or 2 or 5 seconds if that is needed to keep the latest outage in view. If
        // even 5 seconds are too few, it covers one second again.
        let lastOutageStart = probe.nodes.compactMap(\.outages.last?.from).max() ?? probe.end
        let timeSinceOutage = probe.end - lastOutageStart
        let marginCells = 2
        let usableCells = Double(cellCount - marginCells)
        let cellWidths: [Milliseconds] = [1_000, 2_000, 5_000]
        let cellWidth = cellWidths.first { timeSinceOutage < $0 * usableCells } ?? cellWidths[0]
        // The time at which a cell begins. The last cell contains the probe's latest time.
        func cellStart(_ index: Int) -> Milliseconds {
            let cellsUntilEnd = (probe.end / cellWidth).rounded(.up)
            return cellWidth * (cellsUntilEnd - Double(cellCount - index))
        }
        // Write the clock time above every 20th cell. The time is 8 columns wide.
        for index in stride(from: 0, to: cellCount - 8, by: 20) {
            canvas.put(
                state.clock.time(state.monitor.wallClock + cellStart(index).inSeconds), .dim,
                column: labelWidth + index,
                row: 0)
        }
        canvas.put("LONGEST", .header, endingAt: size.columns, row: 0)
        for (row, node) in zip(1..., probe.nodes) {
            canvas.put(TextWidth.cutMiddle(names.shortened(node.name), labelWidth - 1), .text, column: 0, row: row)
            for index in 0..<cellCount where cellStart(index + 1) > probe.start {
                // The last outage that overlaps this cell.
                let gap = node.outages.last {
                    $0.from < cellStart(index + 1) && ($0.to ?? .infinity) > cellStart(index)
                }
                let cell: Phrase =
                    if let gap {
                        (String(FailoverView.gapSign(state.glyphs)), gap.to == nil ? .critical : .warning)
                    } else { ("▅", .confirm) }
                canvas.put(cell.text, cell.role, column: labelWidth + index, row: row)
            }
            let longest = longestOutage(of: node, in: probe)
            canvas.put(longest.text, longest.role, endingAt: size.columns, row: row)
        }
        drawProbeTotals(probe, state, &canvas)
    }

    private static func longestOutage(of node: ProbeReading.Line, in probe: ProbeReading) -> Phrase {
        switch node.shownOutage(until: probe.end) {
        case (let length, isOver: true)?: (FailoverWords.span(length), .warning)
        case (let length, isOver: false)?: (FailoverWords.ongoingSpan(length), .critical)
        case nil: ("none", .good)
        }
    }

    private static func drawProbeTotals(_ probe: ProbeReading, _ state: any PanelContext, _ canvas: inout Canvas) {
        let nodeTroubles = probe.nodes.compactMap { node in node.trouble.map { "\(node.name): \($0)" } }
        let trouble = probe.failure ?? nodeTroubles.first
        canvas.put(
            [
                ("confirmed \(probe.confirmed.grouped)", .text),
                ("lost \(probe.lost.grouped)", probe.lost > 0 ? .critical : .good),
                ("overdue \(probe.awaited.grouped)", probe.awaited > 0 ? .warning : .dim),
                ("delivered twice \(probe.duplicated.grouped)", probe.duplicated > 0 ? .warning : .text),
                (state.nodeNames.shortened(trouble ?? ""), .warning),
            ], column: 0, row: canvas.size.rows - 1, end: canvas.size.columns)
    }
}

extension ProbeReading.Line {
    /// The outage that is still under way at the time `end`, or else the longest one; nil if there was none.
    func shownOutage(until end: Milliseconds) -> (length: Milliseconds, isOver: Bool)? {
        if let lastOutage = outages.last, lastOutage.to == nil { return (end - lastOutage.from, false) }
        let lengths = outages.compactMap { outage in outage.to.map { $0 - outage.from } }
        guard let longest = lengths.max() else { return nil }
        return (longest, true)
    }
}

extension NodeNames {
    /// The text with each node name in its short form.
    func shortened(_ text: String) -> String { fit(text, 0) }
}

extension MonitorState {
    /// Whether any polled queue reports the state of its members.
    fileprivate var hasMemberReports: Bool { leadership.value?.contains { !$0.replicas.isEmpty } == true }
}

extension PanelContext {

    /// Explains that the lists are not being refreshed, because a node does not respond or the nodes contradict each
    /// other. Nil at any other time.
    package var heldListsNote: String? {
        guard monitor.cluster.hasHangingLists || monitor.cluster.isDivided else { return nil }
        let ageNote = monitor.queues.age(at: viewedAt).map { ", so the figures are \(Figures.wholeAge($0)) old" } ?? ""
        let depthsNote = monitor.depthsReadAt.map {
            " Depths come from Prometheus, \(Figures.wholeAge(max(.zero, viewedAt - $0))) old."
        }
        guard monitor.cluster.hasHangingLists else {
            return
                "The nodes behind this address disagree and lists are not refreshed\(ageNote). Connect to one node."
        }
        return "RabbitMQ does not return lists while it waits for a node\(ageNote).\(depthsNote ?? "")"
    }
}
