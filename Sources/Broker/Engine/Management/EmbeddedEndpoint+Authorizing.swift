internal import WarrenAMQP
package import WarrenManagementModel

/// The endpoint for one user of the management API.
extension EmbeddedEndpoint: Authorizing {
    /// The account that the server needs to authenticate a user, or nil if there is no such user.
    ///
    /// A node that is not serving clients may have missed a user's deletion. In that case the answer comes from the
    /// node with the newest metadata.
    /// - Throws: `EndpointError.unreachable` if no running node has caught up since its start.
    package func account(of user: String) async throws(EndpointError) -> Account? {
        let lookUp: @Sendable (Node, @escaping @Sendable (Lookup?) -> Void) -> Void = { node, reply in
            guard node.cluster?.hasServed ?? true else { return reply(nil) }
            reply(Lookup(account: node.account(of: user), isServing: node.isServing, index: node.topology.index))
        }
        if let ownLookup = await loop.ask(lookUp), ownLookup.isServing { return ownLookup.account }
        var newestLookup: Lookup?
        for member in cluster?.members ?? [] where member.isReachable {
            if let lookup = await member.loop.ask(lookUp), lookup.index >= newestLookup?.index ?? 0 {
                newestLookup = lookup
            }
        }
        guard let newestLookup else { throw .unreachable(address, reason: "no node that runs knows the users") }
        return newestLookup.account
    }

    private struct Lookup: Sendable {
        let account: Account?
        let isServing: Bool
        let index: UInt64
    }

    /// Returns a copy of this endpoint that is restricted to what `account` may see and do.
    package func acting(as account: Account) -> EmbeddedEndpoint {
        var endpoint = self
        endpoint.account = account
        return endpoint
    }

    func sees(contentsOf vhost: String) -> Bool { account?.sees(contentsOf: vhost) ?? true }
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
            if let named = message.properties["user_id"]?.stringValue, !account.isNamed(named), !rights.impersonates {
                throw .wrongUserID(named, account.user.name)
            }
        }
        if let refusal { throw .refused(resource, reason: "\(refusal.code.rawValue) \(refusal.text)") }
    }

    /// Why a check of the user's rights fails; nil if it passes, or if the endpoint does not act for a user.
    private func refusal(
        in vhost: String, _ check: @escaping @Sendable (Rights) throws(ProtocolException) -> Void
    ) async throws(EndpointError) -> ProtocolException? {
        guard let user = account?.user.name else { return nil }
        let result: Result<ProtocolException?, EndpointError> = try await ask { node, reply in
            // Refuse if this node is not serving clients. Its permissions may be out of date, and a request that they
            // wrongly allow could still be forwarded to a node that is serving.
            guard node.isServing else {
                return reply(
                    .failure(
                        .refused("vhost '\(vhost)'", reason: ProtocolException.notServing(node.configuration.name).text)
                    ))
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

    /// The overview without the figures that would count other users' vhosts and clients.
    func limited(_ overview: Overview) -> Overview {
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
