import WarrenBasics
import WarrenManagementModel
import WarrenTopology

extension Observations {
    /// A link without a status for each exchange and queue that a policy federates, and that no listed link feeds.
    func missingLinks(beside listed: [FederationLink]) -> [FederationLink] {
        guard traits.has(.forwarders), policies.contains(where: { Self.upstream(in: $0.definition) != nil }) else {
            return []
        }
        let index = PolicyIndex(policies, on: capabilities)
        // Internal objects, such as those of federation itself, get no link.
        let plainExchanges = exchanges.values.map(\.info).filter { !$0.name.isEmpty && $0.internal != true }
        let plainQueues = queues.lastingQueues.filter {
            $0.type != .stream && $0.arguments["x-internal-purpose"] == nil
        }
        let candidates =
            plainExchanges.map { (type: "exchange", id: $0.id, policy: index.matching($0.id, .exchange)) }
            + plainQueues.map {
                (type: "queue", id: $0.id, policy: index.matching($0.id, PolicySubject(queueType: $0.type)))
            }
        let fed = Set(listed.map { [$0.vhost.exact, $0.type.exact, $0.resource.exact] })
        return candidates.compactMap { type, id, policy in
            guard let upstream = policy.flatMap({ Self.upstream(in: $0.definition) }),
                !fed.contains([id.vhost.exact, type.exact, id.name.exact])
            else { return nil }
            return FederationLink(missingFrom: upstream, type: type, resource: id)
        }
    }

    /// The upstream or the set that a policy names. The built-in set "all" may rightly be empty.
    private static func upstream(in definition: [String: JSONValue]) -> String? {
        let set = definition[Forwarders.upstreamSetComponent]?.stringValue
        return definition[Forwarders.upstreamComponent]?.stringValue ?? (set == "all" ? nil : set)
    }
}
