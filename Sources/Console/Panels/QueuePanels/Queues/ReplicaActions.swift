import WarrenChanges
import WarrenCluster
import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// Changing the members of a quorum queue.
extension Action {
    static let addReplica = Action(
        name: "add-replica", defaultKeys: ["+"], label: "add member",
        description: "add a member of the queue on a node",
        group: .change, isDangerous: true, needsSelection: true,
        needs: [
            .memberChanges, .quorumQueue, .tag(.administrator), QueueCheck.hasMajority.asPrecondition,
            .nodeWithoutMember,
        ],
        naming: .target,
        run: { state in
            state.act(on: state.knownQueue) { queue in
                let members = queue.members ?? []
                let nodes = state.monitor.cluster.nodes.map(\.name).filter { !members.contains($0) }
                let count = members.count
                let warning =
                    count % 2 == 1 ? "\(count + 1) members tolerate the same number of failures as \(count)." : nil
                return state.chooseNode(among: nodes, "Add a member to \(queue.name)", verb: "Add", warning: warning) {
                    .addReplica(queue.id, node: $0)
                }
            }
        })

    static let removeReplica = Action(
        name: "remove-replica", defaultKeys: ["_"], label: "remove member",
        description: "remove the member on a node",
        group: .change, isDangerous: true, needsSelection: true,
        needs: [.memberChanges, .quorumQueue, .tag(.administrator), .severalMembers, .removableMember], naming: .target,
        run: { state in
            state.act(on: state.knownQueue) { queue in
                let nodes = state.removableMembers(of: queue)
                return state.chooseNode(
                    among: nodes, "Remove a member from \(queue.name)", verb: "Remove",
                    warning: "With fewer members the queue survives fewer failures."
                ) { .removeReplica(queue.id, node: $0) }
            }
        })

    package static let transferLeader = Action(
        name: "transfer-leader", defaultKeys: ["L"], label: "move leader",
        description: "move the queue's leader to another member",
        group: .change, isDangerous: true, operation: .moveLeaders, needsSelection: true,
        needs: [
            .leaderMoves, .quorumQueue, .tag(.administrator), .severalMembers, QueueCheck.hasMajority.asPrecondition,
        ],
        naming: .target,
        run: { state in
            state.act(on: state.knownQueue) { queue in
                let nodes = (queue.members ?? []).filter { $0 != queue.leader }
                return state.chooseNode(
                    among: nodes, "Move the leader of \(queue.name)", verb: "Move",
                    warning: "Confirms pause for a moment."
                ) { .transferLeader(queue.id, to: $0) }
            }
        })
}

extension Precondition {
    fileprivate static let memberChanges = Precondition.endpoint { endpoint, _ in
        if endpoint.has(.memberChanges) { return nil }
        return endpoint.has(.rabbitMQTools)
            ? "\(endpoint.productTitle) changes members with rabbitmq-queues grow and shrink; "
                + "the console requires 3.13 or later"
            : "\(endpoint.productTitle) has no quorum queues"
    }

    fileprivate static let leaderMoves = Precondition.endpoint { endpoint, state in
        if endpoint.has(.movesLeaders) { return nil }
        let title = endpoint.productTitle
        return endpoint.has(.spreadsLeaders)
            ? "\(title) cannot move one leader over HTTP; \(state.keyName(of: .rebalance)) in Nodes spreads them all"
            : "\(title) has no quorum queues"
    }

    fileprivate static let quorumQueue = QueueCheck { queue, _ in
        queue.type == .quorum ? nil : "only the members of a quorum queue can be changed here"
    }.asPrecondition

    fileprivate static let nodeWithoutMember = QueueCheck { queue, state in
        let members = queue.members ?? []
        return state.monitor.cluster.nodes.allSatisfy { members.contains($0.name) }
            ? "every node already has a member" : nil
    }.asPrecondition

    fileprivate static let severalMembers = QueueCheck { queue, _ in
        (queue.members ?? []).count > 1 ? nil : "the queue has only one member"
    }.asPrecondition

    fileprivate static let removableMember = QueueCheck { queue, state in
        state.removableMembers(of: queue).isEmpty
            ? "too few members are up: the queue would lose its majority" : nil
    }.asPrecondition
}

extension ConsoleOrder {
    static func addReplica(_ id: QueueID, node: String) -> ConsoleOrder { ConsoleOrder(.addReplica(id, node: node)) }

    static func removeReplica(_ id: QueueID, node: String) -> ConsoleOrder {
        ConsoleOrder(
            .removeReplica(id, node: node),
            refusal: { state in
                // Other members may have gone down since the form was opened.
                guard let queue = state.knownQueue else { return nil }
                let isStillRemovable = state.removableMembers(of: queue).contains(node)
                if isStillRemovable { return nil }
                return "remove member: \(node) must stay, too few other members are up"
            })
    }

    package static func transferLeader(_ id: QueueID, to node: String) -> ConsoleOrder {
        ConsoleOrder(.transferLeader(id, to: node))
    }
}

extension PanelContext {
    /// Opens a form with a choice of nodes, or refuses if there are none. `make` builds the order for the chosen
    /// node.
    fileprivate func chooseNode(
        among nodes: [String], _ title: String, verb: String, warning: String?,
        make: @escaping @Sendable (String) -> ConsoleOrder
    ) -> [PanelEffect] {
        guard !nodes.isEmpty else { return [.refuse("\(title): no node is available.")] }
        return [
            .form(
                Form(title, verb: verb, warning: warning, fields: [.choice(.node, nodes)], at: now) {
                    make($0[.node].text)
                })
        ]
    }

    /// The members whose removal leaves a majority of the remaining members up. Removing any other would stop the
    /// queue, which could then not accept a new member either. Members that are down come first, and the leader comes
    /// last.
    fileprivate func removableMembers(of queue: QueueInfo) -> [String] {
        let members = queue.members ?? []
        let nodesDown = monitor.cluster.nodes.filter { !$0.isServing }.map(\.name)
        let onlineMembers = queue.online ?? members
        let runningMembers = members.filter { onlineMembers.contains($0) && !nodesDown.contains($0) }
        func rank(_ member: String) -> Int {
            guard runningMembers.contains(member) else { return 0 }
            return member == queue.leader ? 2 : 1
        }
        func keepsMajority(without member: String) -> Bool {
            Quorum(of: members.count - 1).isMet(by: runningMembers.count { $0 != member })
        }
        return members.filter(keepsMajority(without:)).sorted { (rank($0), $0) < (rank($1), $1) }
    }
}
