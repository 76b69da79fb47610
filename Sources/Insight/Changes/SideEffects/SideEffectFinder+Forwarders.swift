import WarrenManagementModel
import WarrenTopology

/// What changes do to shovels and federation links, as seen on RabbitMQ 4.3.6.
extension SideEffectFinder {
    /// Records the effects of stopping these shovels and federation links gracefully, whether or not they restart.
    /// One that is not connected is skipped, because it holds no messages and cannot delete its backlog.
    mutating func stop(_ forwarders: [Forwarder]) throws(Part) {
        for forwarder in forwarders {
            let mayBeConnected = forwarder.isConnected ?? true
            guard mayBeConnected else { continue }
            let mayDeleteBacklog = forwarder.deletesBacklog ?? true
            if mayDeleteBacklog {
                if effects.backlogs.contains(where: { $0.forwarder == forwarder }) { continue }
                effects.backlogs.append(SideEffects.Backlog(forwarder: forwarder, count: try backlog(of: forwarder)))
            } else if forwarder.ackMode == "on-confirm" {
                // It acknowledges a message only after the destination's confirm, so those in flight are requeued.
                effects.mayResend.insert(forwarder.title)
            } else {
                warn(.inFlightLost(ackMode: forwarder.ackMode ?? "unknown"), of: forwarder.title)
            }
        }
    }

    /// The number of messages in the queue that a forwarder consumes; nil if that queue is on another broker, or cannot
    /// be identified with certainty.
    private func backlog(of forwarder: Forwarder) throws(Part) -> Int? {
        guard let source = forwarder.source, source.isLocal else { return nil }
        let queues = try topology.queues(in: source.id.vhost).filter { forwarder.consumes($0.id) }
        return queues.count == 1 ? try topology.queueWithStatistics(queues[0].id)?.messages : nil
    }

    /// Records the effects of setting a parameter, or of clearing it if the value is null. Setting the current value
    /// again has no effect, because the broker ignores it.
    mutating func setParameter(_ id: ObjectID, of component: String, to value: JSONValue) throws(Part) {
        let parameter = ParameterInfo(vhost: id.vhost, component: component, name: id.name, value: value)
        if component == ParameterInfo.operatorPolicyComponent { return try setOperatorPolicy(id, from: parameter) }
        let forwarderComponents = [
            Forwarders.shovelComponent, Forwarders.upstreamComponent, Forwarders.upstreamSetComponent,
        ]
        guard forwarderComponents.contains(component) else { return }
        let forwarders = try topology.forwarders()
        guard forwarders.value(of: component, id) != value else { return }
        edits.parameters.append(parameter)
        switch component {
        case Forwarders.shovelComponent:
            try setShovel(id, from: parameter, among: forwarders)
        case Forwarders.upstreamComponent: try stopLinks(ofUpstream: id, isDeleted: value == .null)
        // A change to an upstream set restarts every link.
        default: try stop(try allLinks())
        }
    }

    /// Applies an operator policy that is set or cleared in the form of a runtime parameter.
    private mutating func setOperatorPolicy(_ id: ObjectID, from parameter: ParameterInfo) throws(Part) {
        let isCleared = parameter.value == .null
        if isCleared { return try apply(.clearPolicy(id, isOperator: true)) }
        // A malformed value can be skipped here, because the broker will refuse it and say why.
        for setting in (try? parameter.settings(in: id.vhost)) ?? [] { try set(setting) }
    }

    /// Stops the shovel that is replaced, and warns if the new one starts to empty a different queue.
    private mutating func setShovel(_ id: ObjectID, from parameter: ParameterInfo, among forwarders: Forwarders)
        throws(Part)
    {
        let oldShovels = forwarders.shovels.filter { $0.id == id }
        try stop(oldShovels)
        let newShovel = Forwarders(parameters: [parameter]).shovels.first
        if let newSource = newShovel?.source, newSource.isQueue, newSource != oldShovels.first?.source {
            warn(.shovelDrains(source: newSource.title), of: id.name)
            if let newShovel { startedShovels.append(newShovel) }
        }
    }

    /// Follows the messages that each new shovel takes from a queue of this broker to its destination.
    mutating func followStartedShovels() throws(Part) {
        for shovel in startedShovels {
            guard let source = shovel.source, source.isLocal, let target = shovel.destination, target.isLocal,
                let queue = try topology.queueWithStatistics(source.id), queue.type != .stream
            else { continue }
            let count = queue.messagesReady
            if count == 0 { continue }
            // A shovel declares a missing queue, and stalls at a missing exchange.
            let exchange = target.isQueue ? ObjectID(vhost: target.id.vhost, name: "") : target.id
            let key = target.isQueue ? target.id.name : target.key
            if !target.isQueue, try dropsAllMessages(exchange, key: key) {
                warn(.shovelDrops(target: "\(target.title), which routes to no queue"), of: shovel.id.name)
            }
            if let count {
                publish(count, to: exchange, key: key)
            } else {
                effects.notChecked.insert("whether the messages of \(queue.name) fit into \(target.title)")
            }
        }
    }

    /// Stops the federation links that the broker stops or restarts when an upstream is deleted or changed.
    private mutating func stopLinks(ofUpstream id: ObjectID, isDeleted: Bool) throws(Part) {
        if isDeleted { return try stop(try allLinks().filter { $0.id == id }) }
        // After a change, the broker also restarts the links of upstreams with the same name in other vhosts.
        try stop(try allLinks().filter { $0.id.name.exact == id.name.exact })
    }

    /// The federation links of all vhosts. If the broker does not list them, they are derived from the policies of the
    /// exchanges.
    private mutating func allLinks() throws(Part) -> [Forwarder] {
        if let reportedLinks = try visibleForwarders().links { return reportedLinks }
        var derivedLinks: [Forwarder] = []
        for vhost in try topology.forwarders().vhostsWithUpstreams {
            for exchange in try topology.exchanges(in: vhost) { derivedLinks += try links(of: exchange) }
        }
        return derivedLinks
    }

    /// The federation links that feed an exchange; empty unless its policy names an upstream.
    private func links(of exchange: ExchangeInfo) throws(Part) -> [Forwarder] {
        let policy = try topology.policy(named: exchange.policy, in: exchange.vhost)
        guard policy.keys.contains(where: { $0.hasPrefix(Forwarders.upstreamComponent) }) else { return [] }
        return try topology.forwarders().links(of: exchange.id, policy: policy)
    }

    /// Records the effects on federation links whose exchange gets a different policy. Any difference restarts the
    /// links, even a new priority or an operator policy that has only queue settings
    /// (docs/findings/operator-policy-deletes-federation-backlog.sh).
    mutating func findLinksWithNewPolicy(in vhost: String, before: PolicyIndex, after: PolicyIndex) throws(Part) {
        // Only a policy can federate an exchange, so one without a policy has no links.
        for exchange in try topology.exchanges(in: vhost) where exchange.policy != nil {
            func getsNewPolicy(isOperator: Bool) -> Bool {
                before.matching(exchange.id, .exchange, isOperator: isOperator)
                    != after.matching(exchange.id, .exchange, isOperator: isOperator)
            }
            guard getsNewPolicy(isOperator: false) || getsNewPolicy(isOperator: true) else { continue }
            try stop(try links(of: exchange))
        }
    }

    /// Stops the federation links of the deleted exchanges, and warns about the shovels that use a deleted queue or
    /// exchange.
    mutating func findForwardersOfDeletedObjects() throws(Part) {
        guard !edits.deletedQueues.isEmpty || !edits.deletedExchanges.isEmpty else { return }
        for id in edits.deletedExchanges.sorted() {
            if let exchange = try topology.exchange(id) { try stop(try links(of: exchange)) }
        }
        for shovel in try visibleForwarders().shovels { warnOfDeletedEnds(of: shovel) }
    }

    /// Warns if the changes delete a shovel's source or destination.
    private mutating func warnOfDeletedEnds(of shovel: Forwarder) {
        let source = endIfDeleted(shovel.source)
        if let source, source.isLocal {
            if shovel.declares(source) {
                warn(.shovelRedeclares(queue: source.id.name), of: shovel.id.name)
            } else {
                warn(.shovelStalls(target: source.title), of: shovel.id.name)
            }
        }
        guard let target = endIfDeleted(shovel.destination) else { return }
        // A remote destination matches a deleted object only by name. If the local source is deleted too, assume that
        // the destination merely has the same name on another broker.
        if let source, source.isLocal, !target.isLocal { return }
        warn(warning(for: shovel, without: target), of: shovel.id.name)
    }

    /// Finds the forwarders whose destination exchange remains, but loses its last queue.
    mutating func findForwardersWithoutRoute() throws(Part) {
        let vhosts = Set(edits.removedBindings.map(\.vhost.exact))
        guard !vhosts.isEmpty else { return }
        for forwarder in try visibleForwarders().all {
            guard let target = forwarder.destination, !target.isQueue else { continue }
            // Skip a destination that is itself deleted. `findForwardersOfDeletedObjects` reports that case.
            let mayLoseBindings = vhosts.contains(target.id.vhost.exact) && endIfDeleted(target) == nil
            guard mayLoseBindings, try losesLastQueue(target.id, key: target.key) else { continue }
            let title = "\(target.title), which loses its last queue"
            if forwarder.kind == .shovel {
                warn(target.isLocal ? .shovelDrops(target: title) : .shovelMayLoseTarget(title), of: forwarder.id.name)
            } else {
                warn(.linkWithoutQueue, of: forwarder.title)
            }
        }
    }

    /// All forwarders that the user can see. If there may be others, that is recorded as not checked.
    mutating func visibleForwarders() throws(Part) -> Forwarders {
        let forwarders = try topology.forwarders()
        if let gap = forwarders.gap {
            effects.notChecked.insert("shovels and federation links (\(gap))")
        } else if forwarders.isFiltered {
            effects.notChecked.insert("shovels and federation links of vhosts that this user cannot access")
        }
        return forwarders
    }

    /// Returns `end` if the changes delete a queue or exchange with its name and vhost; otherwise nil.
    private func endIfDeleted(_ end: Forwarder.End?) -> Forwarder.End? {
        guard let end else { return nil }
        let deletedIDs = end.isQueue ? edits.deletedQueues : edits.deletedExchanges
        return deletedIDs.contains(end.id) ? end : nil
    }

    /// Returns the warning that describes what a shovel will do once its destination has been deleted.
    private func warning(for shovel: Forwarder, without target: Forwarder.End) -> SideEffects.Warning {
        // A destination with a host name may or may not be on this broker.
        guard target.isLocal else { return .shovelMayLoseTarget(target.title) }
        guard target.isQueue else { return .shovelStalls(target: target.title) }
        if shovel.isConnected == false {
            return shovel.declares(target)
                ? .shovelRedeclares(queue: target.id.name) : .shovelStalls(target: target.title)
        }
        // How a running shovel reacts to the missing queue depends on the protocol that it publishes with.
        switch shovel.destinationProtocol {
        case "local": return .shovelStalls(target: target.title)
        case "amqp10": return .shovelRedeclares(queue: target.id.name)
        default: return .shovelDrops(target: target.title)
        }
    }

    /// Stops the links and shovels that are deleted with a vhost, and warns about the shovels of other vhosts that have
    /// an end in it.
    mutating func findForwarders(ofDeletedVhost vhost: String) throws(Part) {
        for exchange in try topology.exchanges(in: vhost) { try stop(try links(of: exchange)) }
        func isInDeletedVhost(_ end: Forwarder.End?) -> Bool {
            guard let end else { return false }
            return end.isLocal && end.id.vhost.exact == vhost.exact
        }
        for shovel in try topology.forwarders().shovels {
            if shovel.id.vhost.exact == vhost.exact {
                // If the source is in this vhost too, its messages are deleted anyway, so stopping adds no loss.
                if !isInDeletedVhost(shovel.source) { try stop([shovel]) }
            } else if isInDeletedVhost(shovel.source) || isInDeletedVhost(shovel.destination) {
                warn(.shovelStalls(target: "vhost \(vhost)"), of: shovel.id.name)
            }
        }
    }
}
