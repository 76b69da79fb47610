/// Finds clusters that answer in turns. One that takes the place of another is only its successor.
struct Rivalry: Sendable {
    private struct Turn {
        var responder: Responder
        let at: Seconds
        /// How much it suggests that two clusters answer, from 0 to ``proof``.
        var weight: Int
    }

    /// A cluster must come back twice, because a rollback or a pause also brings one back.
    private static let proof = 2
    /// Two addresses that answer within this time answer at once.
    private static let moment: Seconds = 5
    /// A turn is forgotten after this time.
    private static let memory: Seconds = 120

    private var turns: [Turn] = []

    /// The clusters that answer in turns, each once and ordered by address and node; empty if there is only one.
    var rivals: [Responder] {
        guard turns.map(\.weight).reduce(0, +) >= Self.proof else { return [] }
        var distinct: [Responder] = []
        for turn in turns.reversed() where distinct.allSatisfy(turn.responder.isAnotherCluster(than:)) {
            distinct.append(turn.responder)
        }
        return distinct.sorted { ($0.address, $0.nodes.min() ?? "") < ($1.address, $1.nodes.min() ?? "") }
    }

    /// Whether any answer from one address may be that of either cluster.
    var sharesAddress: Bool {
        let addresses = rivals.map(\.address)
        return Set(addresses).count < addresses.count
    }

    mutating func record(_ responder: Responder, at now: Seconds) {
        // A member that has lost its data lists only itself. It is a stray node of its cluster, and no rival.
        let isListedByCluster = turns.contains { responder.nodes.isStrictSubset(of: $0.responder.nodes) }
        if responder.nodes.count == 1, isListedByCluster { return }
        if let last = turns.last, !responder.isAnotherCluster(than: last.responder) {
            turns[turns.count - 1].responder = responder
            return
        }
        let isComeback = turns.contains { !responder.isAnotherCluster(than: $0.responder) }
        let isAtOnce = turns.suffix(1).contains { last in
            let isAtOtherAddress = last.responder.address != responder.address
            return isAtOtherAddress && now - last.at < Self.moment
                && responder.isSurelyAnotherCluster(than: last.responder) == true
        }
        let weightOfComeback = isComeback ? 1 : 0
        turns.append(Turn(responder: responder, at: now, weight: isAtOnce ? Self.proof : weightOfComeback))
    }

    mutating func expire(at now: Seconds) {
        while turns.count > 1, now - turns[1].at > Self.memory { turns.removeFirst() }
        if turns.count == 1 { turns[0].weight = 0 }
    }
}
