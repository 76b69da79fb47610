import WarrenBasics
package import WarrenManagementModel
import WarrenMessagesModel

/// Plans the purge or the deletion of one queue or several, with or without copies of their messages.
struct QueueRemoval: Sendable {
    private let ids: [QueueID]
    private let isDeletion: Bool
    /// Empty if no copies are kept.
    private let copies: [QueueCopy]
    /// Whether a person reads the plan before deciding, so that a remark is worth the lists of a large vhost.
    var isReviewed = true

    init(purging id: QueueID, keeping copy: QueueCopy? = nil) { self.init(ids: [id], isDeletion: false, copy: copy) }
    init(deleting id: QueueID, keeping copy: QueueCopy? = nil) { self.init(ids: [id], isDeletion: true, copy: copy) }

    private init(ids: [QueueID], isDeletion: Bool, copy: QueueCopy?) {
        self.ids = ids
        self.isDeletion = isDeletion
        copies = copy.map { [$0] } ?? []
    }

    /// Nil unless the orders purge or delete queues.
    init?(_ orders: [ChangeOrder]) {
        guard let kind = orders.first?.kind, kind == .purge || kind == .deletion else { return nil }
        ids = orders.map(\.target)
        isDeletion = kind == .deletion
        copies = orders.compactMap(\.copy)
    }

    /// The plan for a single queue.
    /// - Throws: `notFound` if the queue does not exist, and `notBegun` if it cannot be purged or deleted.
    @Sendable func readOne(_ source: PlanSource, _ effects: SideEffects) async throws(EndpointError) -> BlastRadius {
        let (queues, nodes, delayed) = try await concurrently { () throws(EndpointError) in
            try await source.queues(ids, countsUnacked: isDeletion)
        } and: { () throws(EndpointError) in
            isDeletion ? [] : try await source.endpoint.visibleNodes()
        } and: { () throws(EndpointError) in
            try await sentencesAboutDelays(before: ids, at: source)
        }
        guard let queue = queues.first else {
            throw .notFound("queue '\(ids[0].name)' in vhost '\(ids[0].vhost)'")
        }
        if isDeletion {
            let refusal = queue.exclusiveRefusal ?? queue.deletionRefusal ?? queue.majorityRefusal(among: nodes)
            if let reason = refusal { throw .notBegun("the deletion", reason: reason) }
        } else if let reason = queue.purgeRefusal(among: nodes) {
            throw .notBegun("the purge", reason: reason)
        }
        if let reason = obstacleToCopy(of: queue) { throw .notBegun("the copy", reason: reason) }
        return try await radius(of: [queue], effects, delayed: delayed, at: source)
    }

    /// The plan for marked queues. One that cannot be changed does not stop the others.
    func readGroup(_ source: PlanSource, _ effects: SideEffects) async throws(EndpointError) -> BlastRadius {
        let queues = try await source.queues(ids, countsUnacked: isDeletion)
        let changedQueues = queues.filter { obstacleToCopy(of: $0) == nil }
        let delayed = try await sentencesAboutDelays(before: changedQueues.map(\.id), at: source)
        var radius = try await radius(of: changedQueues, effects, delayed: delayed, at: source)
        for queue in changedQueues { radius.ownConsequences[.change(queue.id)] = .init() }
        radius.allowsOptions = false
        let namesVhosts = ids.map(\.vhost).distinctNames.count > 1
        let queuesByID = Dictionary(queues.map { ($0.id, $0) }) { $1 }
        radius.objects = ids.map { id in
            let name = id.name + (namesVhosts ? " in vhost \(id.vhost)" : "")
            guard let queue = queuesByID[id] else { return "\(name): no longer exists" }
            if let reason = obstacleToCopy(of: queue) { return "\(name): left as it is; \(reason)" }
            return "\(name): \(queue.messagesReady.map(\.grouped) ?? "an unknown number") ready"
        }
        return radius
    }

    private func obstacleToCopy(of queue: QueueInfo) -> String? {
        guard !copies.isEmpty else { return nil }
        if queue.messagesReady != 0, let obstacle = queue.obstacleToConsuming { return obstacle }
        let hasConsumers = queue.consumers ?? 0 > 0
        return isDeletion && hasConsumers ? QueueCopy.consumerRefusal : nil
    }

    /// Names the messages that a purge does not reach, because they are still on their way.
    private func sentencesAboutDelays(before ids: [QueueID], at source: PlanSource) async throws(EndpointError)
        -> [String]
    {
        guard !isDeletion else { return [] }
        return try await DelayQueues.sentences(
            leadingTo: ids, isThorough: isReviewed && !source.needsCurrentCounts, at: source)
    }

    private func radius(of queues: [QueueInfo], _ effects: SideEffects, delayed: [String], at source: PlanSource)
        async throws(EndpointError) -> BlastRadius
    {
        let remarks = isDeletion ? try await sentencesAboutUse(of: queues, at: source.endpoint) : delayed
        let broker = try await source.endpoint.capabilities().traits
        var plain =
            isDeletion
            ? BlastRadius.deleting(queues, effects: effects, remarks: remarks)
            : .purging(queues, on: broker, remarks: remarks)
        if broker.has(.internalRetryQueues) {
            let retryQueues = try await source.queues(queues.map(\.id.internalRetryQueue))
            plain.addRetries(in: retryQueues, canSpare: !isDeletion)
        }
        return copies.isEmpty ? plain : try keepingCopies(of: queues, undoing: plain.undos, remarks: remarks)
    }

    /// Names the clients that a deletion affects although they have no consumer.
    private func sentencesAboutUse(of queues: [QueueInfo], at endpoint: any Inspecting) async throws(EndpointError)
        -> [String]
    {
        var polled: [String] = []
        var publishedTo: [String] = []
        for queue in queues {
            let use =
                queues.count <= BrokerReader.maxSingleReads
                ? try await RecentUse.read(queue, at: endpoint) : RecentUse(ratesOf: queue)
            if use.isPolled { polled.append(queue.name) }
            if use.isPublishedTo { publishedTo.append(queue.name) }
        }
        return [
            polled.isEmpty
                ? nil : "A client has recently read \(Figures.some(polled)) with basic.get, and will get an error.",
            publishedTo.isEmpty
                ? nil
                : "A client has recently published to \(Figures.some(publishedTo)). Its next messages may reach no queue.",
        ].compactMap { $0 }
    }

    /// The plan if the messages are saved first. Nothing is lost then, so growing counts do not change the question.
    /// - Throws: If the copies would not fit on the disk.
    private func keepingCopies(of queues: [QueueInfo], undoing declarations: [ObjectID: Undo], remarks: [String])
        throws(EndpointError) -> BlastRadius
    {
        let ready = MessageTotal(queues, \.messagesReady)
        // The broker does not report the size of the headers, so this is a lower bound.
        let fileBytes = queues.map {
            ($0.messagesReady ?? 0) &* QueueCopy.lineOverheadBytes &+ ($0.messageBytesReady ?? 0)
        }.saturatedSum
        let hasMessages = ready.exact != 0
        if hasMessages { try copies[0].checkRoom(forBytes: fileBytes) }

        let messages = ready.exact?.counting("ready message") ?? "The ready messages"
        let estimate =
            ready.exact == nil ? ", of unknown size" : ", about \(Figures.bytes(fileBytes)) plus their headers"
        let size = hasMessages ? estimate : ""
        let place =
            copies.count == 1
            ? "a copy\(size): \(copies[0].path)" : "a copy for each queue\(size), in \(copies[0].directory)"
        let condition = conditionOfCopies(of: queues)
        var radius = BlastRadius { age in
            [
                "\(messages) (\(age)) will be saved to \(place)",
                "Each is removed after it is written to disk. " + condition,
            ] + remarks + ["A message with another user's user-id can be restored only by that user."]
        }
        for copy in copies {
            var undo = declarations[copy.queue] ?? Undo(targets: [copy.queue], steps: [])
            undo.steps.append(.move(copy.restoreOrder))
            radius.undos[copy.queue] = undo
        }
        if hasMessages { radius.copy = (copies[0], fileBytes) }
        return radius
    }

    private func conditionOfCopies(of queues: [QueueInfo]) -> String {
        guard isDeletion else { return "Unacked messages stay, and so do those that arrive meanwhile." }
        // RabbitMQ has no `if-empty` for a quorum queue, so a message can arrive between the check and the deletion.
        let quorumWarning =
            queues.contains { $0.type == .quorum } ? " A message that is published at the last moment is lost." : ""
        return
            "\(copies.count == 1 ? "The" : "A") queue is deleted only if it then has no ready or unacked messages and no consumers."
            + quorumWarning
    }
}

/// One count, added up over several queues.
private struct MessageTotal {
    /// The sum over the queues that report the count.
    let known: Int
    let isComplete: Bool

    init(_ queues: [QueueInfo], _ count: (QueueInfo) -> Int?) {
        let counts = queues.compactMap(count)
        known = counts.saturatedSum
        isComplete = counts.count == queues.count
    }

    var exact: Int? { isComplete ? known : nil }

    /// "1,200", "at least 1,200" or "an unknown number of".
    var text: String {
        if isComplete { return known.grouped }
        return known > 0 ? "at least \(known.grouped)" : "an unknown number of"
    }
}

extension BlastRadius {
    /// What a purge destroys. The broker's own purge would delete the delayed messages and dead letters too.
    package static func purging(_ queues: [QueueInfo], on broker: BrokerTraits = .unknown, remarks: [String] = [])
        -> BlastRadius
    {
        let ready = MessageTotal(queues, \.messagesReady)
        let unacked = MessageTotal(queues, \.messagesUnacknowledged)
        var radius = BlastRadius(lostMessages: ready.exact) { age in
            var sentences = [
                ready.isComplete || ready.known > 0
                    ? "\(ready.text.capitalizedFirst) ready will be deleted (\(age))."
                    : "All ready messages will be deleted; the broker has not reported their number yet."
            ]
            if unacked.exact != 0 {
                let subject = unacked.exact.map { "\($0.grouped) unacked" } ?? "Any unacked messages"
                sentences.append("\(subject) stay with their consumers and may be requeued.")
            }
            return sentences + remarks
        }
        for queue in queues {
            radius.ownConsequences[.purge(queue.id)] = .init(messages: queue.messagesReady)
            let canConsume = queue.obstacleToConsuming == nil
            // The counts are seconds old. So a queue that may hold messages back is treated as if it did, if that is quick.
            let isSuspected = broker.has(.purgesHeldMessages) && queue.mayHoldBack(on: broker)
            let isSmall = queue.messagesReady ?? 0 <= typedNameLimit
            if canConsume, queue.heldBack > 0 || (isSuspected && isSmall) { radius.selectivelyPurged.insert(queue.id) }
            guard queue.heldBack > 0 else { continue }
            let headline = "Also delete \(heldBackText(queue.heldBack, in: [queue]))"
            let sentence =
                canConsume
                ? "Not purged: \(heldBackText(queue.heldBack, in: [queue]))"
                : "\(headline) Warren cannot spare them, because it cannot consume from \(queue.name)."
            radius.ownHarms.append(
                Harm(
                    .lostMessages, to: [queue.name], sentence, headline: headline,
                    else: canConsume ? .precaution : .refusal))
        }
        return radius
    }

    /// Adds the retries that LavinMQ keeps in internal queues, and deletes together with the messages of their queues. A
    /// purge can spare them, by consuming the ready messages.
    fileprivate mutating func addRetries(in retryQueues: [QueueInfo], canSpare: Bool) {
        for retryQueue in retryQueues {
            guard let id = retryQueue.id.retriedQueue, let count = retryQueue.messages, count > 0 else { continue }
            let retries = "\(count.counting("delayed message"))."
            guard canSpare else {
                ownImpacts.append(Impact(.loss, .now, "Also deleted: \(retries)"))
                ownConsequences[.deletionOfMessages(retryQueue.id)] = .init(messages: count)
                continue
            }
            selectivelyPurged.insert(id)
            ownHarms.append(
                Harm(
                    .lostMessages, to: [id.name], "Not purged: \(retries)", headline: "Also delete \(retries)",
                    else: .precaution))
        }
    }

    /// What deleting queues destroys, with undos that declare them again. `effects` holds the bindings and auto-delete
    /// exchanges that are deleted with them.
    package static func deleting(_ queues: [QueueInfo], effects: SideEffects = .empty, remarks: [String] = [])
        -> BlastRadius
    {
        func loss(of queue: QueueInfo) -> Int? {
            both(queue.messagesReady, queue.messagesUnacknowledged).map { [$0, $1, queue.heldBack].saturatedSum }
        }
        let ready = MessageTotal(queues, \.messagesReady)
        let unacked = MessageTotal(queues, \.messagesUnacknowledged)
        let heldBack = MessageTotal(queues, \.heldBack).known
        let consumers = MessageTotal(queues, \.consumers).known
        let isOne = queues.count == 1

        var radius = BlastRadius(
            lostMessages: MessageTotal(queues, loss).exact,
            // RabbitMQ accepts `if-empty` and `if-unused` for classic queues only.
            allowsOptions: queues.allSatisfy { $0.type == nil || $0.type == .classic }, effects: effects
        ) { age in
            var sentences = [
                "Deletes the \(isOne ? "queue" : "queues") with \(ready.text) ready and \(unacked.text) unacked (\(age))."
            ]
            if queues.contains(where: { $0.durable == true }) {
                sentences.append("\(isOne ? "Its" : "Their") messages cannot be restored.")
            }
            return sentences
        }
        if heldBack > 0 {
            radius.ownImpacts.append(Impact(.loss, .now, "Also deleted: \(heldBackText(heldBack, in: queues))"))
        }
        if consumers > 0 {
            let cancellation = "\(consumers.counting("consumer")) \(consumers == 1 ? "is" : "are") cancelled."
            radius.ownImpacts.append(Impact(.risk, .now, cancellation))
        }
        radius.ownImpacts += remarks.map { Impact(.risk, .now, $0) }
        for queue in queues {
            radius.undos[queue.id] = .declaring(queue, bindings: effects.bindings, exchanges: effects.exchanges)
            // A queue with consumers is empty only for moments, so its messages count as growth, which asks only once.
            if loss(of: queue) != 0 || queue.consumers ?? 0 > 0 {
                radius.ownConsequences[.deletionOfMessages(queue.id)] = .init(messages: loss(of: queue))
            }
            if queue.consumers != 0 { radius.ownConsequences[.cancellationOfConsumers(queue.id)] = .init() }
        }
        return radius
    }

    private static func heldBackText(_ count: Int, in queues: [QueueInfo]) -> String {
        let holding = queues.filter { $0.heldBack > 0 }
        let adjectives = Set(holding.map(\.delayAdjective))
        guard holding.allSatisfy({ $0.messagesDeadLettered == 0 }), adjectives.count == 1, let word = adjectives.first
        else { return "\(count.counting("message")) delayed or kept as dead letters." }
        return "\(count.counting("\(word) message"))."
    }
}

extension QueueInfo {
    /// Whether its settings let it keep dead letters or delay retries.
    fileprivate func mayHoldBack(on broker: BrokerTraits) -> Bool {
        let rules = QueueRules(self, on: broker)
        return rules.keepsDeadLetters || rules["delayed-retry-type"] != nil
    }
}
