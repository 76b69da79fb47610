package import WarrenChanges
package import WarrenManagementModel

/// The settings from the command line and the configuration that panels need to know about a broker.
package struct BrokerSettings: Sendable {
    /// Whether the broker runs in this process. The monitor knows that only while the broker answers.
    package var isEmbedded = false
    /// The name of this broker among ``contexts``.
    package var context: ContextLabel?
    /// The brokers that the console can switch to, this one included.
    package var contexts: [ContextLabel] = []
    /// The beginning of the names of a probe's queues; nil if no probe can be started.
    package var probeName: String?
    /// The AMQP addresses for a dialog, given the address and the overview of the endpoint in use; nil if none is known.
    package var amqpAddress: @Sendable (_ endpoint: String, Overview?) -> String? = { _, _ in nil }
    /// The action log, next to which safety copies of queues are stored; nil if no copies are offered.
    package var actionLog: ActionLog?
    /// Whether messages may be written to copies; the context can forbid that.
    package var allowsCopies = true
    /// Distinguishes this broker's copies from those of other brokers, if its context or its address does not.
    package var copiesOwner: String?

    package init() {}
}
