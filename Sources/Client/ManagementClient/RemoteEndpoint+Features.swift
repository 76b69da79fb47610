import NIOHTTP1
package import WarrenManagementModel

/// Feature flags, and deprecated features (RabbitMQ 3.13 and later).
extension RemoteEndpoint: FeatureInspecting {
    package func featureFlags() async throws(EndpointError) -> [FeatureFlag] {
        try await get("/api/feature-flags", "the list of feature flags", tag: "management")
    }

    /// - Throws: `forbidden` without the tag administrator.
    package func enableFeatureFlag(_ name: String) async throws(EndpointError) {
        try await send(
            Transport.Request(
                method: .PUT, path: "/api/feature-flags/\(name.percentEncoded)/enable",
                resource: "feature flag '\(name)'", doing: "enabling", tagNeeded: "administrator",
                body: try Transport.encode(JSONValue.object([:]))))
    }

    /// The deprecated features, or only those in use.
    package func deprecatedFeatures(onlyUsed: Bool) async throws(EndpointError) -> [DeprecatedFeature] {
        try await get(
            "/api/deprecated-features" + (onlyUsed ? "/used" : ""), "the list of deprecated features", tag: "management"
        )
    }
}
