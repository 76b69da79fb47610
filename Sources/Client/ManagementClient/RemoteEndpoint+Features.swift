import NIOHTTP1
package import WarrenManagementModel

extension RemoteEndpoint: FeatureInspecting {
    package func featureFlags() async throws(EndpointError) -> [FeatureFlag] {
        try await get("/api/feature-flags", "the list of feature flags", tag: "management")
    }

    package func usedDeprecatedFeatures() async throws(EndpointError) -> [FeatureFlag] {
        try await get("/api/deprecated-features/used", "the deprecated features in use", tag: "management")
    }

    /// - Throws: `forbidden` without the tag administrator.
    package func enableFeatureFlag(_ name: String) async throws(EndpointError) {
        try await send(
            HTTPTransport.Request(
                method: .PUT, path: "/api/feature-flags/\(name.percentEncoded)/enable",
                resource: "feature flag '\(name)'", doing: "enabling", tagNeeded: "administrator",
                body: try HTTPTransport.encode(JSONValue.object([:]))))
    }
}
