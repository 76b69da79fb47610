/// Finds clusters that answer in turns. One that takes the place of another is only its successor.
struct Rivalry: Sendable {
    /// A cluster must come back this often, because a rollback or a pause also brings one back.
    private static let minComebacks = 2
    /// A turn is forgotten after this time.
    private static let memory: Seconds = 120

    private var turns: [(responder: Responder, at: Seconds, isComeback: Bool)] = []

    /// The clusters that answer in turns, each once and ordered by address and node; empty if there is only one.
    var rivals: [Responder] {
        guard turns.count(where: \.isComeback) >= Self.minComebacks else { return [] }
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
        if let last = turns.last, !responder.isAnotherCluster(than: last.responder) {
            turns[turns.count - 1].responder = responder
            return
        }
        let isComeback = turns.contains { !responder.isAnotherCluster(than: $0.responder) }
        turns.append((responder, now, isComeback))
    }

    mutating func expire(at now: Seconds) {
        while turns.count > 1, now - turns[1].at > Self.memory { turns.removeFirst() }
        if turns.count == 1 { turns[0].isComeback = false }
    }
}
