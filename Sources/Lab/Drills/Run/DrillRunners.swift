import Foundation
import WarrenAMQPClient
import WarrenAMQPServer
package import WarrenDrillModel
import WarrenEngine
import WarrenLocalCluster
import WarrenManagementModel

/// Runs each drill on a new three-node cluster in this process. Crashes are simulated power failures.
package struct ScratchCluster: DrillRunning {
    /// The broker's ack timeout in the `acks` drill: short enough to wait for, but long enough that the drill's other
    /// steps do not trigger it.
    private static let ackTimeout = Duration.seconds(3)

    private let options: DrillOptions

    package init(options: DrillOptions = DrillOptions()) {
        self.options = options
    }

    package func run(_ drill: Drill, progress: @escaping @Sendable (DrillReport) -> Void) async -> DrillReport {
        var report = DrillReport(drill)
        do {
            var configuration = NodeConfiguration(seed: options.seed)
            if drill == .acks { configuration.deliveryAckTimeout = UInt64(Self.ackTimeout / .milliseconds(1)) }
            let cluster = try await RunningCluster.start(ClusterOptions(allowsFaults: true), template: configuration)
            let parsedAddresses = Result { try cluster.amqpAddresses.map { try AMQPURI("amqp://\($0)") } }
            if case .success(let nodes) = parsedAddresses {
                var target = DrillTarget(nodes: nodes, management: [cluster.endpoint], control: PowerSwitch(cluster))
                target.ackTimeout = drill == .acks ? Self.ackTimeout : nil
                report = await drill.run(on: target, options: options, progress: progress)
            }
            try await cluster.stop()
            // Throw any error from parsing the addresses only now, after the cluster has stopped.
            _ = try parsedAddresses.get()
        } catch {
            report.problems.append("The throw-away cluster failed: \(error).")
            report.finish()
        }
        return report
    }
}

/// Runs drills on the broker that the console is connected to. It never crashes that broker's nodes.
package struct BrokerDrills: DrillRunning {
    let management: [DrillTarget.Endpoint]
    /// The vhost of the console's context, or nil to use the vhost in each address.
    var vhost: String?
    let addresses: ProvenAddresses

    package init(management: [DrillTarget.Endpoint], vhost: String? = nil, addresses: @escaping ProvenAddresses) {
        self.management = management
        self.vhost = vhost
        self.addresses = addresses
    }

    package func run(_ drill: Drill, progress: @escaping @Sendable (DrillReport) -> Void) async -> DrillReport {
        var report = DrillReport(drill)
        do throws(EndpointError) {
            let nodes = try await addresses(vhost)
            guard !nodes.isEmpty else {
                throw .notBegun("the drill", reason: "the broker has no AMQP port without TLS")
            }
            var target = DrillTarget(nodes: nodes, management: management)
            target.whyNoCrashes = "the console crashes only its throw-away cluster"
            return await drill.run(on: target, progress: progress)
        } catch {
            report.problems.append("The drill did not begin: \(error.message).")
            report.finish()
            return report
        }
    }
}
