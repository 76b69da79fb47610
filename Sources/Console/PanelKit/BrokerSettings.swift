package import WarrenChanges
package import WarrenConfig
package import WarrenManagementModel

/// The settings from the command line and the configuration that panels need to know about a broker.
package struct BrokerSettings: Sendable {
    /// Whether the broker runs in this process. Unlike the monitor's data, this is known even while the broker does not
    /// answer.
    package var isEmbedded = false
    /// The entry of ``contexts`` that describes this broker.
    package var context: ContextLabel?
    /// The brokers that the console can switch to, this one included.
    package var contexts: [ContextLabel] = []
    /// The name prefix for the queues of the confirm probe; nil if no probe can be started.
    package var probeName: String?
    /// Returns the AMQP addresses to show in a dialog, given the current endpoint's address and overview; nil if none
    /// is known.
    package var amqpAddress: @Sendable (_ endpoint: String, Overview?) -> String? = { _, _ in nil }
    /// The action log, next to which safety copies of queues are stored; nil if no copies are offered.
    package var actionLog: ActionLog?
    /// Whether safety copies of messages may be written to disk. A context can forbid that.
    package var allowsCopies = true
    /// The name under which this broker's safety copies are stored; nil to use the broker's name. Set it if that name
    /// does not identify the broker uniquely.
    package var copiesOwner: String?
    /// The context's command that turns the body of a message into text.
    package var decodeCommand: UserCommand?

    package init() {}
}
