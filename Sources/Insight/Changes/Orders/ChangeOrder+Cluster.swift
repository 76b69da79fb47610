import WarrenBasics
package import WarrenManagementModel

extension ChangeOrder {
    package static func addReplica(_ id: QueueID, node: String) -> ChangeOrder {
        ChangeOrder(
            words: Words(
                verb: "add member to", inProgress: "Adding a member to", queue: "\(id.name) on \(node)"),
            target: id, operations: [.rearrangeReplicas],
            logged: ["node": .string(node)],
            perform: { clients throws(EndpointError) in
                try await clients.endpoint(as: (any ReplicaInspecting).self)
                    .addReplica(vhost: id.vhost, queue: id.name, node: node)
                return .accepted
            }, evidence: .member(of: id, node: node, exists: true))
    }

    package static func removeReplica(_ id: QueueID, node: String) -> ChangeOrder {
        ChangeOrder(
            words: Words(
                verb: "remove member from", inProgress: "Removing a member from",
                queue: "\(id.name) on \(node)"),
            target: id, operations: [.rearrangeReplicas],
            logged: ["node": .string(node)],
            perform: { clients throws(EndpointError) in
                try await clients.endpoint(as: (any ReplicaInspecting).self)
                    .removeReplica(vhost: id.vhost, queue: id.name, node: node)
                return .accepted
            }, evidence: .member(of: id, node: node, exists: false))
    }

    /// Moves a quorum queue's leader to the member on a node.
    package static func transferLeader(_ id: QueueID, to node: String) -> ChangeOrder {
        ChangeOrder(
            words: Words(
                verb: "move leader of", inProgress: "Moving the leader of",
                queue: "\(id.name) to \(node)"),
            target: id, operations: [.moveLeaders],
            logged: ["node": .string(node)],
            perform: { clients throws(EndpointError) in
                try await clients.endpoint(as: (any ReplicaInspecting).self)
                    .transferLeader(vhost: id.vhost, queue: id.name, to: node)
                return .accepted
            })
    }

    /// Moves leaders of quorum queues until no node leads many more than another.
    package static let rebalance = ChangeOrder(
        words: Words(verb: "spread", inProgress: "Spreading", noun: "leaders", title: "the leaders of quorum queues"),
        target: ObjectID(vhost: "", name: "the leaders of quorum queues"), operations: [.moveLeaders],
        readBlastRadius: { source, _ throws(EndpointError) in
            .rebalancing(try await ClusterSnapshot.readLeaders(source.endpoint))
        },
        perform: { clients throws(EndpointError) in
            try await clients.endpoint(as: (any ReplicaInspecting).self).rebalanceLeaders()
            return .accepted
        })

    /// Injects a fault into a node or a link, or repairs it.
    package static func inject(_ fault: Fault) -> ChangeOrder {
        ChangeOrder(
            words: fault.words, target: ObjectID(vhost: "", name: fault.words.title), operations: [.injectFault],
            logged: fault.logged,
            readBlastRadius: { source, _ throws(EndpointError) in
                .injecting(fault, try await ClusterSnapshot.read(source.endpoint, for: fault))
            },
            perform: { clients throws(EndpointError) in
                try await clients.endpoint(as: (any FaultInjecting).self).inject(fault)
                return .accepted
            })
    }
}

extension BlastRadius {
    package static func rebalancing(_ cluster: ClusterSnapshot) -> BlastRadius {
        BlastRadius { cluster.leaderSentences(age: $0) }
    }

    package static func injecting(_ fault: Fault, _ cluster: ClusterSnapshot) -> BlastRadius {
        BlastRadius { cluster.sentences(for: fault, age: $0) }
    }
}

extension Fault {
    fileprivate var words: ChangeOrder.Words {
        switch self {
        case .node(let name, let fault):
            ChangeOrder.Words(
                verb: fault.verb, inProgress: fault.inProgress, noun: "node", title: name,
                button: fault == .powerLoss ? "Cut the power" : nil)
        case .link(let one, let other, let fault):
            ChangeOrder.Words(
                verb: fault.rawValue, inProgress: fault.inProgress, noun: "link", title: "\(one) – \(other)")
        }
    }

    fileprivate var logged: [String: JSONValue] {
        switch self {
        case .node(_, let fault): ["fault": .string(fault.rawValue)]
        case .link(let one, let other, let fault):
            ["fault": .string(fault.rawValue), "link": .array([.string(one), .string(other)])]
        }
    }
}

extension NodeFault {
    /// The fault as a verb that precedes the node's name, as in "cut the power to warren1".
    fileprivate var verb: String {
        switch self {
        case .powerLoss: "cut the power to"
        case .crash, .pause, .resume, .isolate, .heal, .restart: rawValue
        }
    }

    fileprivate var inProgress: String {
        switch self {
        case .crash: "Crashing"
        case .powerLoss: "Cutting the power to"
        case .pause: "Pausing"
        case .resume: "Resuming"
        case .isolate: "Isolating"
        case .heal: "Healing"
        case .restart: "Restarting"
        }
    }
}

extension LinkFault {
    fileprivate var inProgress: String {
        switch self {
        case .cut: "Cutting"
        case .slow: "Slowing down"
        case .heal: "Healing"
        }
    }
}
