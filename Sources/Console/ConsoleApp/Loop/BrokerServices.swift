import WarrenChanges
import WarrenDrillModel
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor

/// What a mutation or a request can use on one broker.
struct BrokerServices: Sendable {
    let endpoint: PollingClient.Endpoint
    /// Runs the probe.
    let monitor: PollingClient
    /// The two AMQP clients; nil if no AMQP address is known.
    var probe: (any ConfirmProbing)?
    var mover: (any MessageMoving)?
    /// Reads the definitions of another broker; nil if this console cannot reach one.
    var otherBrokers: OtherBroker.Reader?
    /// Opens the other brokers.
    var directory: BrokerDirectory?
    /// Run drills on this broker, and on a throw-away cluster.
    var drills: (here: (any DrillRunning)?, apart: (any DrillRunning)?)
    var workers = Workers()
    /// Receives progress and answers.
    var post: @Sendable (ConsoleEvent) -> Void = { _ in }

    func worker<Kind: Worker>(_ type: Kind.Type) -> Kind { workers.worker(type, self) }

    /// The endpoint as a type with an optional feature. Throws if it does not have the feature.
    func endpoint<Feature>(as _: Feature.Type) throws(EndpointError) -> Feature {
        if let able = endpoint as? Feature { return able }
        throw .notBegun("the change", reason: "the endpoint cannot do it")
    }
}
