/// An endpoint with RabbitMQ's feature flags and deprecated features. Every call throws an ``EndpointError``.
package protocol FeatureInspecting: Sendable {
    func featureFlags() async throws(EndpointError) -> [FeatureFlag]

    /// Enables a flag on all nodes. No call disables it again.
    func enableFeatureFlag(_ name: String) async throws(EndpointError)

    /// The deprecated features, or only those that the broker finds in use. It looks only for transient queues and for
    /// mirroring policies (4.3.6), so a feature that is not listed may still be in use.
    func deprecatedFeatures(onlyUsed: Bool) async throws(EndpointError) -> [DeprecatedFeature]
}
