/// An endpoint with RabbitMQ's feature flags. Every call throws an ``EndpointError``.
package protocol FeatureInspecting: Sendable {
    func featureFlags() async throws(EndpointError) -> [FeatureFlag]

    /// Enables a flag on all nodes. This cannot be undone.
    func enableFeatureFlag(_ name: String) async throws(EndpointError)
}
