import WarrenBasics
package import WarrenManagementModel

/// The shovels and federation links of all vhosts, as far as the user may read them. Their ends can be in any vhost.
package struct Forwarders: Sendable {
    /// The `component` names of the runtime parameters that define shovels and federation upstreams.
    package static let shovelComponent = "shovel"
    package static let upstreamComponent = "federation-upstream"
    package static let upstreamSetComponent = "federation-upstream-set"

    package private(set) var shovels: [Forwarder]
    /// The federation links; nil if the broker does not list them. In that case, ``links(of:policy:)`` works out the
    /// links of an exchange from its policy.
    package private(set) var links: [Forwarder]?
    /// Why some shovels or links are unknown, as a clause; nil if all are known.
    package private(set) var gap: String?
    /// Whether the broker has silently omitted the shovels and links of vhosts in which the user has no permission.
    package private(set) var isFiltered = false
    /// The runtime parameters, including their passwords, so that a changed password can be detected.
    private var parameters: [ParameterInfo]

    /// Combines the shovels and links that the nodes report with their parameters. If `shovels` is nil, the shovels are
    /// derived from the parameters alone.
    package init(shovels: [ShovelInfo]? = nil, links: [FederationLink]? = nil, parameters: [ParameterInfo] = []) {
        let shovelParameters = parameters.filter { $0.component == Self.shovelComponent }
        self.parameters = parameters
        self.shovels = (shovels ?? ShovelInfo.list(reports: [], parameters: shovelParameters)).map { Forwarder($0) }
        self.links = links?.map {
            Forwarder($0, upstream: upstreamDefinition(ObjectID(vhost: $0.vhost, name: $0.upstream)))
        }
    }

    /// Reads the shovels, the federation links and their parameters concurrently.
    /// - Throws: Only if the broker does not answer. If a plugin or a tag is missing, that part is left out.
    package static func read(at endpoint: any Inspecting) async throws(EndpointError) -> Forwarders {
        guard try await endpoint.capabilities().has(.forwarders), let plugins = endpoint as? any Forwarding else {
            return Forwarders(links: [])
        }
        let configuring = endpoint as? any Configuring
        async let shovelList = outcome { () async throws(EndpointError) in try await plugins.shovelReports() }
        async let linkList = outcome { () async throws(EndpointError) in try await plugins.federationLinks() }
        async let parameterList = outcome { () async throws(EndpointError) in
            try await configuring?.runtimeParameters(vhost: nil) ?? []
        }
        let shovelResult = await shovelList
        let reports = try valueUnlessRefused(shovelResult)
        let linkResult = await linkList
        let links = try valueUnlessRefused(linkResult)
        let parameters = try valueUnlessRefused(await parameterList)
        let shovelParameters = (parameters ?? []).filter { $0.component == shovelComponent }
        let shovels = reports.map { ShovelInfo.list(reports: $0, parameters: shovelParameters) }
        let lacksMonitoringTag = isForbidden(shovelResult) || isForbidden(linkResult)
        var forwarders = Forwarders(shovels: shovels, links: links, parameters: parameters ?? [])
        if shovels != nil || links != nil {
            // Only an administrator is shown the shovels and links of every vhost.
            forwarders.isFiltered = try await endpoint.capabilities().user?.has(.administrator) == false
        }
        if parameters == nil { forwarders.recordGapWithoutParameters(lacksMonitoringTag: lacksMonitoringTag) }
        return forwarders
    }

    /// Returns nil for a list that the broker refused, and rethrows any other error.
    private static func valueUnlessRefused<Value>(_ list: Result<Value, EndpointError>) throws(EndpointError) -> Value?
    {
        guard case .failure(let error) = list, error.isRefusal else { return try list.get() }
        return nil
    }

    private static func isForbidden<Value>(_ list: Result<Value, EndpointError>) -> Bool {
        guard case .failure(.forbidden) = list else { return false }
        return true
    }

    /// Records what is unknown, and why, after the broker has refused to list the parameters.
    private mutating func recordGapWithoutParameters(lacksMonitoringTag: Bool) {
        if lacksMonitoringTag {
            gap = "they require the monitoring tag"
        } else if shovels.contains(where: { $0.isConnected == true && $0.destination == nil }) {
            gap = "the ends of a local shovel require the policymaker tag"
        }
    }

    /// Runs `read` and returns its error in a `Result`, because `async let` would erase the error's type.
    private static func outcome<Value>(of read: @Sendable () async throws(EndpointError) -> Value) async -> Result<
        Value, EndpointError
    > {
        do { return .success(try await read()) } catch { return .failure(error) }
    }

    /// The shovels, and the links that the broker lists.
    package var all: [Forwarder] { shovels + (links ?? []) }

    package var vhostsWithUpstreams: [String] {
        parameters.filter { $0.component == Self.upstreamComponent }.compactMap(\.vhost).distinctNames
    }

    /// The stored value of a parameter, which may hold passwords.
    package func value(of component: String, _ id: ObjectID) -> JSONValue? {
        parameters.first { $0.matches(component: component, vhost: id.vhost, name: id.name) }?.value
    }

    /// Updates this value as if a parameter had been set on the broker, or cleared if its value is null. A shovel's
    /// parameter also replaces or removes that shovel.
    package mutating func apply(_ parameter: ParameterInfo) {
        parameters.removeAll {
            $0.matches(component: parameter.component, vhost: parameter.vhost, name: parameter.name)
        }
        let newParameters = parameter.value == .null ? [] : [parameter]
        parameters += newParameters
        guard parameter.component == Self.shovelComponent else { return }
        shovels.removeAll { $0.id.vhost.exact == parameter.vhost.exact && $0.id.name.exact == parameter.name.exact }
        shovels += Forwarders(parameters: newParameters).shovels
    }

    /// A copy that derives its links from policies, so that it reflects a policy that has not been set yet.
    package var withDerivedLinks: Forwarders {
        var copy = self
        copy.links = nil
        return copy
    }

    /// The federation links that feed an exchange. If the broker does not list its links, they are derived from
    /// `policy`, the definition of the exchange's policy.
    package func links(of exchange: ObjectID, policy: [String: JSONValue]) -> [Forwarder] {
        if let links { return links.filter { $0.kind == .exchangeLink && $0.destination?.id == exchange } }
        return upstreams(namedBy: policy, in: exchange.vhost).map { name in
            Forwarder(
                federating: exchange, from: name,
                upstream: upstreamDefinition(ObjectID(vhost: exchange.vhost, name: name)))
        }
    }

    /// The value of an upstream's parameter, without passwords; nil if it is not known.
    private func upstreamDefinition(_ id: ObjectID) -> [String: JSONValue]? {
        guard case .object(let fields)? = value(of: Self.upstreamComponent, id)?.hidingPasswords else { return nil }
        return fields
    }

    /// The names of the upstreams that a policy federates from: its single upstream, or the members of its upstream
    /// set. A pattern, or a set without a parameter such as the built-in "all", is assumed to cover every upstream of
    /// the vhost.
    private func upstreams(namedBy policy: [String: JSONValue], in vhost: String) -> [String] {
        if let name = policy[Self.upstreamComponent]?.stringValue { return [name] }
        let setOrPattern = policy[Self.upstreamSetComponent] ?? policy["federation-upstream-pattern"]
        guard let setName = setOrPattern?.stringValue else { return [] }
        let setDefinition = value(of: Self.upstreamSetComponent, ObjectID(vhost: vhost, name: setName))
        guard case .array(let members)? = setDefinition else {
            let inVhost = parameters.filter { $0.component == Self.upstreamComponent && $0.vhost.exact == vhost.exact }
            return inVhost.map(\.name)
        }
        return members.compactMap { member in
            guard case .object(let fields) = member else { return nil }
            return fields["upstream"]?.stringValue
        }
    }
}

extension ParameterInfo {
    fileprivate func matches(component: String, vhost: String?, name: String) -> Bool {
        self.component == component && self.vhost.exact == vhost.exact && self.name.exact == name.exact
    }
}
