import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The rules about shovels and federation links.
extension Auditor {
    /// The findings about shovels and federation. An upstream gets at most one finding per rule, however many links use
    /// it.
    var forwarderFindings: [Finding] {
        let forwarders = snapshot.forwarders
        // If the broker does not list its federation links, derive them from the policies of its exchanges.
        let links =
            forwarders.links
            ?? snapshot.exchanges.flatMap {
                forwarders.links(of: $0.id, policy: policies.definition($0.policy, in: $0.vhost))
            }
        let vhosts = Set(snapshot.exchanges.map(\.vhost.exact))
        // Audit a forwarder if it is defined in an audited vhost, or publishes to one.
        let auditedForwarders = (forwarders.shovels + links).filter { forwarder in
            let ids = [forwarder.id, forwarder.destination?.id].compactMap { $0 }
            return ids.contains { vhosts.contains($0.vhost.exact) }
        }
        let findings = auditedForwarders.flatMap {
            [missingTargetFinding($0), unconfirmedFinding($0), deletedBacklogFinding(for: $0)].compactMap { $0 }
        }
        return findings.uniqued(on: \.key)
    }

    /// A finding whose path leads from the forwarder's source to its destination, with the loss marked in between.
    private func finding(_ rule: Rule, _ severity: Severity, _ forwarder: Forwarder, loss: String, remedy: String)
        -> Finding
    {
        func step(_ end: Forwarder.End?) -> Path.Step { Path.Step(.end, end?.title ?? "an unknown end") }
        let kind: Path.Kind = forwarder.kind == .shovel ? .shovel : .upstream
        let stepOfLoss = Path.Step(kind, forwarder.id.name, isWeak: true)
        return Finding(
            rule: rule, severity: severity,
            path: Path([step(forwarder.source), stepOfLoss, step(forwarder.destination)]),
            subject: Finding.Subject(kind: kind, id: forwarder.id), loss: loss, remedy: remedy)
    }

    /// A finding if a shovel publishes to this broker, and its messages are known to reach no queue.
    private func missingTargetFinding(_ shovel: Forwarder) -> Finding? {
        guard shovel.kind == .shovel, let end = shovel.destination, let route = routing.route(of: shovel),
            route.isComplete, route.queues.isEmpty
        else { return nil }
        guard end.isQueue else {
            // This is less severe in a definitions file, because clients may add the missing bindings at run time.
            return finding(
                .shovelWithoutTarget, snapshot.isLive ? .critical : .warning, shovel,
                loss: "The shovel drops every message, because \(end.title) routes them to no queue.",
                remedy: "Bind a queue to \(end.id.name), or delete the shovel.")
        }
        // A shovel declares its queue when it connects, so a missing queue matters only if it is already connected.
        guard shovel.isConnected == true else { return nil }
        // A shovel with the `local` protocol keeps the messages that it cannot deliver. The others drop them.
        let holdsMessages = shovel.destinationProtocol == "local"
        return finding(
            .shovelWithoutTarget, holdsMessages ? .warning : .critical, shovel,
            loss:
                "The shovel \(holdsMessages ? "is stuck" : "drops every message"), because \(end.title) does not exist.",
            remedy: "Declare the queue again, and then restart the shovel.")
    }

    private func unconfirmedFinding(_ forwarder: Forwarder) -> Finding? {
        guard let mode = forwarder.ackMode, mode != "on-confirm" else { return nil }
        return finding(
            .forwardingUnconfirmed, .warning, forwarder,
            loss: "With the ack mode \(mode), messages in flight are lost when a connection or a node fails.",
            remedy: "Set its ack-mode to on-confirm.")
    }

    /// A finding if the messages that wait for a shovel or a federation link are deleted when it restarts.
    /// `deletesBacklog` describes RabbitMQ's behaviour, so other products get no finding.
    private func deletedBacklogFinding(for forwarder: Forwarder) -> Finding? {
        guard snapshot.broker.has(.restartableForwarders), forwarder.deletesBacklog == true else { return nil }
        if forwarder.kind == .shovel {
            return finding(
                .backlogDeleted, .warning, forwarder,
                loss:
                    "The shovel reads through a temporary queue, which is deleted with its messages whenever the shovel reconnects.",
                remedy: "Bind a durable queue to the exchange, and make that queue the shovel's source.")
        }
        return finding(
            .backlogDeleted, .warning, forwarder,
            loss:
                "The messages that wait on the upstream are deleted when a link is restarted, or when its policy or upstream changes.",
            remedy:
                "Set the upstream's resource-cleanup-mode to never. Do so while no messages wait, because that change deletes them too."
        )
    }
}
