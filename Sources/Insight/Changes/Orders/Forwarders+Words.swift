import WarrenBasics
package import WarrenManagementModel
import WarrenTopology

extension Inspecting {
    /// This endpoint as one that manages shovels and federation links.
    ///
    /// - Throws: `EndpointError.refused` if the broker supports neither shovels nor federation.
    package func forwarding() async throws(EndpointError) -> any Forwarding {
        let capabilities = try await capabilities()
        if capabilities.has(.forwarders), let endpoint = self as? any Forwarding { return endpoint }
        throw .refused("the request", reason: capabilities.noForwarding)
    }
}

extension EndpointCapabilities {
    package var noForwarding: String { "\(product.name) has no shovels and no federation" }
}

extension ShovelInfo {
    /// Every node runs its own copy of a static shovel, so the ID of a static shovel includes the node's name.
    package var id: ObjectID {
        ObjectID(vhost: vhost ?? "", name: vhost == nil ? "\(name) on \(node ?? Figures.notProvided)" : name)
    }

    package var stateText: String { state ?? "no status" }

    /// Why the shovel cannot be restarted; nil if it can. A shovel without a vhost is a static one.
    package var restartRefusal: String? {
        if vhost == nil { return "a static shovel restarts only with its node or its plugin" }
        return state == nil ? "no node reports this shovel; set its parameter again to start it" : nil
    }
}

extension ShovelInfo.End {
    /// The source or destination for display, such as "queue orders" or "exchange events", or else its address; nil if
    /// it is unknown.
    package var title: String? {
        if let queue { return "queue \(queue)" }
        if let exchange { return "exchange \(exchange.isEmpty ? "(default)" : exchange)" }
        return address
    }

    /// The queue or exchange together with its broker, such as "queue orders at mq.example".
    package var words: String {
        let parts = [title, uri.map(brokerTitle)].compactMap { $0 }
        return parts.isEmpty ? "an unknown endpoint" : parts.joined(separator: " at ")
    }
}

extension FederationLink {
    /// The address of the upstream's broker for display, or the upstream's name if the address is unknown.
    package var upstreamTitle: String { uri.map(brokerTitle) ?? "upstream \(upstream)" }
}

extension [FederationLink] {
    /// The links without duplicates. If several nodes report the same link, a report in the running state is preferred.
    package var distinct: [FederationLink] {
        let linksByID = Dictionary(
            map { ($0.identity, $0) }, uniquingKeysWith: { first, second in first.status == "running" ? first : second }
        )
        return linksByID.sorted { $0.key < $1.key }.map(\.value)
    }
}

/// Shortens a URI to its host, port and vhost. A URI without a host is shown as "this broker".
package func brokerTitle(_ uri: String) -> String {
    let parts = uri.split(separator: "://", maxSplits: 1, omittingEmptySubsequences: false)
    guard let afterScheme = parts.dropFirst().first else { return uri }
    let afterLogin = afterScheme.split(separator: "@", omittingEmptySubsequences: false).last
    let location = afterLogin?.prefix { $0 != "?" } ?? ""
    let lacksHost = location.isEmpty || location.hasPrefix("/")
    guard lacksHost else { return String(location) }
    return location.isEmpty ? "this broker" : "this broker \(location)"
}
