package import WarrenManagementModel

/// Everything that an upgrade checklist knows of a broker.
package struct UpgradeSnapshot: Sendable {
    var brokerSnapshot: BrokerSnapshot
    var connections: [ConnectionInfo] = []
    var flags: [FeatureFlag] = []
    /// The deprecated features that the broker itself finds in use.
    var deprecatedFeatures: [FeatureFlag] = []
    /// The release of the oldest node.
    package let release: Version
    /// The versions that the nodes run, the oldest first. There are several during an upgrade.
    let versions: [String]

    /// Determines the broker's release from a snapshot. Connections and feature flags are left empty.
    /// - Throws: ``EndpointError/notBegun(_:reason:)`` unless the broker is Warren, or RabbitMQ with a known version.
    package init(_ brokerSnapshot: BrokerSnapshot) throws(EndpointError) {
        let broker = brokerSnapshot.broker
        self.brokerSnapshot = brokerSnapshot
        versions = Self.oldestFirst(Set(brokerSnapshot.nodes.compactMap(\.version) + [broker.version]))
        if let reason = broker.obstacleToUpgradeChecklist { throw .notBegun("the checklist", reason: reason) }
        // A mirroring policy shows that the file is from before RabbitMQ 4, which is enough to say what must be done.
        let hasMirroring = brokerSnapshot.policies.contains { $0.definition["ha-mode"] != nil }
        if brokerSnapshot.isVersionAssumed, !(hasMirroring && broker.has(.mirroredQueues)) {
            throw .notBegun(
                "the checklist",
                reason: #"the file does not name its release; add a field such as "rabbit_version": "3.13.7""#)
        }
        let oldestRelease: Version? = broker.product == .warren ? Version.ofWarren : Version(versions[0])?.series
        guard let release = oldestRelease else {
            throw .notBegun("the checklist", reason: "the broker does not report its version")
        }
        self.release = release
        addGapsForUncheckedParts()
    }

    private static func oldestFirst(_ versions: Set<String>) -> [String] {
        versions.sorted { (Version($0) ?? .unknown) < (Version($1) ?? .unknown) }
    }

    private mutating func addGapsForUncheckedParts() {
        if !brokerSnapshot.isLive {
            brokerSnapshot.gaps.append("Feature flags and clients were not checked: a file has none.")
        }
        if brokerSnapshot.isVersionAssumed {
            brokerSnapshot.gaps.append(
                "Releases before \(release) were not checked: the file does not name its release.")
        }
        for node in brokerSnapshot.nodes where node.running == false {
            brokerSnapshot.gaps.append(
                "The release of \(node.name) is not known, because it is not running. Start it before an upgrade.")
        }
    }

    /// Reads all vhosts, because an upgrade affects all of them. Lists that the user may not read are noted as
    /// unchecked.
    /// - Throws: If a request fails, or as ``init(_:)``.
    package static func read(_ endpoint: any Inspecting) async throws(EndpointError) -> UpgradeSnapshot {
        var snapshot = try UpgradeSnapshot(try await BrokerSnapshot.read(endpoint))
        snapshot.connections =
            try await snapshot.brokerSnapshot.readUnlessRefused("Connections") { () throws(EndpointError) in
                try await endpoint.reader.connections(in: nil)
            } ?? []
        guard snapshot.brokerSnapshot.broker.has(.independentNodes), let broker = endpoint as? any FeatureInspecting
        else {
            return snapshot
        }
        snapshot.flags =
            try await snapshot.brokerSnapshot.readUnlessRefused("Feature flags") { () throws(EndpointError) in
                try await broker.featureFlags()
            } ?? []
        guard snapshot.brokerSnapshot.broker.has(.listsDeprecatedFeatures) else { return snapshot }
        snapshot.deprecatedFeatures =
            try await snapshot.brokerSnapshot.readUnlessRefused("Deprecated features") { () throws(EndpointError) in
                try await broker.usedDeprecatedFeatures()
            } ?? []
        return snapshot
    }

    /// The releases that a checklist can be made for, newest first. If an upgrade is under way, its target comes first.
    package var goals: [Version] {
        let laterReleases = Array(Version.upgradeTargets.filter { $0 > release }.reversed())
        guard !laterReleases.isEmpty else { return [release] }
        // An upgrade is under way if some node already runs one of the later releases.
        guard brokerSnapshot.broker.has(.independentNodes),
            let newestRunning = versions.last.flatMap({ Version($0)?.series }),
            laterReleases.contains(newestRunning)
        else { return laterReleases }
        return [newestRunning] + laterReleases.filter { $0 != newestRunning }
    }
}

extension EndpointCapabilities {
    /// Why there is no checklist for this product. It is nil for RabbitMQ, and for Warren, whose users may move to
    /// RabbitMQ.
    package var obstacleToUpgradeChecklist: String? {
        [.rabbitMQ, .warren].contains(product) ? nil : "\(product.name) has no upgrade checklist"
    }
}
