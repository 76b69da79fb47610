import Testing
import WarrenDrillModel
import WarrenManagementModel

@testable import WarrenDrills

/// Two nodes and one queue. Each node publishes ten times a second while `works` says so; `arrives` counts a message's
/// deliveries.
private func reading(
    until end: Milliseconds, works: (_ node: Int, _ time: Milliseconds) -> Bool, arrives: (Int) -> Int = { _ in 1 }
) -> ProbeReading {
    var ledger = ProbeLedger(QueueID(vhost: "/", name: "p"), nodes: ["a", "b"], queues: ["p.1"], at: 0)
    for time in stride(from: 0, through: end.count, by: 100).map({ Milliseconds($0) }) {
        for node in 0..<2 where works(node, time) {
            let number = ledger.publish()
            ledger.confirm(number, on: .init(node: node, queue: 0), at: time)
            for _ in 0..<arrives(number) { ledger.deliver(number) }
        }
    }
    return ledger.reading(at: end)
}

@Test("a node's outage runs from its last confirm to its next, and a queue has one only while no node gets confirms")
func probeOutages() {
    let seen = reading(until: 9_000) { node, time in
        let isBack = node == 0 && time >= 3_500
        return time <= 2_000 || isBack
    }
    #expect(seen.nodes.map(\.outages) == [[.init(from: 2_000, to: 3_500)], [.init(from: 2_000)]])
    #expect(seen.queues[0].outages == [.init(from: 2_000, to: 3_500)])
}

@Test("a confirmed message that does not arrive is lost only once every node works, and a second delivery counts")
func probeLosses() {
    let deliveries = { (number: Int) in [5: 0, 6: 2][number] ?? 1 }
    let held = reading(until: 30_000, works: { $0 == 0 || $1 < 1_000 }, arrives: deliveries)
    #expect((held.lost, held.awaited, held.duplicated) == (0, 1, 1))
    let lost = reading(until: 30_000, works: { _, _ in true }, arrives: deliveries)
    #expect((lost.confirmed, lost.lost, lost.awaited) == (602, 1, 0))
}
