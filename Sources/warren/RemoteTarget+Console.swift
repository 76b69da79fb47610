import WarrenAMQPClient
import WarrenChanges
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
    /// How the broker is diagnosed: as its context wants, and knowing what Warren itself has moved.
    var diagnosisOptions: DiagnosisOptions {
        var options = configuredDiagnosis
        let acknowledgements = OwnAcknowledgements(in: .standard, at: endpoints.map(\.address))
        options.ownAcknowledgements = { acknowledgements.read() }
        return options
    }

    /// Sets this broker up for the console: its settings, and the means to move messages, probe and run drills. Options
    /// in `display` override those of the context.
    func broker(_ display: DisplayOptions) throws -> ConsoleBroker {
        var settings = try display.settings(theme: context?.theme)
        settings.context = context.map(ContextLabel.init)
        settings.lock = lock
        settings.isReadOnly = settings.isReadOnly || context?.isReadOnly == true
        settings.allowsCopies = context?.allowsCopies ?? true
        settings.decodeCommand = context?.decodeCommand
        settings.queues.vhost = vhost
        settings.diagnosis = diagnosisOptions
        if let patience = display.patience { settings.diagnosis.patience = patience }
        settings.history = display.history.history(of: self)
        settings.amqpAddress = amqp.describe
        let mover = MessageMover(fallback: ShovelMover(endpoints: endpoints), origin: origin, addresses: amqp.find)
        // Drills may use only AMQP addresses that are proven to reach this same broker.
        let provenAddresses: ProvenAddresses = { vhost throws(EndpointError) in try await prove(mover, in: vhost) }
        settings.probeName = ConfirmProbe.name()
        var broker = ConsoleBroker(
            endpoints: endpoints, settings: settings, interval: display.interval ?? context?.refresh ?? .seconds(1),
            mover: mover, probe: probe,
            drills: BrokerDrills(management: endpoints, vhost: vhost, addresses: provenAddresses))
        broker.tunnel = tunnel
        return broker
    }

    /// A probe that measures publisher confirms through each node. When it starts, it finds the AMQP address of every
    /// node and verifies that those addresses reach this broker.
    var probe: ConfirmProbe {
        ConfirmProbe { vhost throws(EndpointError) in
            let listeners = try await amqp.findAll()
            let mover = MessageMover(origin: origin) { () throws(EndpointError) in listeners.map(\.address) }
            let provenURIs = try await prove(mover, in: vhost)
            return zip(listeners, provenURIs).map { listener, uri in (listener.node ?? uri.description, uri) }
        }
    }
}
