internal import DequeModule

/// The work that waits for a tick. Each list is served in the order of arrival.
struct WorkLists {
    /// Queues that may have something to deliver.
    private(set) var scheduled: [Queue] = []
    /// Queues that exceed their length limit.
    private var overLength: [Queue] = []
    /// Connections with something to send.
    private var dirty: [Connection] = []
    private var requests = Deque<PendingRequest>()
    private var proposals = Deque<Proposal>()
    private var tasks = Deque<SliceTask>()
    /// The number of deliveries of ended channels that were requeued in this tick.
    private var requeuedInTick = 0

    var requestCount: Int { requests.count }
    var taskCount: Int { tasks.count }
    var hasRequests: Bool { !requests.isEmpty || !proposals.isEmpty }
    /// Whether any work other than requests is waiting.
    var hasOtherWork: Bool { !tasks.isEmpty || !scheduled.isEmpty || !dirty.isEmpty || !overLength.isEmpty }

    mutating func beginTick() { requeuedInTick = 0 }

    /// Returns whether the `count` unacknowledged deliveries of a closed channel may start to be requeued in this tick.
    /// That is allowed until the tick has requeued `slice` deliveries. If it is allowed, `count` is added to that
    /// total.
    mutating func mayGiveBack(_ count: Int, slice: Int) -> Bool {
        guard requeuedInTick < slice else { return false }
        requeuedInTick += count
        return true
    }

    // MARK: Queues and connections

    @inline(__always)
    mutating func schedule(_ queue: Queue) { scheduled.append(queue) }

    /// Removes the first `count` queues from `scheduled`, after they have had their turn to deliver.
    mutating func endTurns(_ count: Int) { scheduled.removeFirst(count) }

    /// Notes a queue over its length limit. Its oldest messages are dropped after this tick's deliveries.
    mutating func add(overLength queue: Queue) { overLength.append(queue) }

    mutating func dequeueOverLength() -> [Queue] { Self.dequeueAll(&overLength) }

    /// Adds a connection that has something to send. Returns false if it is already in the list.
    @inline(__always)
    mutating func add(dirty connection: Connection) -> Bool {
        guard !connection.isDirty else { return false }
        connection.isDirty = true
        dirty.append(connection)
        return true
    }

    mutating func dequeueDirty() -> [Connection] { Self.dequeueAll(&dirty) }

    private static func dequeueAll<Element>(_ list: inout [Element]) -> [Element] {
        guard !list.isEmpty else { return [] }
        defer { list.removeAll(keepingCapacity: true) }
        return list
    }

    // MARK: Requests and tasks

    mutating func add(_ request: PendingRequest) { requests.append(request) }
    mutating func add(_ proposal: Proposal) { proposals.append(proposal) }
    mutating func add(task: SliceTask) { tasks.append(task) }

    mutating func nextRequest() -> PendingRequest? { requests.popFirst() }
    mutating func nextProposal() -> Proposal? { proposals.popFirst() }
    mutating func nextTask() -> SliceTask? { tasks.popFirst() }

    mutating func dropRequests() { requests.removeAll() }

    /// Removes the control plane's requests and proposals, and returns their request numbers.
    mutating func removeControlRequests() -> (requests: [UInt64], proposals: [UInt64]) {
        defer {
            requests.removeAll { $0.origin.control != nil }
            proposals.removeAll { $0.origin.control != nil }
        }
        return (requests.compactMap(\.origin.control), proposals.compactMap(\.origin.control))
    }
}
