import WarrenBasics
import WarrenDrillModel
package import WarrenManagementModel

extension ChangeOrder {
    /// Starts a probe, which measures outages by publishing to its own queues with confirms. Those queues are declared
    /// in `queue.vhost`, and their names begin with `queue.name`.
    package static func startProbe(_ queue: QueueID, perform: @escaping Work) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "start", inProgress: "Starting the probe", noun: "probe", title: queue.name),
            target: queue, operations: [.testTraffic],
            readBlastRadius: { _, _ in .startingProbe }, perform: perform,
            usesAMQP: true)
    }

    /// Ends the probe and deletes its queues.
    package static func stopProbe(_ queue: QueueID, perform: @escaping Work) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "stop", inProgress: "Stopping the probe", noun: "probe", title: queue.name),
            target: queue, operations: [.endTestTraffic],
            readBlastRadius: { _, _ in
                BlastRadius { _ in ["The probe stops publishing, and its queues are deleted. Its results stay."] }
            }, perform: perform)
    }

    /// Runs the drills that `title` names: on this broker if `isHere` is true, and otherwise on throw-away clusters.
    package static func runDrills(_ title: String, isHere: Bool, perform: @escaping Work) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "run", inProgress: "Running", noun: "drill", title: title),
            target: ObjectID(vhost: "", name: title), operations: [.testTraffic],
            logged: ["on_this_broker": .bool(isHere)],
            readBlastRadius: { _, _ in
                BlastRadius { _ in
                    [
                        "It declares queues, exchanges and policies named warren.drill.*, and deletes them afterwards.",
                        "It may put the broker under full load for a few seconds. No node is crashed.",
                    ]
                }
            }, perform: perform,
            // A drill on a throw-away cluster does not touch the console's broker, so a read-only console allows it.
            onlyReads: !isHere, usesAMQP: isHere)
    }
}

extension BlastRadius {
    package static let startingProbe = BlastRadius { _ in
        [
            "Declares a quorum queue through each listed node, with this name plus a number. The probe publishes "
                + "ten small persistent messages a second through each node to each queue, and consumes them.",
            "The queues are deleted when the probe stops or the console quits, or else by the broker after "
                + "\(Figures.age(ProbeReading.expiry)).",
        ]
    }
}
