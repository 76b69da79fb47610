import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Work that continues in later ticks")
struct ShortTaskTests {
    @Test("a listing does not wait behind all the short tasks that one client has caused")
    func listing() throws {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 0))
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q"), 1)
        client.tick()
        for _ in 0..<1_000 {
            client.publish([1], to: "q", 1)
            client.send(QueuePurge(queue: "q", noWait: true), 1)
        }
        for _ in 0..<10 { _ = node.tick(now: node.now) }
        var isListed = false
        node.visitQueues({ _ in }, finished: { isListed = true })
        for _ in 0..<200 where !isListed { _ = node.tick(now: node.now) }
        #expect(isListed)
    }

    @Test("the memory of very many queues is counted over several ticks, to the last queue")
    func census() throws {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 0))
        let client = try WireClient(node, opening: [1])
        let count = 2 * Limits.countedPerSlice + 1
        for number in 1...count {
            client.send(QueueDeclare(queue: "q\(number)"), 1)
            client.tick()
        }
        for name in ["q1", "q\(count)"] { client.publish([1], to: name, 1) }
        client.tick()
        let before = node.memoryInUse
        let later = node.now.advanced(milliseconds: Limits.memoryCheckMilliseconds)
        #expect(node.tick(now: later).hasMore && node.memoryInUse == before)
        while node.tick(now: later).hasMore {}
        #expect(node.alarms.queueScan.sums.readyMessages == 2)
        #expect(
            node.memoryInUse >= before + node.topology.queues.all.reduce(0) { $0 + ($1.stored?.residentBytes ?? 0) })
    }

    @Test("no queue is missed if most of the others are deleted while their memory is counted")
    func censusOfFewer() throws {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 0))
        let client = try WireClient(node, opening: [1])
        for number in 0...Limits.countedPerSlice {
            client.send(QueueDeclare(queue: "q\(number)"), 1)
            client.tick()
        }
        client.publish([1], to: "q\(Limits.countedPerSlice)", 1)
        client.tick()
        var queues = node.topology.queues
        var census = QueueMemoryScan()
        census.begin(queues)
        #expect(census.proceed(queues) == false)
        for queue in queues.all.dropLast() { queues.remove(queue) }
        #expect(census.proceed(queues) == true)
        #expect(census.sums.readyMessages == 1)
    }

    @Test("however many listings wait, a tick does only a few of them")
    func manyListings() throws {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 0))
        let client = try WireClient(node, opening: [1])
        for number in 1...Limits.listedPerSlice { client.send(QueueDeclare(queue: "q\(number)"), 1) }
        client.tick()
        var listed = 0
        for _ in 1...320 { node.visitQueues({ _ in listed += 1 }, finished: {}) }
        _ = node.tick(now: node.now)
        #expect(listed > 0 && listed <= 8 * Limits.listedPerSlice)
    }
}
