internal import Foundation
internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel
internal import WarrenTopology

/// Saves to a file the messages that the broker could drop as a result of browsing or moving them. At the end, those
/// that are known to have survived are removed from the file. If the user has declined a copy, the messages are only
/// counted.
final class SafetyCopy: Sendable {
    private struct Entry {
        /// The index of the message's line in the file, counted from 0.
        let position: Int
        /// The ways in which the message could be lost if it is requeued.
        var whenReturned: [Hazard] = []
        /// The ways in which the message could be lost if it is added to the target.
        var whenAdded: [Hazard] = []
        /// Whether the message was acknowledged on its own, and so has left its source queue.
        var isAcknowledged = false
        /// Whether its target has got a limit or a TTL during the move.
        var isAtStricterTarget = false
    }

    private struct Contents {
        /// The messages that are at risk, keyed by their delivery tags.
        var entries: [UInt64: Entry] = [:]
        /// All deliveries up to this tag have left their queue.
        var acknowledgedUpTo: UInt64 = 0
        var hasUnwritten = false
        /// The target queues that could lose a message, according to the `whenAdded` hazards of the entries.
        var targets: Set<ExactName> = []
        /// What was observed when the messages were requeued; nil until the queue has shown that it has them.
        var report: ReturnReport?
        /// The messages that were on their way when the link broke.
        var unreceived = 0
        /// Whether a message at or over its delivery limit has arrived.
        var hasSeenMessageAtLimit = false
        /// Whether a policy has lifted the delivery limit while the messages were held.
        var isLimitLifted = false

        func isAcknowledged(_ tag: UInt64) -> Bool { tag <= acknowledgedUpTo || entries[tag]?.isAcknowledged == true }

        /// The unacknowledged messages that requeueing could lose.
        var requeuedWithHazards: [Entry] {
            entries.filter { tag, entry in !isAcknowledged(tag) && !entry.whenReturned.isEmpty }.map(\.value)
        }
    }

    /// How long to wait for more of the requeued messages to show in the queue's length, or for consumers to empty the
    /// target queues.
    private static let patience: Duration = .seconds(2)
    private static let interval: Duration = .milliseconds(100)
    /// With more target queues than this, Warren does not wait to see whether their consumers empty them.
    private static let maxWatchedTargets = 16

    private let queue: QueueID
    /// Nil if no copy is kept.
    private let writer: BatchWriter?
    private let began = ContinuousClock.now
    /// Whether the plan says that a requeue can drop a message: for the delivery limit, or for another reason.
    private let expectsMessagesAtLimit: Bool
    private let expectsOtherLosses: Bool
    private let hasDeliveryLimit: Bool
    private let contents = Mutex(Contents())

    private var keepsCopy: Bool { writer != nil }

    /// Prepares a copy in the order's directory, if the order names one. If the plan expects messages to be at risk,
    /// the file is created now, before any message is taken. Otherwise it is created only when it is first needed.
    init(_ plan: MovePlan) throws(MessageFileError) {
        let queue = plan.order.from
        self.queue = queue
        expectsMessagesAtLimit = plan.expectsMessagesAtLimit
        expectsOtherLosses = plan.expectsOtherLosses
        hasDeliveryLimit = plan.guardsDeliveryLimit
        guard let directory = plan.order.safetyCopies else {
            writer = nil
            return
        }
        @Sendable func open() throws(MessageFileError) -> MessageFileWriter {
            if let reason = DiskSpace.lackOfVolume(for: directory) {
                throw MessageFileError(reason, isDiskFailure: true)
            }
            let fourHexDigits = String(UInt32.random(in: 0x1000...0xFFFF), radix: 16)
            // If `queue` is the temporary queue of a conversion, name the file after the queue that is converted.
            let originalQueue = ConversionNames(queue).queue
            return try .creating("\(directory)/\(originalQueue.fileName(at: Date()))-safety-\(fourHexDigits).jsonl")
        }
        let isExpected = MoveNotice(plan).needsSafetyCopy || plan.expectsMessagesAtLimit
        writer = isExpected ? BatchWriter(try open()) : BatchWriter(open: open)
    }

    /// Adds a delivery that has hazards, or updates the hazards of one that was added before. The message reaches the
    /// disk with the next ``flush(then:)``.
    ///
    /// - Parameters:
    ///   - whenReturned: The ways in which requeueing could lose the message.
    ///   - whenAdded: The ways in which the `targets`, the queues that it is published to, could lose the message.
    func add(
        _ delivery: ClientChannel.Delivery, whenReturned: [Hazard] = [], whenAdded: [Hazard] = [],
        to targets: [QueueBehaviour] = []
    ) {
        guard !whenReturned.isEmpty || !whenAdded.isEmpty else { return }
        contents.withLock { contents in
            let whenReturned = whenReturned.filter { !(contents.isLimitLifted && $0.isOfDeliveryLimit) }
            guard !whenReturned.isEmpty || !whenAdded.isEmpty else { return }
            save(delivery, in: &contents)
            if !whenReturned.isEmpty { contents.entries[delivery.tag]?.whenReturned = whenReturned }
            if whenReturned.contains(where: \.isOfDeliveryLimit) { contents.hasSeenMessageAtLimit = true }
            guard !whenAdded.isEmpty else { return }
            contents.entries[delivery.tag]?.whenAdded = whenAdded
            contents.targets.formUnion(targets.map(\.queue.name.exact))
        }
    }

    /// Adds messages that have reached a target whose new policies may have dropped them.
    func addMoved(_ deliveries: some Sequence<KeptDelivery>) {
        contents.withLock { contents in
            for kept in deliveries {
                kept.withDelivery { save($0, in: &contents) }
                contents.entries[kept.tag]?.isAtStricterTarget = true
            }
        }
    }

    private func save(_ delivery: ClientChannel.Delivery, in contents: inout Contents) {
        guard contents.entries[delivery.tag] == nil else { return }
        var saved = SavedMessage(delivery.message, from: ConversionNames(queue).queue)
        saved.isSafetyCopy = true
        writer?.add(saved)
        contents.entries[delivery.tag] = Entry(position: contents.entries.count)
        contents.hasUnwritten = true
    }

    /// Whether the target could drop a copied message. If so, messages may be acknowledged at the source only after
    /// ``flush(then:)``.
    var mustFlushBeforeAcknowledging: Bool { keepsCopy && contents.withLock { !$0.targets.isEmpty } }

    /// Calls `done` once all messages so far are on the disk, or with the reason why they are not.
    func flush(then done: @escaping @Sendable (MessageFileError?) -> Void) { writer?.flush(then: done) }

    /// Returns once all messages so far are on the disk, or with the reason why they are not.
    func flush() async -> MessageFileError? {
        guard let writer else { return nil }
        return await withCheckedContinuation { continuation in writer.flush { continuation.resume(returning: $0) } }
    }

    /// Whether the plan, or any message so far, shows that a requeue can drop a message that is on its way.
    var isRequeueRisky: Bool {
        if expectsOtherLosses { return true }
        return contents.withLock { !$0.isLimitLifted && (expectsMessagesAtLimit || $0.hasSeenMessageAtLimit) }
    }

    var hasSeenMessageAtLimit: Bool { contents.withLock { $0.hasSeenMessageAtLimit } }

    /// Records that the delivery limit can no longer drop any message that is held.
    func recordLiftedLimit() {
        contents.withLock { contents in
            contents.isLimitLifted = true
            for tag in contents.entries.keys {
                contents.entries[tag]?.whenReturned.removeAll(where: \.isOfDeliveryLimit)
            }
        }
    }

    /// Records that the link broke while up to `count` messages were on their way.
    func recordUnreceived(_ count: Int) {
        let isRisky = isRequeueRisky
        contents.withLock { contents in
            if isRisky || (hasDeliveryLimit && !contents.isLimitLifted) { contents.unreceived = count }
        }
    }

    /// Writes the new messages in the background.
    func flushIfNeeded(onFailure: @escaping @Sendable (MessageFileError) -> Void) {
        let hadUnwritten = contents.withLock { exchange(&$0.hasUnwritten, with: false) }
        guard hadUnwritten else { return }
        flush { failure in
            if let failure { onFailure(failure) }
        }
    }

    /// Records that a message was acknowledged in its source queue. With `multiple`, so were all earlier ones.
    func markAcknowledged(_ tag: UInt64, multiple: Bool) {
        contents.withLock { if multiple { $0.acknowledgedUpTo = tag } else { $0.entries[tag]?.isAcknowledged = true } }
    }

    /// Returns once the copy of the `count` messages that will be requeued is on the disk. If a requeue could drop some,
    /// it returns the number of ready messages, for ``checkRequeue(of:readyBefore:on:)``.
    func prepareToRequeue(_ count: Int, on channel: ClientChannel) async throws(ClientError) -> Int? {
        guard count > 0 else { return nil }
        // A failure to write the copy is reported later, by `finish(meter:)`.
        _ = await writer?.finish()
        guard contents.withLock({ !$0.requeuedWithHazards.isEmpty }) else { return nil }
        return try await channel.count(queue.name).ready
    }

    /// Finds out whether the messages have survived a requeue that the queue is known to have got.
    func checkRequeue(of count: Int, readyBefore: Int, on channel: ClientChannel) async throws(ClientError) {
        let hazards = Set(contents.withLock { $0.requeuedWithHazards }.flatMap(\.whenReturned))
        var report = ReturnReport(returned: count, readyBefore: readyBefore, time: Int(Date().timeIntervalSince1970))
        if !hazards.allSatisfy({ $0.isSurvived(after: report) }) {
            let ready = try await channel.count(queue.name).ready
            report.isCountRestored = try await waitForLength(readyBefore + count, on: channel, lastSeen: ready)
        }
        contents.withLock { $0.report = report }
    }

    /// Waits until the queue has `expectedReady` messages twice in a row, and returns whether it did in time.
    ///
    /// Waiting is necessary because a queue may report its length before it has requeued the messages. One match
    /// is not enough, because a new message from a publisher could hide a dropped one.
    private func waitForLength(_ expectedReady: Int, on channel: ClientChannel, lastSeen: Int) async throws(ClientError)
        -> Bool
    {
        var deadline = ContinuousClock.now + Self.patience
        var previousReady = lastSeen
        var highestReady = lastSeen
        while .now < deadline {
            await Self.pause()
            let ready = try await channel.count(queue.name).ready
            if previousReady == expectedReady, ready == expectedReady { return true }
            let areStillReturning = ready > highestReady && ready <= expectedReady
            if areStillReturning { deadline = .now + Self.patience }
            highestReady = max(highestReady, ready)
            previousReady = ready
        }
        return false
    }

    /// Removes the messages that are known to have survived from the copy. Returns what is still at risk; nil if
    /// nothing is and the copy did not fail. `meter` counts the queues at the target.
    func finish(meter: QueueMeter? = nil) async -> MessagesAtRisk? {
        let consumedWithin = keepsCopy ? await waitForConsumers(meter) : nil
        let (requeuedPositions, addedPositions) = positionsAtRisk(consumedWithin: consumedWithin)
        var risk = MessagesAtRisk(
            count: requeuedPositions.count + addedPositions.count, path: nil, wereReturned: !requeuedPositions.isEmpty)
        risk.unreceived = contents.withLock { $0.unreceived }
        if risk.unreceived > 0 { risk.wereReturned = true }
        risk.areUnreceivedLikelySafe = !isRequeueRisky
        do throws(MessageFileError) {
            if let file = try await writer?.finish()?.get() {
                risk.path = file.path
                try file.close(keeping: Set(requeuedPositions + addedPositions))
            }
        } catch {
            risk.problem = error.description
        }
        let hasNothingToReport = risk.count == 0 && risk.unreceived == 0 && risk.problem == nil
        return hasNothingToReport ? nil : risk
    }

    /// The positions in the file of the messages that may have been dropped: those that were requeued, and those that
    /// were added to the target. `consumedWithin` is the time that consumers took to empty the target queues; nil if
    /// they were not seen to do so.
    private func positionsAtRisk(consumedWithin: Duration?) -> (requeued: [Int], added: [Int]) {
        contents.withLock { contents in
            let requeuedAtRisk = contents.requeuedWithHazards.filter { entry in
                // Without a report on the requeueing, no message is known to have survived it.
                guard let report = contents.report else { return true }
                return !entry.whenReturned.allSatisfy { $0.isSurvived(after: report) }
            }
            let addedAtRisk = contents.entries.filter { tag, entry in
                if entry.isAtStricterTarget { return true }
                // An unacknowledged message has not left its source, so the target cannot have lost the only copy.
                guard contents.isAcknowledged(tag) else { return false }
                guard let consumedWithin else { return !entry.whenAdded.isEmpty }
                return !entry.whenAdded.allSatisfy { $0.isSurvived(consumedWithin: consumedWithin) }
            }
            // A user who declined the copy was already warned about the target, and there is nothing new to report.
            return (requeuedAtRisk.map(\.position), keepsCopy ? addedAtRisk.map(\.value.position) : [])
        }
    }

    /// Waits for consumers to empty every target queue. Returns the time since this copy was created, or nil if the
    /// queues were not seen to become empty.
    private func waitForConsumers(_ meter: QueueMeter?) async -> Duration? {
        let targets = contents.withLock { $0.targets }
        let deadline = ContinuousClock.now + Self.patience
        guard let meter, targets.count <= Self.maxWatchedTargets else { return nil }
        for target in targets {
            while true {
                guard let length = try? await meter.count(target.wrappedValue), length.hasConsumers, .now < deadline
                else { return nil }
                if length.ready == 0 { break }
                await Self.pause()
            }
        }
        return .now - began
    }

    /// Waits even in a task that was cancelled: a stopped move must still check on its messages.
    private static func pause() async { await Task { try? await Task.sleep(for: interval) }.value }
}

extension SavedMessage {
    /// Copies a delivery without headers such as `x-delivery-count`, which would go on counting after a restore.
    fileprivate init(_ message: ClientMessage, from queue: QueueID) {
        var properties = WireWriter()
        do throws(WireError) {
            try ContentHeader.rewriteProperties(of: message.header, into: &properties, HeaderChange.forRepublishing)
        } catch {
            // The properties cannot be read, so save the message without them. Its body is still worth keeping.
            properties.reset()
            BasicProperties().encode(into: &properties)
        }
        let readMessage = ReadMessage(message, keptBytes: 0)
        self.init(
            queue: queue, exchange: readMessage.originalExchange, key: readMessage.key,
            properties: Array(properties.bytes),
            body: Array(message.body))
    }
}
