import Management
import Monitor

/// A condition that the endpoint, its user or the selection must meet for an action. The action table names the
/// conditions. The reasons for a refusal are defined here once, for the footer, the menu, the help, the command line
/// and the key.
enum Need: Hashable, Sendable {
    // Of the endpoint.
    case faults, policies, memberChanges, leaderMoves, leaderSpreading, probe
    // Of the user.
    case tag(EndpointUser.Tag)
    // Of the queue, or of every one that is marked.
    case ownQueue, queueThatAnswers, quorumQueue, nodeWithoutMember, otherMember, removableMember
    /// Not a stream; the text tells why the action does not work on one.
    case noStream(String)
    // Of anything else that is selected.
    case ownExchange, boundExchange, openExchange, binding, ownConnection, ownPolicy, typedPolicy
    /// A queue that was deleted here; messages that are being moved, or none.
    case deletedQueue, move, noMove
}

extension ConsoleState {
    /// Why an action cannot be done now on the selected object; `nil` if it can.
    func barred(_ action: Action) -> String? { ActionTable.entry(of: action).flatMap(barred) }

    /// Why an action cannot be done now on the selected object; `nil` if it can.
    func barred(_ entry: ActionTable.Entry) -> String? {
        if entry.isDangerous, let refusal = gate.refusal(at: now) { return refusal }
        if entry.isDangerous, past.shownTime != nil {
            return "this is the past; \(keyName(of: .pause)) shows the present"
        }
        for need in entry.needs { if let reason = missing(need) { return reason } }
        return entry.needsSelection && targetObject == nil ? panel.noTarget : nil
    }

    /// Why an action cannot be done on one queue; `nil` if it can.
    func barred(_ action: Action, on queue: QueueInfo) -> String? {
        for need in ActionTable.entry(of: action)?.needs ?? [] {
            if let reason = missing(need, of: queue) { return reason }
        }
        return nil
    }

    /// Why a condition is not met; `nil` if it is.
    func missing(_ need: Need) -> String? {
        switch need {
        case .faults, .policies, .memberChanges, .leaderMoves, .leaderSpreading, .probe:
            return missingOfEndpoint(need)
        case .tag(let tag):
            guard let user = monitor.capabilities?.user, !user.has(tag) else { return nil }
            return "the user \(user.name) needs the tag \(tag.rawValue) for it"
        case .ownQueue, .queueThatAnswers, .quorumQueue, .nodeWithoutMember, .otherMember, .removableMember, .noStream:
            let reasons = targetQueues.map { missing(need, of: $0) }
            // Of several marked queues, one that meets the condition is enough: the others are left out.
            return reasons.contains(nil) ? nil : reasons.first ?? nil
        case .ownExchange, .boundExchange, .openExchange:
            return targetExchange.flatMap { missing(need, of: $0) }
        case .binding:
            return targetBinding == nil ? "choose a binding with ↑↓ first; the default exchange's stay" : nil
        case .ownConnection:
            guard let user = monitor.capabilities?.user, !user.has(.administrator), let owner = targetConnectionUser,
                owner != user.name
            else { return nil }
            return "it is a connection of \(owner); \(user.name) needs the tag administrator to close it"
        case .ownPolicy:
            guard target(as: ObjectRef.operatorPolicy) != nil else { return nil }
            return "an operator's policy is changed with rabbitmqctl"
        case .typedPolicy:
            guard place.isDetail, let policy = knownPolicy, !policy.canBeTyped else { return nil }
            return "\(policy.name) has lists, blanks or control characters in it, which a line cannot hold"
        case .deletedQueue: return deleted.isEmpty ? "no single queue was deleted here" : nil
        case .move: return moving == nil ? "no messages are being moved" : nil
        case .noMove:
            return moving.map { "one from \($0.order.from.name) is under way; \(keyName(of: .stopMove)) stops it" }
        }
    }

    private func missingOfEndpoint(_ need: Need) -> String? {
        guard let endpoint = monitor.capabilities else { return nil }
        let title = endpoint.productTitle
        switch need {
        case .faults:
            return monitor.injectsFaults
                ? nil : "only Warren's own cluster can be hurt on purpose (warren demo, or serve with --faults)"
        case .policies: return endpoint.hasPolicies ? nil : "\(title) has no policies"
        case .memberChanges:
            if endpoint.changesReplicas { return nil }
            return endpoint.product == .rabbitMQ
                ? "\(title) changes members with rabbitmq-queues grow and shrink, from 3.13 on over HTTP too"
                : "\(title) has no quorum queues"
        case .leaderMoves:
            if endpoint.movesLeaders { return nil }
            return endpoint.spreadsLeaders
                ? "\(title) cannot move one leader over HTTP; \(keyName(of: .rebalance)) in Nodes spreads them all"
                : "\(title) has no quorum queues"
        case .leaderSpreading: return endpoint.spreadsLeaders ? nil : "\(title) has no quorum queues"
        case .probe:
            if monitor.recordsTimeline {
                return "the confirms of every watched queue are recorded here already"
            }
            return settings.canary == nil ? "no AMQP address is known; name one with --amqp" : nil
        default: return nil
        }
    }

    // MARK: Queues

    /// The queues that an action would change: the marked ones, else the selected one.
    private var targetQueues: [QueueInfo] {
        if list.opened == nil, !list.marks.isEmpty { return markedRows.compactMap(\.queue) }
        return knownQueue.map { [$0] } ?? []
    }

    private func missing(_ need: Need, of queue: QueueInfo) -> String? {
        switch need {
        case .ownQueue:
            return queue.exclusive == true ? "it is exclusive to the connection that declared it" : nil
        case .noStream(let reason): return queue.type == "stream" ? reason : nil
        case .quorumQueue: return queue.type == "quorum" ? nil : "only a quorum queue has members"
        case .queueThatAnswers:
            if ["down", "stopped", "crashed", "minority"].contains(queue.state) {
                return queue.state == "minority"
                    ? "most of its members are down, so that it does not answer" : "it is \(queue.state ?? "down")"
            }
            let node = monitor.nodes.value?.first { $0.name == queue.node }
            return node?.running == false ? "its node \(queue.node ?? "") is down" : nil
        case .nodeWithoutMember:
            let members = queue.members ?? []
            return monitor.clusterNodes.allSatisfy { members.contains($0.name) } ? "every node has one" : nil
        case .otherMember: return (queue.members ?? []).count > 1 ? nil : "it has one member only"
        case .removableMember:
            return removableMembers(of: queue).isEmpty
                ? "too few of its members are up: with one less it would have no majority" : nil
        default: return nil
        }
    }

    // MARK: Exchanges

    private func missing(_ need: Need, of id: ObjectID) -> String? {
        switch need {
        case .ownExchange:
            return id.name.isEmpty || id.name.hasPrefix("amq.") ? "it belongs to the broker and cannot be deleted" : nil
        case .boundExchange:
            return id.name.isEmpty ? "the default exchange reaches every queue by its name and takes no bindings" : nil
        case .openExchange:
            let exchange = monitor.exchanges.value?.items.first { $0.id == id }
            return exchange?.internal == true ? "it is internal: only other exchanges publish to it" : nil
        default: return nil
        }
    }
}
