package import WarrenChanges
package import WarrenDrillModel
package import WarrenManagementModel
package import WarrenMessagesModel
package import WarrenMonitor

/// The clients and services of one broker that an order or a panel's request can use to do its work.
package struct BrokerServices: BrokerClients {
    package let endpoint: PollingClient.Endpoint
    /// The client that polls the broker. It also runs the confirm probe.
    package let monitor: PollingClient
    /// The AMQP clients that measure confirms and move messages; nil if no AMQP address is known.
    package var probe: (any ConfirmProbing)?
    package var mover: (any MessageMoving)?
    /// Reads the definitions of another broker; nil if this console cannot reach one.
    package var otherBrokers: OtherBroker.Reader?
    /// Polls the broker of a named context and reports a summary after each poll, until the calling task is cancelled.
    package var watchContext: Watch
    /// The drill runners: `here` uses this broker, and `apart` uses a temporary cluster.
    package var drills: (here: (any DrillRunning)?, apart: (any DrillRunning)?)
    package var workers: Workers
    /// Sends progress and results back to the console, as effects for it to apply.
    package var post: @Sendable ([PanelEffect]) -> Void
    package var reportProgress: @Sendable (MoveOrder, MoveTally) -> Void = { _, _ in }
    package var permit = Permit()

    package init(
        endpoint: PollingClient.Endpoint, monitor: PollingClient, probe: (any ConfirmProbing)? = nil,
        mover: (any MessageMoving)? = nil, otherBrokers: OtherBroker.Reader? = nil,
        watchContext: @escaping Watch = { _, _ in },
        drills: (here: (any DrillRunning)?, apart: (any DrillRunning)?) = (nil, nil), workers: Workers = Workers(),
        post: @escaping @Sendable ([PanelEffect]) -> Void = { _ in }
    ) {
        self.endpoint = endpoint
        self.monitor = monitor
        self.probe = probe
        self.mover = mover
        self.otherBrokers = otherBrokers
        self.watchContext = watchContext
        self.drills = drills
        self.workers = workers
        self.post = post
    }

    package typealias Watch =
        @Sendable (_ name: String, _ report: @Sendable (Result<BrokerSummary, EndpointError>) -> Void) async -> Void

    /// This broker's worker of the given type, which is created at its first use.
    package func worker<Kind: Worker>(_ type: Kind.Type) -> Kind { workers.worker(type, self) }

}

extension BrokerClients {
    /// The console's own services, for a change that needs more than the broker's clients, such as a drill.
    package var console: BrokerServices {
        get throws(EndpointError) {
            if let services = self as? BrokerServices { return services }
            throw .notBegun("the change", reason: "only the console can make it")
        }
    }
}
