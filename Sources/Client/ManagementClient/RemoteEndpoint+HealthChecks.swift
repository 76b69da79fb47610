import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
package import WarrenManagementModel
import WarrenProxy

#if canImport(Glibc)
    import Glibc
#endif

extension RemoteEndpoint {
    /// What one node has shown about accepting new clients.
    private enum Readiness {
        /// It is ready, or cannot say, or is starting or drained, which its state already shows.
        case noObjection
        case refuses(ClientRefusal.Reason)
        case unanswered
    }

    /// Asks the health checks `alarms` and `ready-to-serve-clients`, and tries the ports that the nodes list.
    package func healthChecks() async -> HealthChecks {
        let overview = recent.withLock { $0.overview } ?? Overview()
        async let alarms = alarmsByNode()
        async let neighbourRefusals = refusalsOfNeighbours(overview)
        var checks = HealthChecks()
        switch await Self.readiness(over: links.status, listeners: overview.listeners(of: overview.node)) {
        case .noObjection: break
        case .refuses(let reason): checks.refusals = [ClientRefusal(node: nil, reason: reason)]
        case .unanswered: checks.isIncomplete = true
        }
        checks.refusals += await neighbourRefusals
        if let alarms = await alarms { checks.alarms = alarms } else { checks.isIncomplete = true }
        return checks
    }

    /// The alarms of each node that has any; nil if the broker has not answered.
    private func alarmsByNode() async -> [String: [String]]? {
        do throws(EndpointError) {
            let alarms = try await alarmedNodes().map { ($0.name, $0.alarms) }
            return Dictionary(alarms) { first, _ in first }
        } catch {
            // If the broker refuses the check, the list of nodes is the only source.
            return error.isUnanswered ? nil : [:]
        }
    }

    /// A neighbour that does not answer is left out, because a firewall may hide it.
    private func refusalsOfNeighbours(_ overview: Overview) async -> [ClientRefusal] {
        // Only RabbitMQ answers the check without a login.
        guard cachedCapabilities.withLock({ $0 })?.has(.independentNodes) == true else { return [] }
        return await withTaskGroup(of: ClientRefusal?.self) { group in
            for node in links.neighbours {
                // Through a tunnel, the loopback address that a neighbour listens on leads to the endpoint's own node.
                guard let link = links.heartbeatTransport(to: node), link.url.address != links.status.url.address
                else { continue }
                group.addTask {
                    let readiness = await Self.readiness(over: link, listeners: overview.listeners(of: node))
                    guard case .refuses(let reason) = readiness else { return nil }
                    return ClientRefusal(node: node, reason: reason)
                }
            }
            var refusals: [ClientRefusal] = []
            for await case let refusal? in group { refusals.append(refusal) }
            return refusals.sorted { ($0.node ?? "") < ($1.node ?? "") }
        }
    }

    /// - Parameter listeners: Those of the node; empty if the user may not see them.
    private static func readiness(over link: HTTPTransport, listeners: [Listener]) async -> Readiness {
        let amqpPorts = listeners.filter { ["amqp", "amqp/ssl"].contains($0.protocol) }.compactMap(\.port)
        // A node that is set up only for other protocols always fails the check.
        if !listeners.isEmpty, amqpPorts.isEmpty { return .noObjection }
        let failure = await link.failure(ofHealthCheck: "ready-to-serve-clients")
        switch failure {
        case .server(503, let reason)?:
            let isInService = await link.failure(ofHealthCheck: "is-in-service") == nil
            return isInService ? .refuses(.reported(reason)) : .noObjection
        case .timedOut?, .cancelled?: return .unanswered
        default: break
        }
        // Suspended listeners pass every health check, and only a new connection shows them. The management port is
        // suspended too, so the AMQP port is tried only if that is closed
        // (docs/findings/suspended-node-passes-checks.sh).
        let isDirect = link.proxy == nil && listeners.contains { $0.port == link.url.port }
        if isDirect, let amqpPort = amqpPorts.first, await link.isRefused(port: link.url.port),
            await link.isRefused(port: amqpPort)
        {
            return .refuses(.closedPort(amqpPort))
        }
        return failure?.isUnanswered == true ? .unanswered : .noObjection
    }
}

extension HTTPTransport {
    /// Nil if the health check passes.
    fileprivate func failure(ofHealthCheck name: String) async -> EndpointError? {
        do throws(EndpointError) {
            _ = try await perform(Request(method: .GET, path: "/api/health/checks/\(name)", resource: "its health"))
            return nil
        } catch {
            return error
        }
    }

    /// Whether the host answers that nothing listens on a port. A timeout or an unknown host proves nothing.
    fileprivate func isRefused(port: Int) async -> Bool {
        let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connectTimeout(TimeAmount(Heartbeat.limit))
        do {
            try await bootstrap.connect(host: url.hostName.text, port: port).get().close(promise: nil)
            return false
        } catch {
            let causes = (error as? NIOConnectionError)?.connectionErrors.map(\.error) ?? [error]
            return causes.contains { ($0 as? IOError)?.errnoCode == ECONNREFUSED }
        }
    }
}

extension Overview {
    fileprivate func listeners(of node: String?) -> [Listener] { listeners.filter { $0.node == node } }
}
