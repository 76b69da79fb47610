internal import WarrenAMQP
internal import WarrenJournal

/// A request that waits to be carried out.
struct PendingRequest {
    let request: NodeRequest
    let origin: Origin
    let virtualHost: VirtualHost
    /// Set if the request was postponed so that its queue can first deal with earlier messages
    /// (`ClassicQueue.catchUp`). It holds the arrival number of the last such message, and the time at which the
    /// request stops waiting.
    var wait: (arrival: UInt64, deadline: Instant)?
}

/// A topology change that waits to be applied.
struct Proposal {
    let change: TopologyChange
    let origin: Origin
    /// The queue's id, if the change deletes an expired queue. The change is dropped if a client uses the queue first.
    var unused: UInt64?
}

/// Carries out requests. Reads are answered directly, and everything else becomes a topology change.
extension Node {
    /// Requests that wait to be carried out; for tests.
    var requestCount: Int { work.requestCount }

    /// Queues a request for `carryOutRequests`. The answer goes to `origin`.
    func submit(_ request: NodeRequest, from origin: Origin, in host: VirtualHost) {
        // A relayed declaration has already been counted by the node of its client.
        if case .declareQueue = request, !isRelayed(origin) { statistics.queueDeclared() }
        submit(PendingRequest(request: request, origin: origin, virtualHost: host))
    }

    func submit(_ pending: PendingRequest) {
        work.add(pending)
        alarms.noteWork()
    }

    /// Whether requests can be carried out. They wait until the node's metadata has caught up with the cluster, and
    /// until the journal's record of this start is on disk, because nothing may be delivered before that.
    var takesRequests: Bool { isServing && store.isStartDurable }

    /// Carries out the waiting requests in order, as many as one tick allows.
    func carryOutRequests() {
        guard takesRequests else { return }
        applyProposals()
        // Before it handles a request, a classic queue catches up: it delivers or drops the messages that came earlier.
        // `budget` limits the number of such messages in this tick.
        var budget = sliceLimit(Limits.sliceEntries)
        for _ in 0..<sliceLimit(Limits.requestsPerTick) {
            guard budget > 0, let pending = work.nextRequest() else { return }
            let classic = pending.request.queueName.flatMap { pending.virtualHost.queuesByName[$0]?.classic }
            // A queue that cannot catch up now postpones the request, and submits it again later.
            if let classic, !classic.catchUp(before: pending, budget: &budget) { continue }
            carryOutAndAnswer(pending)
            // Apply this request's changes now, because the next request may depend on them, even on another channel.
            applyProposals()
        }
    }

    /// Carries out a request, and answers it unless the answer will come later. An answer about the topology first
    /// waits until the changes that it relies on are durable.
    private func carryOutAndAnswer(_ pending: PendingRequest) {
        do throws(ProtocolException) {
            if let outcome = try carryOut(pending.request, from: pending.origin, in: pending.virtualHost) {
                if pending.request.isAboutTopology {
                    answerDurably(pending.origin, outcome)
                } else {
                    answer(pending.origin, outcome)
                }
            }
        } catch {
            // Send the error through `answerDurably` too, so that it cannot overtake earlier answers that wait for
            // the disk.
            answerDurably(pending.origin, .failed(error))
        }
    }

    /// Proposes a topology change for the control plane.
    func change(_ change: TopologyChange, completed: @escaping (NodeAnswer) -> Void) {
        guard isServing else { return completed(.failed(.notServing(configuration.name))) }
        work.add(Proposal(change: change, origin: .control(expectAnswer(completed))))
    }

    /// Queues a topology change. Always returns nil, which means "no answer yet" to the callers, because the request is
    /// answered when the change has been applied.
    private func propose(_ change: TopologyChange, from origin: Origin) -> NodeAnswer? {
        work.add(Proposal(change: change, origin: origin))
        return nil
    }

    /// Applies the queued topology changes. A single node applies them in the order of arrival; a cluster member hands
    /// them to the metadata group, which decides the order.
    func applyProposals() {
        if let cluster {
            while let proposal = work.nextProposal() { cluster.metadata.propose(proposal, in: cluster) }
            return
        }
        while let proposal = work.nextProposal() {
            applyAndJournal(proposal)
        }
    }

    /// Applies a change on a single node, journals it if it must survive a restart, and answers its request.
    private func applyAndJournal(_ proposal: Proposal) {
        let affectsDurableObjects = needsJournaling(proposal.change)
        let outcome = apply(proposal.change, index: topology.index + 1)
        // A failed change had no effect, so it is not journaled.
        let hasFailed = if case .failed = outcome { true } else { false }
        let mustJournal = affectsDurableObjects && !hasFailed
        if mustJournal { store.topology.journal(proposal.change, index: topology.index) }
        // The change may also have deleted auto-delete exchanges, by removing their last binding.
        let didJournalCascade = store.topology.journalDeletedExchanges()
        // After a bind, the channel may handle further binds while the answer waits for the disk.
        var bindingChannel: Channel?
        if case .bind = proposal.change, case .channel(let reference) = proposal.origin {
            bindingChannel = channel(reference)
        }
        bindingChannel?.bindWasApplied()
        defer { bindingChannel?.handleHeldFrames() }
        if mustJournal || didJournalCascade {
            // The answer promises that the change survives a restart.
            store.whenDurable(.answer(proposal.origin, outcome))
        } else {
            answerDurably(proposal.origin, outcome)
        }
    }

    /// Answers a request that wrote nothing to the journal itself. The answer waits until the earlier changes that it
    /// relies on are durable and, in a cluster, known to all nodes.
    private func answerDurably(_ origin: Origin, _ answer: NodeAnswer) {
        if let cluster {
            cluster.metadata.sendAnswer(to: origin, answer)
        } else if !store.topology.isDurable {
            store.whenDurable(.answer(origin, answer))
        } else {
            self.answer(origin, answer)
        }
    }

    /// Passes an answer at once to the channel or the management caller that made the request.
    func answer(_ origin: Origin, _ answer: NodeAnswer) {
        switch origin {
        case .channel(let reference):
            if let channel = channel(reference), channel.isAwaitingAnswer {
                channel.answered(answer)
            } else if case .got(let entry, let queue) = answer {
                // The channel has ended before it saw the message.
                queue.putBack(entry)
            }
        case .control(let number):
            // Delay the answer until the policy rollout has finished, because a caller that has changed a policy
            // expects it to be in effect.
            if policyRollout.isRunning, case .done = answer { return policyRollout.answerWhenFinished(number) }
            answerControl(number, answer)
        case .node, .check:
            // The node's own requests need no answer.
            break
        }
    }

    /// Carries out a request, proposes it as a topology change, or passes it to its queue. Returns the answer, or nil
    /// if it will come later.
    private func carryOut(
        _ request: NodeRequest, from origin: Origin, in host: VirtualHost
    ) throws(ProtocolException) -> NodeAnswer? {
        switch request {
        case .declareExchange(let name, let type, let flags, let passive):
            return try declareExchange(name, type, flags, passive: passive, from: origin, in: host)
        case .deleteExchange(let name, let ifUnused):
            return propose(.deleteExchange(virtualHost: host.name, name: name, ifUnused: ifUnused), from: origin)
        case .declareQueue(let name, let settings, let passive):
            return try declareQueue(request, name, settings, passive: passive, from: origin, in: host)
        case .deleteQueue(let name, let ifUnused, let ifEmpty):
            return try deleteQueue(request, name, ifUnused: ifUnused, ifEmpty: ifEmpty, from: origin, in: host)
        case .consume(let name, let consume, _):
            let queue = try usableQueue(name, by: origin, in: host)
            try ConsumerArguments.check(consume.arguments, of: queue)
            return try queue.carryOut(request, from: origin)
        case .purgeQueue(let name), .get(let name, _):
            return try usableQueue(name, by: origin, in: host).carryOut(request, from: origin)
        // A `.cancel` is submitted only to let the queue deliver its waiting messages first, which it has done by now.
        case .cancel: return .done
        case .bind(let exchange, let binding):
            return try bind(exchange, binding, from: origin, in: host)
        case .unbind(let exchange, let binding):
            // Removing a binding that does not exist succeeds, even if its exchange or queue is missing (RabbitMQ,
            // "Specification": queue.unbind is idempotent).
            guard host.exchanges[exchange]?.has(binding) ?? false else { return .done }
            // Another connection's exclusive queue must not be unbound.
            if case .queue(let name) = binding.destination { _ = try usableQueue(name, by: origin, in: host) }
            return propose(.unbind(virtualHost: host.name, exchange: exchange, binding), from: origin)
        case .reap(let id):
            return deleteIfNoLongerNeeded(request, queueID: id, from: origin)
        }
    }

    /// Deletes a queue if it still has no owner or is still expired. Only the node itself requests this, and it needs
    /// no answer, so the result is `.done` even if the request is postponed. It is nil if the deletion of an ownerless
    /// queue has been proposed.
    private func deleteIfNoLongerNeeded(_ request: NodeRequest, queueID id: UInt64, from origin: Origin) -> NodeAnswer?
    {
        guard let queue = queue(id: id) else { return .done }
        let isOwnerless = hasNoOwner(queue)
        guard isOwnerless || queue.isUnusedTooLong else {
            // The queue is in use again. A later deletion starts its wait from the beginning.
            queue.stored?.deadLettering.deletion = nil
            return .done
        }
        // If the queue still has dead letters to publish, it postpones the request and submits it again later.
        if let classic = queue.classic, classic.mustWait(toCarryOut: request, from: origin) { return .done }
        if isOwnerless { return proposeDeletion(of: queue, from: origin) }
        proposeDeletion(ofUnused: queue)
        return .done
    }

    /// Whether the queue must be deleted because its last consumer, or the connection that owns it, has ended.
    private func hasNoOwner(_ queue: Queue) -> Bool {
        if queue.isAbandoned { return true }
        guard let owner = queue.settings.exclusiveOwner else { return false }
        guard let connection = connections[owner] else { return true }
        return connection.isFinished || connection.phase == .closing
    }

    /// Returns the queue with this name. Throws if it does not exist, or is exclusive to another connection.
    private func usableQueue(
        _ name: String, by origin: Origin, in host: VirtualHost
    ) throws(ProtocolException) -> Queue {
        guard let queue = host.queuesByName[name] else { throw .noQueue(name, host.name) }
        guard let owner = queue.settings.exclusiveOwner else { return queue }
        // Connection ids are unique only within a node, so the queue must be on this node too.
        guard owner == origin.connection, queue.isLocal else { throw .locked(name, host.name) }
        return queue
    }

    /// Whether the request comes from a client of another node.
    private func isRelayed(_ origin: Origin) -> Bool {
        guard case .channel(let reference) = origin else { return false }
        return channel(reference)?.connection.isRelay ?? false
    }

    /// Validates an `exchange.declare` and proposes it. A passive declaration only checks that the exchange exists.
    /// Returns the answer, or nil if it will come later.
    private func declareExchange(
        _ name: String, _ type: String, _ flags: ExchangeFlags, passive: Bool, from origin: Origin,
        in host: VirtualHost
    ) throws(ProtocolException) -> NodeAnswer? {
        if passive {
            guard host.exchanges[name] != nil else { throw .noExchange(name, host.name) }
            return .done
        }
        guard let kind = ExchangeKind(rawValue: type) else {
            throw ProtocolException(
                .commandInvalid, type.isEmpty ? "invalid exchange type ''" : "unknown exchange type '\(type)'")
        }
        if let alternate = flags.arguments[ExchangeArguments.alternate], alternate.text == nil {
            throw ProtocolException(
                .preconditionFailed,
                "invalid type '\(alternate.erlangType)' for arg '\(ExchangeArguments.alternate)' in exchange '\(name)' "
                    + "in vhost '\(host.name)'")
        }
        return propose(
            .declareExchange(
                virtualHost: host.name, name: name,
                settings: ExchangeDefinition(
                    kind: kind, isDurable: flags.isDurable, isAutoDelete: flags.isAutoDelete,
                    isInternal: flags.isInternal, arguments: flags.arguments)),
            from: origin)
    }

    /// Checks that both ends of a binding exist and may be used, and proposes it. The answer comes later.
    private func bind(
        _ exchange: String, _ binding: Binding, from origin: Origin, in host: VirtualHost
    ) throws(ProtocolException) -> NodeAnswer? {
        guard let source = host.exchanges[exchange] else { throw .noExchange(exchange, host.name) }
        switch binding.destination {
        case .queue(let name): _ = try usableQueue(name, by: origin, in: host)
        case .exchange(let name): if host.exchanges[name] == nil { throw .noExchange(name, host.name) }
        }
        if source.settings.kind == .headers { try HeadersMatch.check(binding.arguments) }
        return propose(.bind(virtualHost: host.name, exchange: exchange, binding), from: origin)
    }

    /// Handles a `queue.declare`. `name`, `settings` and `passive` are taken from `request`. Returns the answer, or nil
    /// if it will come later.
    private func declareQueue(
        _ request: NodeRequest, _ name: String, _ settings: QueueDefinition, passive: Bool, from origin: Origin,
        in host: VirtualHost
    ) throws(ProtocolException) -> NodeAnswer? {
        if name.hasPrefix(DirectReplyTo.name) { return try declareReplies(request, name, from: origin, in: host) }
        let settings = passive ? settings : withDefaultType(settings, of: name, in: host)
        // An existing queue that is not local (a quorum queue, or a classic queue on another node) answers the
        // declaration itself. But if it is exclusive, a declaration that is not passive is left to the metadata group,
        // because the owner may have disconnected and this node may not have applied the deletion yet.
        if let existingQueue = host.queuesByName[name], !existingQueue.isLocal,
            passive || existingQueue.settings.exclusiveOwner == nil
        {
            if passive {
                _ = try usableQueue(name, by: origin, in: host)
            } else {
                try checkEquivalent(existingQueue, settings)
            }
            // Only the node that hosts or leads the queue knows what is in it.
            return try existingQueue.carryOut(request, from: origin)
        }
        // A queue that has lost its owner or its last consumer is deleted once its remaining dead letters have been
        // published. A declaration that is not passive waits for that, and then makes a new queue.
        if let existingQueue = host.queuesByName[name], hasNoOwner(existingQueue), let classic = existingQueue.classic {
            // Another node is declaring the queue on behalf of its client. Tell that node to retry, because the queue
            // is about to be deleted.
            if classic.deadLettering.deletion != nil, isRelayed(origin) { return .moved }
            if !passive, classic.mustWait(toCarryOut: request, from: origin) { return nil }
        }
        if passive { return try usableQueue(name, by: origin, in: host).carryOut(request, from: origin) }
        return try proposeDeclaration(request, name, settings, from: origin, in: host)
    }

    /// Checks the arguments and the vhost's queue limit, and then proposes to declare the queue.
    private func proposeDeclaration(
        _ request: NodeRequest, _ name: String, _ settings: QueueDefinition, from origin: Origin, in host: VirtualHost
    ) throws(ProtocolException) -> NodeAnswer? {
        do throws(ProtocolException) {
            try QueueArguments.check(settings, queue: name, virtualHost: host.name)
        } catch {
            // Invalid arguments must not create a queue. But redeclaring an existing queue succeeds if it is
            // equivalent, which compares only the known arguments.
            guard let existingQueue = host.queuesByName[name] else { throw error }
            try checkEquivalent(existingQueue, settings)
            return try existingQueue.carryOut(request, from: origin)
        }
        try checkQueueLimit(for: name, in: host)
        return propose(.declareQueue(virtualHost: host.name, name: name, settings: settings), from: origin)
    }

    /// Handles a `queue.delete`. Returns the answer, or nil if it will come later.
    private func deleteQueue(
        _ request: NodeRequest, _ name: String, ifUnused: Bool, ifEmpty: Bool, from origin: Origin, in host: VirtualHost
    ) throws(ProtocolException) -> NodeAnswer? {
        // Deleting what does not exist succeeds (RabbitMQ, "Specification": queue.delete is idempotent).
        guard host.queuesByName[name] != nil else { return .removed(messages: 0) }
        let queue = try usableQueue(name, by: origin, in: host)
        // Only the queue's home node knows whether the queue is used or empty, so it decides. If the home is down, an
        // unconditional delete is proposed from here.
        let isUnconditional = !ifUnused && !ifEmpty
        if isUnconditional, let relayed = queue.relayed, let cluster, !cluster.isUp(relayed.home) {
            return proposeDeletion(of: queue, from: origin)
        }
        return try queue.carryOut(request, from: origin)
    }

    /// Proposes to delete a queue, even if it has messages or consumers. Returns nil, because the answer comes later.
    func proposeDeletion(of queue: Queue, from origin: Origin) -> NodeAnswer? {
        propose(.deleteQueue(virtualHost: queue.virtualHost.name, name: queue.name, id: queue.id), from: origin)
    }

    /// Proposes to delete an expired queue. Unlike other deletions, this one is dropped if it is not applied in time or
    /// if a client uses the queue again; it is proposed again while the queue stays unused.
    private func proposeDeletion(ofUnused queue: Queue) {
        if let cluster, cluster.metadata.isDeletionProposed(ofUnused: queue.id) { return }
        let change = TopologyChange.deleteQueue(virtualHost: queue.virtualHost.name, name: queue.name, id: queue.id)
        work.add(Proposal(change: change, origin: .check, unused: queue.id))
    }

    /// The error for a `basic.consume` that conflicts with exclusive consumption of the queue.
    func exclusiveUseError(_ queue: Queue) -> ProtocolException {
        ProtocolException(
            .accessRefused, "queue '\(queue.name)' in vhost '\(queue.virtualHost.name)' in exclusive use")
    }
}
