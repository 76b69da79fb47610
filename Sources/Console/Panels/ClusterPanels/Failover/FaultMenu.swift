package import WarrenCluster
package import WarrenConsoleKit
internal import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
package import WarrenTerminal

/// The menu of faults for a node. ←→ choose the node. A fault is chosen with its key, or with ↑↓ and Enter.
package struct FaultMenu: PanelDialog {
    package struct Choice: Hashable, Sendable {
        package var key: Key
        /// The text of the menu line.
        package var words: String
        package var fault: Fault
        /// Why the fault cannot be injected now; nil if it can.
        package var reason: String?
    }

    /// The timeline is polled as soon as the menu opens, so that it also covers the seconds before the fault.
    package static let resources: Set<Resource> = [.timeline]

    package let nodes: [ClusterNode]
    package let links: [FaultState.Link]
    /// The index of the chosen node in ``nodes``.
    package private(set) var nodeIndex: Int
    package var cursor = 0

    /// Creates a menu for the node called `node`. If that is nil or unknown, it chooses the first node that is not
    /// serving, or else the first node. Fails if no node is known.
    init?(_ monitor: MonitorState, node: String?) {
        nodes = monitor.cluster.nodes
        guard !nodes.isEmpty else { return nil }
        links = monitor.faults.value?.links ?? []
        nodeIndex = nodes.firstIndex { $0.name == node } ?? nodes.firstIndex { !$0.isServing } ?? 0
        selectFirstPossible()
    }

    private mutating func selectFirstPossible() { cursor = choices.firstIndex { $0.reason == nil } ?? 0 }

    package var node: ClusterNode { nodes[nodeIndex] }
    package var title: String { "Fault: ‹ \(node.name) ›  \(node.state.rawValue)" }

    /// Chooses the next node if `step` is 1, or the previous one if it is -1, wrapping around at the ends.
    package mutating func selectNode(offsetBy step: Int) {
        nodeIndex = (nodeIndex + step + nodes.count) % nodes.count
        selectFirstPossible()
    }

    /// All faults for the node, including those that are not possible now.
    package var choices: [Choice] { nodeChoices + cutChoices + slowChoices }

    /// Why the faults that require a running node are not possible; nil if they are.
    private var downReason: String? { [.crashed, .down, .stopped].contains(node.state) ? "it is down" : nil }
    private var faultyLinks: [FaultState.Link] { links.filter { $0.between.contains(node.name) && $0.isCutOrSlow } }
    private var otherNodes: [String] { nodes.map(\.name).filter { $0 != node.name } }

    private var nodeChoices: [Choice] {
        let name = node.name
        let isPaused = node.state == .paused
        let aloneReason = otherNodes.isEmpty ? "there is no other node" : nil
        return [
            Choice(key: "c", words: "crash: kill the process", fault: .node(name, .crash), reason: downReason),
            Choice(
                key: "w", words: "power loss: crash and lose unsynced data", fault: .node(name, .powerLoss),
                reason: downReason),
            Choice(
                key: "p", words: "pause: freeze the process", fault: .node(name, .pause),
                reason: downReason ?? (isPaused ? "it is paused" : nil)),
            Choice(
                key: "u", words: "resume: unfreeze the process", fault: .node(name, .resume),
                reason: isPaused ? nil : "it is not paused"),
            Choice(
                key: "i", words: "isolate: cut all its links", fault: .node(name, .isolate),
                reason: downReason ?? aloneReason),
            Choice(
                key: "h", words: "heal: repair all its links", fault: .node(name, .heal),
                reason: faultyLinks.isEmpty ? "its links are ok" : nil),
            Choice(key: "r", words: "restart", fault: .node(name, .restart)),
        ]
    }

    /// One choice for each other node: cut the link to it, or heal that link if it is already cut.
    private var cutChoices: [Choice] {
        zip(Self.cutKeys, otherNodes).map { key, other in
            let link = faultyLinks.first { $0.between.contains(other) }
            let isCut = link?.isCut == true
            return Choice(
                key: key, words: "\(isCut ? "heal" : "cut") the link to \(other)",
                fault: .link(node.name, other, isCut ? .heal : .cut), reason: isCut ? nil : downReason)
        }
    }

    /// One choice for each other node: slow down the link to it, or heal that link if it is already slow.
    private var slowChoices: [Choice] {
        zip(Self.slowKeys, otherNodes).map { key, other in
            let link = faultyLinks.first { $0.between.contains(other) }
            let isSlow = (link?.slowMilliseconds ?? 0) > 0
            let words =
                isSlow ? "heal the link to \(other)" : "slow the link to \(other) by \(LinkFault.slowMilliseconds) ms"
            return Choice(
                key: key, words: words,
                fault: .link(node.name, other, isSlow ? .heal : .slow), reason: isSlow ? nil : downReason)
        }
    }

    private static let cutKeys: [Key] = ["1", "2", "3", "4"]
    private static let slowKeys: [Key] = ["5", "6", "7", "8"]

    package var hints: [KeyHint] { [("↑↓", "choose"), ("←→", "node"), ("enter", "run"), ("esc", "cancel")] }
    package var resources: Set<Resource> { Self.resources }
    package var preparesChange: Bool { true }

    package func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        let lines = choices.enumerated().map { index, choice in
            let reason = choice.reason.map { "  (not now: \($0))" } ?? ""
            return DialogLine.choice(
                choice.key.shortName, choice.words + reason, isFocused: index == cursor, isGrey: choice.reason != nil)
        }
        canvas.putDialog(title, lines, badge: state.contextBadge)
    }

    /// Closes the menu, chooses a fault, moves the cursor or switches to another node. A stray key press does no harm,
    /// because a chosen fault must still be confirmed.
    package func handle(_ key: Key, _ state: any PanelContext) -> [PanelEffect] {
        if key.closesMenu { return [.dialog(nil)] }
        let pressedChoice = key == .enter ? choices[cursor] : choices.first { $0.key == key }
        if let choice = pressedChoice {
            guard let reason = choice.reason else { return [.dialog(nil), .confirm(.inject(choice.fault))] }
            return [.note("\(choice.fault.description): not now, \(reason)")]
        }
        var menu = self
        menu.cursor = key.move(cursor, inMenuOf: choices.count) ?? cursor
        if key == .left || key == .right || key == .tab { menu.selectNode(offsetBy: key == .left ? -1 : 1) }
        return [.dialog(menu)]
    }
}
