internal import Synchronization
internal import WarrenAMQPClient

/// Publishers and consumers that behave like a careful application while nodes crash. A publisher resends unconfirmed
/// messages, a consumer acknowledges only after its work, and both connect to the next node when theirs fails.
final class Traffic: Sendable {
    /// Records which messages were confirmed and how often each was processed.
    struct Ledger {
        /// Indexed by message number: whether the message was confirmed, and how often a consumer has processed it.
        private(set) var messages: [(isConfirmed: Bool, deliveries: UInt8)] = []
        private(set) var confirmed = 0
        /// How many times an unconfirmed message was published again.
        fileprivate(set) var resent = 0
        /// The number of messages that were processed at least once.
        private(set) var delivered = 0
        /// The number of messages that were processed more than once.
        private(set) var duplicated = 0
        /// The longest time between two confirms.
        var longestPause = Duration.zero
        private var lastConfirmTime: ContinuousClock.Instant?
        /// The messages that must be published again, because their publisher disconnected before it saw a confirm.
        fileprivate var unconfirmed: [Int] = []
        fileprivate var isPublishing = true
        /// The roles for which a crash has been requested, but no client has crashed yet.
        fileprivate var requestedCrashes: Set<Role> = []

        var sent: Int { messages.count }
        /// The number of confirmed messages that were never processed.
        var missing: Int { messages.count { $0.isConfirmed && $0.deliveries == 0 } }

        /// Adds `count` unconfirmed messages to the ledger, and returns their numbers.
        mutating func newNumbers(_ count: Int) -> Range<Int> {
            let firstNumber = messages.count
            messages += repeatElement((isConfirmed: false, deliveries: UInt8(0)), count: count)
            return firstNumber..<messages.count
        }

        mutating func confirm(_ number: Int, at time: ContinuousClock.Instant) {
            messages[number].isConfirmed = true
            confirmed += 1
            if let lastConfirmTime { longestPause = max(longestPause, time - lastConfirmTime) }
            // Several publishers report their confirms in batches, so the times can arrive out of order.
            lastConfirmTime = max(time, lastConfirmTime ?? time)
        }

        /// Records that a consumer has processed a message. Unknown numbers are ignored.
        mutating func process(_ number: Int) {
            // Only the first two deliveries of a message change the counts.
            guard messages.indices.contains(number), messages[number].deliveries < 2 else { return }
            messages[number].deliveries += 1
            if messages[number].deliveries == 1 { delivered += 1 } else { duplicated += 1 }
        }
    }

    enum Role { case publisher, consumer }

    /// Each publisher sends one batch per interval, so at most 2,000 new messages a second.
    private static let batchInterval = Duration.milliseconds(5)
    private static let batchSize = 10
    /// A publisher sends no new messages while this many are unconfirmed.
    private static let maxUnconfirmed = 500
    /// A publisher switches to the next node after this time without a confirm.
    private static let confirmTimeout = Duration.seconds(5)
    /// The wait for the consumers ends after this time without a new delivery.
    private static let stallTimeout = DrillRun.stepTimeout / 2
    private static let prefetch = 100

    private let bench: DrillRun
    private let route: DrillClient.Route
    private let queue: String
    private let state = Mutex(Ledger())

    /// Creates traffic for a queue. Messages are published through `exchange`, or else through the default exchange.
    init(_ bench: DrillRun, queue: String, exchange: String = "") {
        self.bench = bench
        self.queue = queue
        route = DrillClient.Route(exchange: exchange, key: queue)
    }

    var ledger: Ledger { state.withLock { $0 } }

    /// Runs a publisher on each node in `publishers` and a consumer on each node in `consumers`, while `meanwhile`
    /// causes the crashes. Then it waits until every message is confirmed, and stops the clients. Finally it drains the
    /// queue, and counts the drained messages as processed.
    func run(publishers: [DrillNode], consumers: [DrillNode] = [], meanwhile: () async throws -> Void) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for node in publishers { group.addTask { await self.keepConnected(from: node, self.publish) } }
            for node in consumers { group.addTask { await self.keepConnected(from: node, self.consume) } }
            defer { group.cancelAll() }
            try await meanwhile()
            state.withLock { $0.isPublishing = false }
            try await bench.wait(for: "the confirms of all messages") {
                state.withLock { $0.confirmed == $0.sent } ? true : nil
            }
            if !consumers.isEmpty { try await waitWhileDelivering() }
        }
        let remainingNumbers = try await bench.drain(queue, at: bench.running[0])
        state.withLock { ledger in
            for number in remainingNumbers { ledger.process(number) }
        }
    }

    /// Waits for `count` more confirms.
    func waitForConfirms(_ count: Int) async throws {
        let targetCount = state.withLock { $0.confirmed } + count
        try await bench.wait(for: "\(count) more confirms") {
            state.withLock { $0.confirmed } >= targetCount ? true : nil
        }
    }

    /// Resets the longest pause, so that it measures only the outage that follows.
    func beginOutage() { state.withLock { $0.longestPause = .zero } }

    /// Crashes the next client in this role that has messages in flight, and waits until that has happened.
    func crash(_ role: Role) async throws {
        state.withLock { _ = $0.requestedCrashes.insert(role) }
        try await bench.wait(for: "an active client") { () -> Bool? in
            let isPending = state.withLock { $0.requestedCrashes.contains(role) }
            return isPending ? nil : true
        }
    }

    /// Returns whether the calling client must crash now. The request is removed, so that only one client crashes.
    private func takeCrashRequest(_ role: Role) -> Bool { state.withLock { $0.requestedCrashes.remove(role) != nil } }

    /// Waits until the consumers have processed every message or stop making progress. The broker requeues a crashed
    /// consumer's deliveries with a delay, so draining the queue at once could miss them.
    private func waitWhileDelivering() async throws {
        var lastDelivered = -1
        var lastProgress = ContinuousClock.now
        while .now - lastProgress < Self.stallTimeout {
            let (delivered, sent) = state.withLock { ($0.delivered, $0.sent) }
            if delivered == sent { return }
            if delivered != lastDelivered {
                lastDelivered = delivered
                lastProgress = .now
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    /// Runs `work` again and again until the task is cancelled. It starts on `node`, and moves to the next node after
    /// each error.
    private func keepConnected(from node: DrillNode, _ work: (DrillNode) async throws -> Void) async {
        let nodes = bench.nodes
        var nodeIndex = node.index
        while !Task.isCancelled {
            do {
                try await work(nodes[nodeIndex % nodes.count])
            } catch {
                // Try the next node, whatever the error was. The ledger shows what was lost.
                nodeIndex += 1
                try? await Task.sleep(for: .milliseconds(20))
            }
        }
    }

    /// Publishes a batch in each `batchInterval` on one connection, and records the confirms. Returns after a requested
    /// crash, and throws when the publisher should move to another node.
    private func publish(at node: DrillNode) async throws {
        var inFlight: Set<Int> = []
        // Leave the unconfirmed messages for the next connection to resend.
        defer { state.withLock { $0.unconfirmed += inFlight.sorted() } }
        try await bench.withConnection(to: node) { client in
            try await client.selectConfirms()
            var answeredAt = ContinuousClock.now
            while true {
                let numbers = nextBatch(inFlightCount: inFlight.count)
                // The timeout for confirms runs only while messages are in flight.
                if inFlight.isEmpty { answeredAt = .now }
                inFlight.formUnion(numbers)
                client.publish(numbers, to: route)
                try await Task.sleep(for: Self.batchInterval)
                // Crash only after a publish, so that the crash leaves messages unconfirmed.
                if !numbers.isEmpty, takeCrashRequest(.publisher) { return await client.crash() }
                let answers = client.takeAnswers()
                for answer in answers where answer.kind == .confirmed {
                    inFlight.remove(answer.number)
                    answeredAt = answer.at
                    state.withLock { $0.confirm(answer.number, at: answer.at) }
                }
                if let end = client.end { throw end }
                // Reconnect after a timeout, and also after a nack or a return: once a node is lost, some channels of
                // RabbitMQ 3.10 refuse every message, while a new channel works.
                let areAllConfirmed = answers.allSatisfy { $0.kind == .confirmed }
                guard areAllConfirmed, .now - answeredAt < Self.confirmTimeout else {
                    throw DrillError.late("a confirm", Self.confirmTimeout)
                }
            }
        }
    }

    /// The numbers of the messages to publish now: all that must be resent, and new ones if there is room.
    private func nextBatch(inFlightCount: Int) -> [Int] {
        state.withLock { ledger in
            ledger.resent += ledger.unconfirmed.count
            let wantsNew = ledger.isPublishing && inFlightCount < Self.maxUnconfirmed
            let numbersToResend = exchange(&ledger.unconfirmed, with: [])
            let newNumbers = ledger.newNumbers(wantsNew ? Self.batchSize : 0)
            return numbersToResend + newNumbers
        }
    }

    /// Records and then acknowledges deliveries on one connection. Returns after a requested crash, and throws if the
    /// connection fails.
    private func consume(at node: DrillNode) async throws {
        try await bench.withConnection(to: node) { client in
            try await client.consume(queue, prefetch: Self.prefetch, acks: .byHand)
            while true {
                let deliveries = try await client.takeDeliveries(waitingFor: "a delivery")
                // Simulate a crash during the work: process half of the deliveries and acknowledge none.
                let isDying = takeCrashRequest(.consumer)
                let processedDeliveries = isDying ? deliveries.prefix(deliveries.count / 2) : deliveries[...]
                state.withLock { ledger in for delivery in processedDeliveries { ledger.process(delivery.number) } }
                if isDying { return await client.crash() }
                if let last = deliveries.last { client.acknowledge(through: last) }
            }
        }
    }
}
