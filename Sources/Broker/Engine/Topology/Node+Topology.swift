internal import WarrenAMQP

/// Applying topology changes: the only code that alters exchanges, queues and bindings.
extension Node {
    /// Applies the change that has this index in the metadata. If it declares a queue, the index becomes the queue's
    /// id.
    func apply(_ change: TopologyChange, index: UInt64) -> NodeAnswer {
        topology.move(to: index)
        do throws(ProtocolException) {
            switch change {
            case .declareVirtualHost(let name):
                topology.addVirtualHost(named: name, permittingGuest: true)
                return .done
            case .deleteVirtualHost(let name):
                return try deleteVirtualHost(virtualHost(name))
            case .declareExchange(let host, let name, let settings):
                return try declareExchange(in: virtualHost(host), name, settings)
            case .deleteExchange(let host, let name, let ifUnused):
                return try deleteExchange(in: virtualHost(host), name, ifUnused: ifUnused)
            case .declareQueue(let host, let name, let settings):
                return try declareQueue(in: virtualHost(host), name, settings)
            case .deleteQueue(let host, let name, let id):
                return try deleteQueue(in: virtualHost(host), name, id: id)
            case .bind(let host, let exchange, let binding):
                return try bind(in: virtualHost(host), exchange, binding)
            case .unbind(let host, let exchange, let binding):
                return try unbind(in: virtualHost(host), exchange, binding)
            case .setPolicy(let host, let policy):
                return try setPolicy(policy, in: host)
            case .clearPolicy(let host, let name):
                // Clearing a missing policy succeeds: the endpoint has checked before that it exists.
                if try virtualHost(host).policies.clear(name) { policyRollout.restart(in: self) }
                return .done
            case .importing(let id, let isOver):
                policyRollout.importing(id, isOver: isOver, now: now)
                return .done
            case .setSetting(let setting): return try set(setting)
            case .clearSetting(let id): return try clear(id)
            }
        } catch {
            return .failed(error)
        }
    }

    /// Sets a policy in a vhost and, if that changes anything, starts to apply the policies to all queues again.
    private func setPolicy(_ policy: Policy, in host: String) throws(ProtocolException) -> NodeAnswer {
        // Exchanges look up their policies later, on demand. Give them a way to log a pattern that cannot be evaluated.
        try virtualHost(host).policies.reportDoubt = { [configuration] exchange, cause in
            let object = "exchange '\(exchange)' in vhost '\(host)'"
            configuration.report(.policyInDoubt(object, cause: cause), configuration.name)
        }
        if try virtualHost(host).policies.set(policy) { policyRollout.restart(in: self) }
        return .done
    }

    func virtualHost(_ name: String) throws(ProtocolException) -> VirtualHost {
        guard let host = topology.virtualHosts[name] else {
            throw ProtocolException(.notAllowed, "vhost \(name) not found")
        }
        return host
    }

    /// Removes the vhost from the topology and closes its connections at once. Its queues are deleted in later ticks, a
    /// few at a time.
    private func deleteVirtualHost(_ host: VirtualHost) throws(ProtocolException) -> NodeAnswer {
        topology.remove(host)
        statistics.virtualHostDeleted(routed: host.routed)
        for connection in sortedConnections where connection.virtualHost === host && connection.phase == .open {
            connection.fail(ProtocolException(.connectionForced, "vhost '\(host.name)' is deleted"))
            noteDirty(connection)
        }
        deleteQueuesInSlices(of: host)
        return .done
    }

    /// Schedules a task that deletes the queues of a vhost, a limited number in each tick. The task returns true when
    /// none is left.
    private func deleteQueuesInSlices(of host: VirtualHost) {
        var names = host.queuesByName.sortedNames
        scheduleTask(
            .control { node in
                for _ in 0..<node.sliceLimit(Limits.listedPerSlice) {
                    guard let name = names.popLast() else { return true }
                    guard let queue = host.queuesByName[name] else { continue }
                    host.removeQueue(name)
                    _ = node.retire(queue)
                }
                return false
            })
    }

    private func declareExchange(
        in host: VirtualHost, _ name: String, _ settings: ExchangeDefinition
    ) throws(ProtocolException) -> NodeAnswer {
        if let existingExchange = host.exchanges[name] {
            try checkEquivalent(existingExchange, settings, host)
            return .done
        }
        host.add(Exchange(name: name, settings: settings))
        topology.invalidateRoutes()
        return .done
    }

    /// Throws if an exchange is declared again with different settings.
    private func checkEquivalent(
        _ exchange: Exchange, _ settings: ExchangeDefinition, _ host: VirtualHost
    ) throws(ProtocolException) {
        func mismatch(_ argument: String, _ received: String, _ current: String) -> ProtocolException {
            .inequivalent(
                argument, "exchange", exchange.name, host.name, received: "'\(received)'", current: "'\(current)'")
        }
        let current = exchange.settings
        if settings.kind != current.kind { throw mismatch("type", settings.kind.rawValue, current.kind.rawValue) }
        let flags: [(name: String, received: Bool, current: Bool)] = [
            ("durable", settings.isDurable, current.isDurable),
            ("auto_delete", settings.isAutoDelete, current.isAutoDelete),
            ("internal", settings.isInternal, current.isInternal),
        ]
        for flag in flags where flag.received != flag.current {
            throw mismatch(flag.name, "\(flag.received)", "\(flag.current)")
        }
        try checkEquivalentArguments(
            ExchangeArguments.compared, of: "exchange", named: exchange.name, in: host, received: settings.arguments,
            current: current.arguments)
    }

    /// Throws if one of the named arguments differs between a redeclaration and the existing object, as RabbitMQ does
    /// (`rabbit_misc:assert_args_equivalence`). `kind` is "queue" or "exchange", for the error message.
    private func checkEquivalentArguments(
        _ argumentNames: [String], of kind: String, named name: String, in host: VirtualHost, received: FieldTable,
        current: FieldTable
    ) throws(ProtocolException) {
        for argument in argumentNames {
            let new = received[argument]
            let old = current[argument]
            let texts: (received: String, current: String)
            switch (new, old) {
            case (nil, nil): continue
            case (let new?, let old?):
                if new.isSameArgument(as: old) { continue }
                texts = ("'\(new.plainText)'", "'\(old.plainText)'")
            default: texts = (describe(new), describe(old))
            }
            throw .inequivalent(argument, kind, name, host.name, received: texts.received, current: texts.current)
        }
    }

    private func describe(_ value: FieldValue?) -> String {
        value.map { "the value '\($0.plainText)' of type '\($0.erlangType)'" } ?? "none"
    }

    private func deleteExchange(
        in host: VirtualHost, _ name: String, ifUnused: Bool
    ) throws(ProtocolException) -> NodeAnswer {
        // Deleting what does not exist succeeds (RabbitMQ, "Specification": exchange.delete is idempotent).
        guard let exchange = host.exchanges[name] else { return .done }
        if ifUnused, exchange.bindingCount > 0 {
            throw ProtocolException(.preconditionFailed, "exchange '\(name)' in vhost '\(host.name)' in use")
        }
        host.removeExchange(exchange)
        topology.invalidateRoutes()
        return .done
    }

    /// Creates a queue, or checks that the existing queue of that name has the same settings.
    private func declareQueue(
        in host: VirtualHost, _ name: String, _ settings: QueueDefinition
    ) throws(ProtocolException) -> NodeAnswer {
        if let existingQueue = host.queuesByName[name] {
            try checkEquivalent(existingQueue, settings)
            // A redeclaration counts as a use, and so restarts the `x-expires` countdown.
            existingQueue.classic?.touch()
            return .declared(
                queue: name, messages: existingQueue.stored?.readyCount ?? 0, consumers: existingQueue.consumers.count)
        }
        let queue = Queue(id: topology.index, name: name, virtualHost: host, settings: settings, node: self)
        host.add(queue)
        topology.invalidateRoutes()
        register(queue)
        queue.applyPolicy()
        beginMirrors(of: queue)
        return .declared(queue: name, messages: 0, consumers: 0)
    }

    /// Throws if a queue is declared again with different settings, or by a connection that is not its exclusive owner.
    func checkEquivalent(_ queue: Queue, _ settings: QueueDefinition) throws(ProtocolException) {
        let host = queue.virtualHost
        let current = queue.settings
        func mismatch(_ argument: String, _ received: String, _ current: String) -> ProtocolException {
            .inequivalent(argument, "queue", queue.name, host.name, received: received, current: current)
        }
        // Connection ids are unique only within a node, so the owner is the same only if the queue's home node is the
        // same too.
        let isOwnedOnAnotherNode = current.exclusiveOwner != nil && current.home != settings.home
        if current.exclusiveOwner != settings.exclusiveOwner || isOwnedOnAnotherNode {
            throw .locked(queue.name, host.name)
        }
        if settings.isDurable != current.isDurable {
            throw mismatch("durable", "'\(settings.isDurable)'", "'\(current.isDurable)'")
        }
        if settings.isAutoDelete != current.isAutoDelete {
            throw mismatch("auto_delete", "'\(settings.isAutoDelete)'", "'\(current.isAutoDelete)'")
        }
        try checkEquivalentArguments(
            QueueArguments.compared(isQuorum: current.isQuorum), of: "queue", named: queue.name, in: host,
            received: settings.arguments, current: current.arguments)
    }

    /// Deletes a queue, and answers with the number of its ready messages. `id` makes sure that a newer queue with the
    /// same name is not deleted in its place.
    private func deleteQueue(
        in host: VirtualHost, _ name: String, id: UInt64
    ) throws(ProtocolException) -> NodeAnswer {
        guard let queue = host.queuesByName[name], queue.id == id else { return .removed(messages: 0) }
        host.removeQueue(name)
        topology.invalidateRoutes()
        return .removed(messages: retire(queue))
    }

    private func bind(
        in host: VirtualHost, _ exchange: String, _ binding: Binding
    ) throws(ProtocolException) -> NodeAnswer {
        guard let source = host.exchanges[exchange] else { throw .noExchange(exchange, host.name) }
        switch binding.destination {
        case .queue(let name): if host.queuesByName[name] == nil { throw .noQueue(name, host.name) }
        case .exchange(let name): if host.exchanges[name] == nil { throw .noExchange(name, host.name) }
        }
        if host.bind(source, binding) { topology.invalidateRoutes() }
        return .done
    }

    private func unbind(
        in host: VirtualHost, _ exchange: String, _ binding: Binding
    ) throws(ProtocolException) -> NodeAnswer {
        // A deleted exchange has lost its bindings already.
        if let source = host.exchanges[exchange] {
            host.unbind(source, binding)
            topology.invalidateRoutes()
        }
        return .done
    }
}
