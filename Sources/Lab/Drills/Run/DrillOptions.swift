/// The durations and the random seed of a drill.
package struct DrillOptions: Sendable {
    /// How long the `end-to-end` drill keeps crashing nodes and clients.
    package var duration: Duration = .seconds(60)
    /// How long a drill publishes to measure one message rate.
    package var measuring: Duration = .seconds(1)
    /// The seed of the random choices, such as which node crashes when.
    package var seed = UInt64.random(in: 1...999_999)

    package init() {}
}
