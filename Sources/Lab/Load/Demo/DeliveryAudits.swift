internal import NIOCore
internal import Synchronization

/// The delivery audits of the demo's queues, shared by all its clients.
final class DeliveryAudits: Sendable {
    private let marks: [String: UInt32]
    private let audits: Mutex<[String: DeliveryAudit]>

    /// Creates an audit for each flow that is checked for lost messages. Every flow gets a random tag for its messages;
    /// see ``mark(of:)``.
    init(_ flows: [DemoFlow]) {
        var audits: [String: DeliveryAudit] = [:]
        for flow in flows where flow.isAudited { audits[flow.queue] = DeliveryAudit(publishers: flow.publishers.count) }
        self.audits = Mutex(audits)
        let firstMark = UInt32.random(in: .min ... .max)
        let queuesAndMarks = flows.enumerated().map { index, flow in (flow.queue, firstMark &+ UInt32(index)) }
        marks = Dictionary(uniqueKeysWithValues: queuesAndMarks)
    }

    /// Returns the tag that this run of the demo puts into each message for `queue`. The tag lets consumers ignore
    /// messages from another run, and messages that the user has moved in from another queue.
    func mark(of queue: String) -> UInt32 { marks[queue] ?? 0 }

    private static let clock = Mutex(DemoClock())

    /// The time in milliseconds, without the periods in which the process was suspended. See ``DemoClock``.
    static var now: UInt64 {
        clock.withLock { $0.advance(to: NIODeadline.now().uptimeNanoseconds / 1_000_000) }
    }

    /// Changes the audit of a queue and returns the result of `update`, or nil if the queue is not audited.
    func updateAudit<Value: Sendable>(of queue: String, _ update: (inout DeliveryAudit) -> Value) -> Value? {
        audits.withLock { audits in
            // Change the audit in place. Otherwise every call would copy it.
            audits.index(forKey: queue).map { index in update(&audits.values[index]) }
        }
    }

    /// Counts overdue messages as lost.
    func countOverdue() {
        audits.withLock { audits in
            let now = Self.now
            for queue in audits.keys.sorted() { audits[queue]?.countOverdue(at: now) }
        }
    }

    /// Ends the audits: counts all confirmed messages that were not delivered as lost.
    func close() {
        audits.withLock { audits in
            for queue in audits.keys.sorted() { audits[queue]?.close() }
        }
    }

    /// The sums over all queues.
    var counts: DeliveryAudit.Counts {
        audits.withLock { audits in
            audits.values.reduce(DeliveryAudit.Counts()) { $0 + $1.counts }  // order-free: a sum
        }
    }

    func counts(of queue: String) -> DeliveryAudit.Counts? { audits.withLock { $0[queue]?.counts } }

    /// The number of confirmed messages that are neither delivered nor counted as lost yet.
    var undeliveredCount: Int {
        // order-free: a sum does not depend on the order of iteration.
        audits.withLock { audits in audits.values.reduce(0) { $0 + $1.undeliveredCount } }
    }
}

/// A clock that advances only while the process runs. Nothing can be delivered while the user has suspended the process
/// (ctrl-z), so with a real clock the audits would count the waiting messages as lost.
struct DemoClock {
    /// The most that one call advances the clock, in milliseconds. A running demo reads the clock far more often, so a
    /// longer gap means that the process was suspended.
    private static let maxStep: UInt64 = 1_000
    private var lastReading: UInt64 = 0
    private var runningTime: UInt64 = 0

    /// Advances this clock to the monotonic time `now`, and returns the total running time. Both are in milliseconds.
    mutating func advance(to now: UInt64) -> UInt64 {
        let elapsed = now > lastReading ? now - lastReading : 0
        runningTime += min(elapsed, Self.maxStep)
        lastReading = max(now, lastReading)
        return runningTime
    }
}
