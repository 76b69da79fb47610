import WarrenBasics
import WarrenManagementModel

/// The state of a queue says that it does not serve clients.
struct QueueDown: ProblemRule {
    static let kind = Problem.Kind.queueDown
    static let layer = Layer.state
    static let explains: Set<Problem.Kind> = [
        .noConsumer, .stuckConsumer, .workWaits, .clientRefused, .silentPublisher,
    ]

    let state: String
    let pausedReason: String?
    let nodes: [String]
    let hasDownNode: Bool
    /// Its nodes on the small side of a partition, if they are its majority.
    let smallSide: [String]?

    /// On LavinMQ, an operator can pause the deliveries of a queue.
    private var isPaused: Bool { state == "paused" && !hasStoreError }
    /// LavinMQ pauses a queue by itself if it cannot read or write its files for the moment.
    private var hasStoreError: Bool { state == "paused" && pausedReason == "store_error" }
    /// Whether the queue has failed by itself, while its node is running.
    private var hasFailed: Bool { !hasDownNode && ["stopped", "crashed", "closed", "failed"].contains(state) }

    static func find(in facts: Facts) -> [Detection] {
        let downNodes = Set(facts.observed.nodes.filter(\.state.isAway).map(\.name))
        let cutOffNodes = Set(facts.observed.nodes.filter { $0.state == .cutOff }.map(\.name))
        // A request that was delayed can show queues as down after their node has come back.
        let lastNodeReturn =
            facts.observed.nodes.filter { $0.state == .running }.compactMap(\.since).max() ?? -.infinity
        let mayHaveResumed = mayNodeHaveResumed(facts)
        return facts.observed.queues.records.values.compactMap { record in
            guard let queue = record.info, !queue.isServing else { return nil }
            let wasReadAfterRecovery = (record.readAt ?? 0) > lastNodeReturn + facts.lag
            let isAlreadyOpen = facts.isOpen(kind, .queue(queue.id))
            let mayBeOutdated = downNodes.isEmpty && !wasReadAfterRecovery
            if mayBeOutdated, !isAlreadyOpen { return nil }
            let nodes = queue.members ?? queue.node.map { [$0] } ?? []
            // The state is plausible if at least half of the queue's nodes are known to be down.
            let isExplained = Quorum(of: nodes.count).isBlocked(by: nodes.count(where: downNodes.contains))
            // An unexplained "minority" may be left over from a frozen node. Ignore it if a node may just have resumed,
            // or if these are the first readings, because the console may have started just after a freeze.
            let timeObserved = (record.readAt ?? record.firstSeen) - record.firstSeen
            let isFirstReading = timeObserved < facts.lag
            let isDoubtful = queue.state == "minority" && !isExplained && !isAlreadyOpen
            if isDoubtful, mayHaveResumed || isFirstReading { return nil }
            let downMembers = nodes.filter(downNodes.contains).map { BrokerObject(.node, $0) }
            let cutOffMembers = nodes.filter(cutOffNodes.contains)
            let cause = Self(
                state: queue.state ?? "", pausedReason: queue.pausedReason, nodes: nodes,
                hasDownNode: !downMembers.isEmpty,
                smallSide: Quorum(of: nodes.count).isMet(by: cutOffMembers.count) ? cutOffMembers : nil)
            return cause.detection(
                cause.isPaused ? .warning : .critical, .queue(queue.id), with: downMembers, lasted: 0)
        }
    }

    /// Whether a node may just have resumed after a freeze.
    private static func mayNodeHaveResumed(_ facts: Facts) -> Bool {
        let states = facts.observed.nodes.map(\.state)
        // After a freeze, a node answers the pending request while it still believes that the other nodes are gone. It
        // then wrongly reports its queues as being in a minority.
        let mayBeFrozen = states.contains(.silent) || states.contains(.unknown)
        // If a node is known to be in a minority or cut off, such a report may well be true.
        let isPartitioned = states.contains(.minority) || states.contains(.cutOff)
        return mayBeFrozen && !isPartitioned
    }

    var summary: String {
        if hasStoreError { return "paused after an error of its message store" }
        if state == "failed" { return "failed: its messages cannot be read" }
        if isPaused { return "paused: it accepts messages, but delivers none" }
        if let smallSide { return "cut off: reachable only on the side of \(smallSide.listed)" }
        // The members of a queue in a minority may well be running, as during a partition and just after it.
        if state == "minority" { return "most members are unreachable" }
        return state == "crashed" ? "the queue has crashed" : "the queue is \(state)"
    }

    var figure: String {
        if isPaused { return "its deliveries are paused" }
        if smallSide != nil { return "cut off by a partition" }
        return state == "minority" ? "most members unreachable" : state
    }
    var evidence: [String] {
        ["The broker reports the state \"\(state)\"." + (nodes.isEmpty ? "" : " The queue is on \(nodes.listed).")]
    }
    var outlook: String? {
        if hasStoreError { return "It delivers nothing until it is resumed." }
        if state == "failed" { return "It delivers nothing, and refuses every publish." }
        if isPaused { return "Its backlog grows until it is resumed." }
        if smallSide != nil {
            return "Clients on that side may still use it. No other node has its new messages, so keep that data."
        }
        if hasFailed { return "Nothing can be published to it or consumed from it until it is started again." }
        return
            "Nothing can be published to it or consumed from it until its node, or a majority of its members, is back."
    }
    var remedies: [Remedy] {
        if hasStoreError {
            return [Remedy("Fix the cause that the broker's log names, such as a full disk, and resume it.")]
        }
        if state == "failed" { return [Remedy("Fail over to a node with a good copy, or delete the queue.")] }
        if isPaused { return [Remedy("Resume it on the broker's management page, or with lavinmqctl resume_queue.")] }
        if smallSide != nil { return [Remedy("Repair the network between the nodes.")] }
        return [Remedy(hasFailed ? "Find the cause in the broker's log." : "Bring its nodes back.")]
    }
}
