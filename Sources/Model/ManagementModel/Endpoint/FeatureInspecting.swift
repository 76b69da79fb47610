/// An endpoint with RabbitMQ's feature flags. Every call throws an ``EndpointError``.
package protocol FeatureInspecting: Sendable {
    func featureFlags() async throws(EndpointError) -> [FeatureFlag]

    /// The deprecated features that the broker finds in use (RabbitMQ 3.13 and later). They have no stability.
    func usedDeprecatedFeatures() async throws(EndpointError) -> [FeatureFlag]

    /// Enables a flag on all nodes. This cannot be undone.
    func enableFeatureFlag(_ name: String) async throws(EndpointError)
}
