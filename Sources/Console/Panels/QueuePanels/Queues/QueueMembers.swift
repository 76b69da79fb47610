import WarrenBasics
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

/// The nodes that hold a queue's contents: the leader, the followers with their log positions, or the mirrors.
struct QueueMembers {
    /// The nodes, the leader first.
    let nodes: [String]
    private let queue: QueueInfo
    private let detail: Detail?

    init(_ queue: QueueInfo, _ detail: Detail? = nil) {
        self.queue = queue
        self.detail = detail
        let leader = queue.leader ?? queue.node
        let followers = (queue.members ?? queue.mirrors ?? []).filter { $0 != leader }.sorted()
        nodes = [leader].compactMap { $0 } + followers
    }

    /// A table with one line for each member or mirror, with log positions if the members have reported them. A queue
    /// that is not replicated gets a sentence instead.
    var lines: [ObjectDetail.Line] {
        if nodes.isEmpty { return [.row("the broker does not report the queue's node", .dim, nil)] }
        if queue.mirrors?.isEmpty == false { return mirrorLines }
        let hasSingleCopy = nodes.count == 1 && queue.type != .quorum
        if queue.members == nil || hasSingleCopy {
            return [
                .row(
                    "stored only on \(nodes[0]): unavailable while that node is down", .text, link(nodes[0])
                )
            ]
        }
        let replicas = detail?.replicas ?? []
        if let error = detail?.replicaError { return memberLines + [.empty, .row(error.message, .warning, nil)] }
        return replicas.isEmpty ? memberLines : replicaLines(replicas)
    }

    /// The table without log positions, for when the members' own reports are not available.
    private var memberLines: [ObjectDetail.Line] {
        table(
            ["MEMBER", "ROLE"],
            nodes.map { node in
                let isOnline = queue.online?.contains(node) ?? true
                let role = node == queue.leader ? "LEADER" : "follower"
                return ([node, isOnline ? role : "down"], isOnline ? .text : .critical)
            })
    }

    /// The table of each member's Raft state. Members that are down or lag behind are highlighted.
    private func replicaLines(_ replicas: [ReplicaStatus]) -> [ObjectDetail.Line] {
        let laggingNodes = MemberLag.all(replicas).map(\.node)
        return table(
            ["MEMBER", "ROLE", "TERM", "LOG", "WRITTEN", "COMMIT", "APPLIED", "SNAPSHOT"],
            replicas.map { replica in
                let state = replica.state ?? Figures.notProvided
                let role = state == "leader" ? "LEADER" : state
                let isOnline = replica.isUp && (queue.online?.contains(replica.node) ?? true)
                let isBehind = laggingNodes.contains(replica.node)
                let figures = [
                    replica.term, replica.lastLogIndex, replica.lastWritten, replica.commitIndex, replica.lastApplied,
                    replica.snapshotIndex,
                ].map { $0.map(Self.exactText) ?? Figures.notProvided }
                guard isOnline else { return ([replica.node, "down"] + figures, .critical) }
                return ([replica.node, role] + figures, isBehind ? .warning : .text)
            })
    }

    private var mirrorLines: [ObjectDetail.Line] {
        table(
            ["NODE", "ROLE"],
            nodes.map { node in
                if node == queue.node { return ([node, "LEADER"], .text) }
                let isInSync = queue.synchronisedMirrors?.contains(node) == true
                return ([node, isInSync ? "mirror, in sync" : "mirror, NOT in sync"], isInSync ? .text : .warning)
            }) + [.empty, .row(RowDescription.mirrorsAdvice, .warning, nil)]
    }

    /// Lays out a table. Each row has a node, to which it links, then the node's role, and then any figures.
    private func table(_ heads: [String], _ rows: [(cells: [String], colour: ThemeRole)]) -> [ObjectDetail.Line] {
        let figureColumns = 2..<heads.count
        let maxColumnWidth = 20
        let texts = TextTable.lines([heads] + rows.map(\.cells), figures: figureColumns, widest: maxColumnWidth)
        var lines: [ObjectDetail.Line] = [.row(texts[0], .dim, nil)]
        for (text, row) in zip(texts.dropFirst(), rows) {
            let node = row.cells[0]
            lines.append(.row(text, row.colour, link(node)))
        }
        return lines
    }

    private func link(_ node: String) -> ObjectDetail.Link { ObjectDetail.Link(opens: .node(node)) }

    /// Formats a log index without abbreviation, up to nine digits, so that members can be compared.
    private static func exactText(_ index: Int) -> String {
        index.magnitude < 1_000_000_000 ? "\(index)" : Figures.count(index)
    }
}
