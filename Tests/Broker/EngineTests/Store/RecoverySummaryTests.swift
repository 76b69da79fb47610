import Testing

@testable import WarrenEngine

@Test("a cluster has recovered each queue once, although all of its nodes know it")
func recoveredQueuesAreCountedOnce() {
    let nodes = [
        RecoverySummary(queues: 4, unreadable: 1), RecoverySummary(queues: 4, unreadable: 2),
        RecoverySummary(lostMetadata: 1),
    ]
    #expect(RecoverySummary.sum(nodes) == RecoverySummary(queues: 4, unreadable: 3, lostMetadata: 1))
}
