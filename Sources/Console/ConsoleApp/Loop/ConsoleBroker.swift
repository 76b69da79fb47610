package import WarrenConfig
package import WarrenDrillModel
package import WarrenManagementModel
package import WarrenMessagesModel
package import WarrenMonitor

/// Everything that belongs to one broker: how the console reaches it, and what the console may do there.
///
/// Anything that each broker has, such as an AMQP client, is a property here. `RemoteTarget+Console.swift` sets it, and
/// its field in the configuration goes into `ContextFile`. ``ConsoleLoop`` keeps one ``ConsoleState`` and one
/// ``Session`` for each open broker.
package struct ConsoleBroker: Sendable {
    /// Its management endpoints, of which the first that answers is used; never empty.
    package let endpoints: [PollingClient.Endpoint]
    /// The console's initial settings for this broker, such as whether it is locked against changes.
    package var settings: ConsoleSettings
    /// The time between two refreshes of the broker's data.
    package var interval: Duration
    package var mover: (any MessageMoving)?
    /// Measures the latency of publisher confirms; nil if no AMQP address is known. See also
    /// ``ConsoleSettings/probeName``.
    package var probe: (any ConfirmProbing)?
    /// Runs drills on this broker. These drills do not crash nodes.
    package var drills: (any DrillRunning)?
    /// Called after each frame, with the time that it took to draw.
    package var onFrame: (@Sendable (Duration) -> Void)?
    /// Called after a purge that kept a safety copy. Such a purge consumes the messages, so the broker cannot tell that
    /// it was a purge.
    package var onPurgeWithCopy: (@Sendable (_ vhost: String, _ queue: String) -> Void)?

    /// Called when the conversion of a queue to another type begins and ends. The demo uses this to pause its clients
    /// during the conversion, as an operator would.
    package var onConversion: (@Sendable (QueueID, _ isRunning: Bool) -> Void)?
    /// The tunnel through which the broker is reached; nil if there is none.
    package var tunnel: Tunnel?

    /// - Precondition: `endpoints` is not empty.
    package init(
        endpoints: [PollingClient.Endpoint], settings: ConsoleSettings,
        interval: Duration = PollingLimits.defaultInterval, mover: (any MessageMoving)? = nil,
        probe: (any ConfirmProbing)? = nil, drills: (any DrillRunning)? = nil
    ) {
        precondition(!endpoints.isEmpty, "a console needs an endpoint")
        self.endpoints = endpoints
        self.settings = settings
        self.interval = interval
        self.mover = mover
        self.probe = probe
        self.drills = drills
    }
}
