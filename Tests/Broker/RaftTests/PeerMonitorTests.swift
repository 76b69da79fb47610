import Testing

@testable import WarrenRaft

@Suite("Nodes that watch each other")
struct PeerMonitorTests {
    private static let second: UInt64 = 1_000_000_000

    private func monitor(_ node: UInt32, incarnation: UInt64 = 1, now: UInt64 = 0) -> PeerMonitor {
        PeerMonitor(node: node, incarnation: incarnation, peers: [1, 2], now: now)
    }

    /// Carries heartbeats between the two until there are none; returns the events of each.
    private func talk(
        _ one: inout PeerMonitor, _ other: inout PeerMonitor, from output: PeerOutput, now: UInt64
    ) -> [UInt32: [PeerEvent]] {
        var events: [UInt32: [PeerEvent]] = [:]
        var heartbeats = output.heartbeats
        while !heartbeats.isEmpty {
            let heartbeat = heartbeats.removeFirst()
            var output = PeerOutput()
            if heartbeat.to == one.node {
                one.received(heartbeat, into: &output)
            } else {
                other.received(heartbeat, into: &output)
            }
            events[heartbeat.to, default: []] += output.events
            heartbeats += output.heartbeats
        }
        return events
    }

    private func pair() -> (PeerMonitor, PeerMonitor) {
        var one = monitor(1)
        var other = monitor(2)
        var output = PeerOutput()
        one.tick(now: 0, into: &output)
        _ = talk(&one, &other, from: output, now: 0)
        return (one, other)
    }

    @Test("a peer is up when each side hears the other, after one exchange")
    func up() {
        var one = monitor(1)
        var other = monitor(2, incarnation: 7)
        var output = PeerOutput()
        one.tick(now: 0, into: &output)
        #expect(output.heartbeats == [PeerHeartbeat(from: 1, to: 2, incarnation: 1, heard: 0)])
        let events = talk(&one, &other, from: output, now: 0)
        #expect(events[1] == [.up(node: 2, incarnation: 7)])
        #expect(events[2] == [.up(node: 1, incarnation: 1)])
    }

    @Test("one that is heard but does not hear is not up")
    func oneWay() {
        var one = monitor(1)
        var output = PeerOutput()
        for _ in 0..<20 {
            one.received(
                PeerHeartbeat(from: 2, to: 1, incarnation: 1, heard: 0), into: &output)
        }
        #expect(output.events.isEmpty)
        #expect(!one.isUp(2))
    }

    @Test("a peer that stops hearing takes itself down here")
    func stopsHearing() {
        var (one, _) = pair()
        var output = PeerOutput()
        one.received(PeerHeartbeat(from: 2, to: 1, incarnation: 1, heard: 0), into: &output)
        #expect(output.events == [.down(node: 2)])
    }

    /// Ticks a monitor at its own deadlines, so that it sends heartbeats.
    private func beat(_ monitor: inout PeerMonitor, times: Int, into output: inout PeerOutput) {
        for _ in 0..<times { monitor.tick(now: monitor.nextDeadline ?? 0, into: &output) }
    }

    @Test("a peer that says nothing for three seconds is down, and not before")
    func silence() {
        var (one, _) = pair()
        var output = PeerOutput()
        beat(&one, times: one.maxSilentHeartbeats - 1, into: &output)
        #expect(output.events.isEmpty)
        #expect(one.nextDeadline == 3 * Self.second)
        beat(&one, times: 1, into: &output)
        #expect(output.events == [.down(node: 2)])
        #expect(one.upNodes.isEmpty)
    }

    @Test("a node that stood still itself takes nobody for dead: what the others said lies unread")
    func standstill() {
        var (one, _) = pair()
        var output = PeerOutput()
        one.tick(now: 600 * Self.second, into: &output)
        #expect(output.events.isEmpty)
    }

    @Test("a reset link is down at once, and up again with the next heartbeat")
    func linkReset() {
        var (one, other) = pair()
        var output = PeerOutput()
        one.linkReset(2, into: &output)
        #expect(output.events == [.down(node: 2)])
        output.removeAll()
        other.tick(now: Self.second / 10, into: &output)
        let events = talk(&one, &other, from: output, now: Self.second / 10)
        #expect(events[1] == [.up(node: 2, incarnation: 1)])
    }

    @Test("a link that is opened makes its node up after one exchange")
    func linkOpened() {
        var (one, other) = pair()
        var output = PeerOutput()
        one.linkReset(2, into: &output)
        other.linkReset(1, into: &output)
        output.removeAll()
        one.linkOpened(2, into: &output)
        let events = talk(&one, &other, from: output, now: 5)
        #expect(events == [1: [.up(node: 2, incarnation: 1)], 2: [.up(node: 1, incarnation: 1)]])
    }

    @Test("a new incarnation is down and then up, however short the time between")
    func newIncarnation() {
        var (one, _) = pair()
        var reborn = monitor(2, incarnation: 2, now: 1)
        var output = PeerOutput()
        reborn.tick(now: 1, into: &output)
        let events = talk(&one, &reborn, from: output, now: 1)
        #expect(events[1] == [.down(node: 2), .up(node: 2, incarnation: 2)])
        #expect(events[2] == [.up(node: 1, incarnation: 1)])
    }

    @Test("a heartbeat of an earlier incarnation is ignored")
    func ghosts() {
        var (one, _) = pair()
        var output = PeerOutput()
        one.received(PeerHeartbeat(from: 2, to: 1, incarnation: 3, heard: 1), into: &output)
        output.removeAll()
        one.received(PeerHeartbeat(from: 2, to: 1, incarnation: 1, heard: 0), into: &output)
        one.received(PeerHeartbeat(from: 9, to: 1, incarnation: 9, heard: 0), into: &output)
        #expect(output.events.isEmpty && output.heartbeats.isEmpty)
        #expect(one.isUp(2))
    }

    @Test("other traffic is as good as heartbeats")
    func otherTraffic() {
        var (one, _) = pair()
        var output = PeerOutput()
        beat(&one, times: one.maxSilentHeartbeats - 1, into: &output)
        one.heard(from: 2)
        beat(&one, times: 1, into: &output)
        #expect(output.events.isEmpty)
    }

    @Test("the deadline is the next heartbeat, and without peers there is none")
    func deadlines() {
        var (one, _) = pair()
        #expect(one.nextDeadline == one.interval)
        var output = PeerOutput()
        one.remove(2, into: &output)
        #expect(output.events == [.down(node: 2)])
        #expect(one.nextDeadline == nil)
    }
}
