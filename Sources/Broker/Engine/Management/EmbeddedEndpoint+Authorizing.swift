internal import WarrenAMQP
package import WarrenManagementModel

/// The endpoint for one user of the management API.
extension EmbeddedEndpoint: Authorizing {
    /// The account that the server needs to authenticate a user, or nil if there is no such user.
    ///
    /// If this node is not serving clients, it may have missed the deletion of a user. The answer then comes from the
    /// node with the newest metadata.
    /// - Throws: `EndpointError.unreachable` if no running node has caught up since its start.
    package func account(of user: String) async throws(EndpointError) -> Account? {
        let lookUp: @Sendable (Node, @escaping @Sendable (Lookup?) -> Void) -> Void = { node, reply in
            let hasCaughtUpSinceStart = node.cluster?.hasServed ?? true
            guard hasCaughtUpSinceStart else { return reply(nil) }
            let account = node.account(of: user)
            reply(Lookup(account: account, isServing: node.isServing, metadataIndex: node.topology.index))
        }
        if let ownLookup = await loop.ask(lookUp), ownLookup.isServing { return ownLookup.account }
        var newestLookup: Lookup?
        for member in cluster?.members ?? [] where member.isReachable {
            guard let lookup = await member.loop.ask(lookUp) else { continue }
            if lookup.metadataIndex >= (newestLookup?.metadataIndex ?? 0) { newestLookup = lookup }
        }
        guard let newestLookup else { throw .unreachable(address, reason: "no node that runs knows the users") }
        return newestLookup.account
    }

    private struct Lookup: Sendable {
        let account: Account?
        let isServing: Bool
        let metadataIndex: UInt64
    }

    /// Returns a copy of this endpoint that is restricted to what `account` may see and do.
    package func acting(as account: Account) -> EmbeddedEndpoint {
        var endpoint = self
        endpoint.account = account
        return endpoint
    }

    /// Whether the endpoint's user may see the queues, exchanges, bindings and policies of a vhost.
    func sees(contentsOf vhost: String) -> Bool { account?.sees(contentsOf: vhost) ?? true }
    /// Whether the endpoint's user may see the connections, channels and consumers of `user`.
    func sees(clientsOf user: String?) -> Bool { account?.sees(clientsOf: user) ?? true }

    /// Throws unless the user's permissions allow a request about `resource`.
    func permit(_ request: NodeRequest, in vhost: String, about resource: String) async throws(EndpointError) {
        let refusal = try await refusal(in: vhost) { rights throws(ProtocolException) in try rights.check(request) }
        if refusal != nil { throw .forbidden(resource, tagNeeded: nil) }
    }

    /// Throws unless the user may publish a message. The error has the code and the text that a client would get, as in
    /// RabbitMQ.
    func permit(
        _ message: OutgoingMessage, vhost: String, exchange: String, about resource: String
    ) async throws(EndpointError) {
        guard let account else { return }
        let refusal = try await refusal(in: vhost) { rights throws(ProtocolException) in
            try rights.checkPublish(to: exchange, key: message.routingKey)
            try rights.checkPublish(to: exchange, copies: message.copies)
            guard let claimedUser = message.properties["user_id"]?.stringValue else { return }
            let mayClaimUser = account.isNamed(claimedUser) || rights.impersonates
            if !mayClaimUser { throw .wrongUserID(claimedUser, account.user.name) }
        }
        if let refusal { throw .refused(resource, reason: "\(refusal.code.rawValue) \(refusal.text)") }
    }

    /// Runs `check` on the user's rights in a vhost, and returns the exception that it throws. Returns nil if the check
    /// passes, or if the endpoint does not act for a user.
    /// - Throws: If the vhost does not exist, or the node cannot answer.
    private func refusal(
        in vhost: String, _ check: @escaping @Sendable (Rights) throws(ProtocolException) -> Void
    ) async throws(EndpointError) -> ProtocolException? {
        guard let user = account?.user.name else { return nil }
        let result: Result<ProtocolException?, EndpointError> = try await ask { node, reply in
            // Refuse if this node is not serving clients. Its permissions may be out of date, and a request that they
            // wrongly allow could still be forwarded to a node that is serving.
            guard node.isServing else {
                let reason = ProtocolException.notServing(node.configuration.name).text
                return reply(.failure(.refused("vhost '\(vhost)'", reason: reason)))
            }
            guard let host = node.topology.virtualHosts[vhost] else {
                return reply(.failure(.notFound("vhost '\(vhost)'")))
            }
            do throws(ProtocolException) {
                try check(Rights(of: user, in: host, node: node))
                reply(.success(nil))
            } catch {
                reply(.success(error))
            }
        }
        return try result.get()
    }

    /// For a user without the `monitoring` tag, removes the listeners and the figures that would count other users'
    /// vhosts and clients.
    func restrictedToAccount(_ overview: Overview) -> Overview {
        guard let account, !account.has(.monitoring) else { return overview }
        var overview = overview
        overview.messageStats = MessageStats()
        overview.listeners = []
        overview.objectTotals.connections = nil
        overview.objectTotals.channels = nil
        overview.objectTotals.exchanges = nil
        return overview
    }
}

extension Node {
    /// The user with this name, and the vhosts in which that user has a permission; nil if there is no such user.
    fileprivate func account(of name: String) -> Account? {
        guard let user = user(named: name) else { return nil }
        // An administrator sees every vhost anyway.
        if user.tags.contains(EndpointUser.Tag.administrator.rawValue) { return Account(user, vhosts: []) }
        // order-free: the names go into a set.
        let permittedHosts = topology.virtualHosts.values.filter { permission(of: name, in: $0) != nil }
        return Account(user, vhosts: Set(permittedHosts.map(\.name.exact)))
    }
}

extension OutgoingMessage {
    /// The routing keys in the headers `CC` and `BCC`.
    fileprivate var copies: [String] {
        guard case .object(let headers)? = properties["headers"] else { return [] }
        return [CopyHeader.open, .blind].flatMap { name -> [String] in
            guard case .array(let keys)? = headers[name.rawValue] else { return [] }
            return keys.compactMap(\.stringValue)
        }
    }
}
