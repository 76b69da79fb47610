import WarrenAMQPClient
import WarrenConfig
import WarrenConsoleApp
import WarrenDrills
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenMonitor
import WarrenPanelKit
import WarrenRemote

extension RemoteTarget {
    /// The broker for the console. `display` has the options that hold for every broker.
    func broker(_ display: DisplayOptions) throws -> ConsoleBroker {
        var settings = try display.settings(theme: context?.theme)
        settings.context = context.map(ContextLabel.init)
        settings.lock = lock
        settings.isReadOnly = settings.isReadOnly || context?.isReadOnly == true
        settings.allowsCopies = context?.allowsCopies ?? true
        settings.queues.vhost = vhost
        settings.diagnosis.patience = display.patience ?? context?.patience ?? settings.diagnosis.patience
        settings.amqpAddress = amqp.describe
        let mover = MessageMover(fallback: ShovelMover(endpoints: endpoints), origin: origin, addresses: amqp.find)
        let proven: ProvenAddresses = { vhost throws(EndpointError) in try await prove(mover, in: vhost) }
        settings.probeName = ConfirmProbe.name()
        var broker = ConsoleBroker(
            endpoints: endpoints, settings: settings, interval: display.interval ?? context?.refresh ?? .seconds(1),
            mover: mover, probe: probe,
            drills: BrokerDrills(management: endpoints, vhost: vhost, addresses: proven))
        broker.tunnel = tunnel
        return broker
    }

    /// Measures confirms through each node.
    var probe: ConfirmProbe {
        ConfirmProbe { vhost throws(EndpointError) in
            let listeners = try await amqp.findAll()
            let mover = MessageMover(origin: origin) { () throws(EndpointError) in listeners.map(\.address) }
            let provenURIs = try await prove(mover, in: vhost)
            return zip(listeners, provenURIs).map { listener, uri in (listener.node ?? uri.description, uri) }
        }
    }
}
