import WarrenBasics
package import WarrenManagementModel

/// Chooses the queues whose leaders and confirms the failover timeline shows. Queues affected by the last incident come
/// first, then the user's choice. If the user chose none, the replicated queues with the most traffic follow, and some
/// classic ones. A queue that the user added always stays on the list.
package struct WatchList: Hashable, Sendable {
    /// The automatic choice is made from scratch for this many queue lists that show traffic, and is kept stable after
    /// that. One list is not enough, because the queues' rates do not all appear at once.
    static let settling = 5
    /// If a queue with publishes has no confirm for this long, its publishers do not use confirms, and its timeline
    /// would be empty.
    static let maxTimeWithoutConfirm: Milliseconds = 5_000
    /// Spreads the watched queues over the nodes. A queue on a node that has no watched queue yet is preferred, unless
    /// the busiest unreplicated queue has more than this many times its publish rate.
    private static let spreadFactor = 10.0
    /// Once more than this many leaders and rates are remembered, only those of listed or watched queues are kept. The
    /// limit is needed because a console that lists only some queues cannot tell which ones were deleted.
    static let maxRemembered = 20_000

    /// How many queues are watched if the user chose none.
    private let places: Int
    private var chosen: [QueueID]?
    /// Queues that the user added to the list.
    package private(set) var added: Set<QueueID> = []
    /// Queues that the user removed: an incident does not bring them back.
    private var removed: Set<QueueID> = []
    /// Queues that the last incident hit: those that are down, then those that lost their leader.
    private var lastAffected: [QueueID] = []
    /// The queues in `lastAffected` that were already watched. They stay on the list, so that the end of their outage
    /// is seen.
    private var watchedAndAffected: Set<QueueID> = []
    /// The leader of each queue while all nodes were up.
    private var leaders: [QueueID: String] = [:]
    /// The automatic choice, which is used if the user has chosen no queues.
    private var automaticChoice: [QueueID] = []
    /// Quorum queues that together have a member on every node, so that their statuses cover the whole cluster.
    private var witnesses: [QueueID] = []
    /// The last publish rate above 0 of each queue, per second. A queue whose node is down reports no rate.
    private var rates: [QueueID: Double] = [:]
    /// Queues that were delivering in the last list from before a node failed.
    private var delivering: Set<QueueID> = []
    /// Those of them that were then seen to hold messages without delivering any.
    private var stalled: Set<QueueID> = []
    /// Queues whose publishers do not ask for confirms.
    private var silent: Set<QueueID> = []
    private var listsWithTraffic = 0
    /// The queues of a probe, which are watched before all others.
    package var probed: [QueueID] = []

    package init(places: Int = ClusterTimeline.watchedMax) { self.places = places }

    var rememberedCount: Int { leaders.count + rates.count }

    /// The watched queues, the most important first.
    package var queues: [QueueID] {
        let activeWitnesses = chosen == nil ? witnesses : []
        let incidentQueues = lastAffected.filter { !removed.contains($0) }
        let candidates = (probed + incidentQueues + (chosen ?? automaticChoice) + activeWitnesses).uniqued()
        // If there are too many candidates, these keep their places first.
        let protectedQueues =
            probed + candidates.filter(added.contains) + activeWitnesses
            + candidates.filter(watchedAndAffected.contains)
        let admittedQueues = (protectedQueues + candidates).uniqued().prefix(ClusterTimeline.watchedMax)
        return candidates.filter(admittedQueues.contains)
    }

    /// Sets the user's choice; nil for the automatic one. It also remembers which queues the user has added to the
    /// current list or removed from it, so that later incidents respect that.
    package mutating func choose(_ choice: [QueueID]?) {
        let previousQueues = Set(queues)
        let newChoice = Set(choice ?? [])
        let newlyAdded = newChoice.subtracting(previousQueues)
        added = added.union(newlyAdded).intersection(newChoice)
        let newlyRemoved = previousQueues.subtracting(newChoice)
        let stillRemoved = removed.subtracting(newChoice)
        removed = choice == nil ? [] : stillRemoved.union(newlyRemoved)
        chosen = choice
    }

    /// Takes over the queues that another console has chosen, when the endpoint cannot watch the queues of both
    /// consoles. Of this console's choice, only the queues that the user added remain. Returns whether the list
    /// changed.
    package mutating func adopt(queuesOf others: [QueueID]) -> Bool {
        let previousQueues = queues
        automaticChoice = others
        // Witnesses would take places from the adopted queues.
        witnesses = []
        if let previousChoice = chosen {
            let adoptedQueues = others.filter { !removed.contains($0) }
            chosen = previousChoice.filter(added.contains) + adoptedQueues
        }
        return queues != previousQueues
    }

    /// Finds the listed queues that are down or stalled, or whose leader was on a node in `down`. These queues stay at
    /// the top of the watch list until the next incident. While no node is down, this records each queue's leader.
    package mutating func findAffected(_ listed: [QueueInfo], down: Set<String>) {
        findStalled(listed, isNodeDown: !down.isEmpty)
        var affectedQueues: [QueueInfo] = []
        for index in listed.indices where listed[index].exclusive != true {
            let id = listed[index].id
            let leader = listed[index].leader ?? listed[index].node
            if down.isEmpty, leaders[id] != leader { leaders[id] = leader }
            // Use the leader from before the failure, because the queue may already have elected a new one.
            let formerLeader = leaders[id] ?? leader
            let hasLostLeader = !down.isEmpty && formerLeader.map(down.contains) == true
            if listed[index].isDown || hasLostLeader || stalled.contains(id) {
                affectedQueues.append(listed[index])
            }
        }
        affectedQueues = Self.withOneSession(affectedQueues)
        let affectedIDs = Set(affectedQueues.map(\.id))
        // A queue may still be listed as down for a while after its node is back. That is not a new incident.
        let isEarlierIncident = down.isEmpty && affectedIDs.isSubset(of: lastAffected)
        if affectedIDs.isEmpty || isEarlierIncident { return }
        watchedAndAffected = affectedIDs.intersection(queues).union(stalled)
        affectedQueues.sort { $0.id < $1.id }
        // A queue without replicas stops with its node, even if it is not yet listed as down. Stopped queues come
        // first, because the others only need to elect a new leader.
        func isStopped(_ queue: QueueInfo) -> Bool { queue.isDown || !queue.isReplicated || stalled.contains(queue.id) }
        lastAffected = (affectedQueues.filter(isStopped) + affectedQueues.filter { !isStopped($0) }).map(\.id)
    }

    /// The queues without all but the first of those of MQTT sessions. These are alike, and could take every place.
    private static func withOneSession(_ queues: [QueueInfo]) -> [QueueInfo] {
        let firstSession = queues.filter { $0.mqttClient != nil }.map(\.id).min()
        return queues.filter { $0.mqttClient == nil || $0.id == firstSession }
    }

    /// A queue on a surviving node can stall too, if its consumers were connected to the node that failed.
    private mutating func findStalled(_ listed: [QueueInfo], isNodeDown: Bool) {
        func isDelivering(_ queue: QueueInfo) -> Bool {
            // Without a counter, its consumers may use another protocol.
            guard let deliveries = queue.messageStats?.deliverGet, deliveries.value > 0 else {
                return queue.consumers ?? 0 > 0
            }
            return deliveries.rate ?? 0 > 0
        }
        guard isNodeDown else {
            delivering = Set(listed.filter(isDelivering).map(\.id))
            stalled = []
            return
        }
        stalled.formUnion(
            delivering.intersection(listed.filter { ($0.messagesReady ?? 0) > 0 && !isDelivering($0) }.map(\.id)))
    }

    /// Marks the watched queues that get publishes but never confirm them, so that other queues can take their places.
    package mutating func findSilentQueues(in recording: ClusterLog) {
        for queue in recording.queues {
            guard let track = queue.track else { continue }
            let hasHadPublishes = rates[queue.id] != nil
            if track.lastConfirm != nil {
                silent.remove(queue.id)
            } else if hasHadPublishes, track.end - track.start >= Self.maxTimeWithoutConfirm {
                silent.insert(queue.id)
            }
        }
    }

    /// Updates the automatic choice from a queue list. Watched queues stay as long as they exist, so that the panel
    /// does not change whenever the traffic does. Only a queue without traffic or confirms is replaced, by one with
    /// traffic.
    package mutating func update(from page: Page<QueueInfo>, _ request: QueuePageRequest) {
        let isCompleteList = page.isWhole && request.vhost == nil && request.nameFilter.isEmpty
        let listedIDs = Set(page.items.map(\.id))
        forgetQueues(notIn: listedIDs, isCompleteList: isCompleteList)
        let candidates = Self.withOneSession(page.items.filter { $0.exclusive != true })
        updateAutomaticChoice(among: candidates, listedIDs: listedIDs)
        chooseWitnesses(among: candidates, isCompleteList: isCompleteList)
    }

    /// Forgets the queues that a complete list shows to be deleted. A partial list cannot show that, so it only trims
    /// the remembered leaders and rates once there are too many.
    private mutating func forgetQueues(notIn listedIDs: Set<QueueID>, isCompleteList: Bool) {
        if isCompleteList {
            chosen?.removeAll { !listedIDs.contains($0) }
            automaticChoice.removeAll { !listedIDs.contains($0) }
            lastAffected.removeAll { !listedIDs.contains($0) }
        }
        if isCompleteList || rememberedCount > Self.maxRemembered {
            let relevantIDs = isCompleteList ? listedIDs : listedIDs.union(queues)
            leaders = leaders.filter { relevantIDs.contains($0.key) }
            rates = rates.filter { relevantIDs.contains($0.key) }
            silent.formIntersection(relevantIDs)
        }
    }

    /// Updates `automaticChoice`: keeps the queues that are still worth watching, and fills the free places with the
    /// best of the other candidates.
    private mutating func updateAutomaticChoice(among candidates: [QueueInfo], listedIDs: Set<QueueID>) {
        for queue in candidates where queue.traffic > 0 { rates[queue.id] = queue.traffic }
        let isAmongFirstLists = listsWithTraffic < Self.settling
        let isSettling = isAmongFirstLists && candidates.contains { $0.traffic > 0 }
        if isSettling { listsWithTraffic += 1 }
        func isUseful(_ id: QueueID) -> Bool { rates[id] != nil && !silent.contains(id) }
        let hasBetterCandidate = candidates.contains {
            $0.traffic > 0 && !silent.contains($0.id) && !automaticChoice.contains($0.id)
        }
        let keptIDs = automaticChoice.filter { id in
            // A queue that is missing from a partial list cannot be judged, so it stays.
            guard listedIDs.contains(id) else { return true }
            // Choose again while the first rates arrive, because until then no queue appears to have traffic.
            if isSettling { return false }
            let shouldBeReplaced = hasBetterCandidate && !isUseful(id)
            return !shouldBeReplaced
        }
        guard keptIDs.count < places else { return }
        let newChoice = keptIDs + bestQueues(candidates, beside: keptIDs)
        // Ignore a mere change of order, so that the rows do not move.
        if Set(newChoice) != Set(automaticChoice) { automaticChoice = newChoice }
    }

    /// Chooses quorum queues that together have a member on every node, preferring queues that are watched anyway. A
    /// partial list is used only if it contains all queues that were chosen before.
    private mutating func chooseWitnesses(among listed: [QueueInfo], isCompleteList: Bool) {
        func hasSeveralMembers(_ queue: QueueInfo) -> Bool { (queue.members?.count ?? 0) > 1 }
        let quorumQueues = listed.filter { $0.type == .quorum && hasSeveralMembers($0) }
        guard isCompleteList || witnesses.allSatisfy({ id in quorumQueues.contains { $0.id == id } }) else { return }
        let watchedQueues = quorumQueues.filter { automaticChoice.contains($0.id) }
        let otherQueues = quorumQueues.filter { !automaticChoice.contains($0.id) }
        let watchedWitnesses = watchedQueues.covering { $0.members ?? [] }
        let coveredNodes = watchedWitnesses.flatMap { $0.members ?? [] }
        let extraWitnesses = otherQueues.covering({ $0.members ?? [] }, beside: coveredNodes)
        witnesses = (watchedWitnesses + extraWitnesses).map(\.id)
    }

    /// Chooses the queues to watch in addition to `keptIDs`. Replicated queues come first, but one place is reserved
    /// for a busy queue without replicas, preferably on a node that leads none of the other watched queues.
    private func bestQueues(_ candidates: [QueueInfo], beside keptIDs: [QueueID]) -> [QueueID] {
        let rankedQueues = candidates.filter { !keptIDs.contains($0.id) }.sorted { isBetter($0, $1) }
        let replicated = rankedQueues.filter(\.isReplicated)
        let unreplicated = rankedQueues.filter { !$0.isReplicated }
        let keptQueues = candidates.filter { keptIDs.contains($0.id) }
        let freePlaces = places - keptIDs.count

        // First take the replicated queues that get confirms.
        let placesForReplicated = freePlaces - reservedPlaces(forUnreplicated: unreplicated, beside: keptQueues)
        let pickedQueues = Array(replicated.filter { !silent.contains($0.id) }.prefix(placesForReplicated))

        // Then fill the remaining places from the other queues, spread over the nodes.
        let coveredNodes = Set((pickedQueues + keptQueues).compactMap { $0.leader ?? $0.node })
        let remainingQueues = unreplicated + replicated.filter { silent.contains($0.id) }
        let topUnreplicatedRate = unreplicated.first { hasConfirmedTraffic($0) }.map(rate) ?? 0
        let spreadQueues = pick(
            freePlaces - pickedQueues.count, from: remainingQueues, avoiding: coveredNodes, topRate: topUnreplicatedRate
        )
        return (pickedQueues + spreadQueues).map(\.id)
    }

    /// One place if one of the unreplicated `queues` is busy and no unreplicated queue is kept already; otherwise none.
    private func reservedPlaces(forUnreplicated queues: [QueueInfo], beside keptQueues: [QueueInfo]) -> Int {
        let hasBusyQueue = queues.contains { hasConfirmedTraffic($0) }
        let keepsOnlyReplicated = keptQueues.allSatisfy(\.isReplicated)
        return hasBusyQueue && keepsOnlyReplicated ? 1 : 0
    }

    /// Takes the first `count` queues, but prefers a busy queue on a node that has no watched queue yet. `nodes`
    /// already have one. A queue is busy if its publish rate is within ``spreadFactor`` of `topRate`.
    private func pick(_ count: Int, from queues: [QueueInfo], avoiding nodes: Set<String>, topRate: Double)
        -> [QueueInfo]
    {
        var coveredNodes = nodes
        var remainingQueues = queues
        var pickedQueues: [QueueInfo] = []
        while pickedQueues.count < count, !remainingQueues.isEmpty {
            let indexOnNewNode = remainingQueues.firstIndex { queue in
                guard let node = queue.node, !coveredNodes.contains(node) else { return false }
                return hasConfirmedTraffic(queue) && rate(queue) * Self.spreadFactor >= topRate
            }
            let nextQueue = remainingQueues.remove(at: indexOnNewNode ?? 0)
            if let node = nextQueue.node { coveredNodes.insert(node) }
            pickedQueues.append(nextQueue)
        }
        return pickedQueues
    }

    private func rate(_ queue: QueueInfo) -> Double { rates[queue.id] ?? 0 }
    private func hasConfirmedTraffic(_ queue: QueueInfo) -> Bool { rate(queue) > 0 && !silent.contains(queue.id) }

    /// Whether `left` is more worth watching. Queues that may get confirms come first, then those with more traffic,
    /// and then those that are already watched.
    private func isBetter(_ left: QueueInfo, _ right: QueueInfo) -> Bool {
        let isLeftSilent = silent.contains(left.id)
        if isLeftSilent != silent.contains(right.id) { return !isLeftSilent }
        if rate(left) != rate(right) { return rate(left) > rate(right) }
        let isLeftWatched = automaticChoice.contains(left.id)
        if isLeftWatched != automaticChoice.contains(right.id) { return isLeftWatched }
        return left.id < right.id
    }
}

extension QueueInfo {
    /// Whether several nodes hold the queue's contents.
    package var isReplicated: Bool {
        self.type == .quorum || self.type == .stream || self.mirrors?.isEmpty == false
            || (self.members?.count ?? 0) > 1
    }

    fileprivate var traffic: Double { self.messageStats?.publish?.rate ?? 0 }
}

extension Array {
    /// A small set of these queues that covers every node on which any of them has a member. Earlier queues are
    /// preferred.
    ///
    /// - Parameter covered: The nodes that need no further queue.
    package func covering(_ members: (Element) -> [String], beside covered: [String] = []) -> [Element] {
        var uncoveredNodes = Set(flatMap(members)).subtracting(covered)
        var chosenQueues: [Element] = []
        func newNodeCount(_ queue: Element) -> Int { members(queue).count(where: uncoveredNodes.contains) }
        while !uncoveredNodes.isEmpty, let bestQueue = self.max(by: { newNodeCount($0) < newNodeCount($1) }) {
            chosenQueues.append(bestQueue)
            uncoveredNodes.subtract(members(bestQueue))
        }
        return chosenQueues
    }
}
