internal import WarrenAMQP
internal import WarrenManagementModel

/// The mirroring settings of a policy (RabbitMQ, "Classic Queue Mirroring").
struct MirrorPolicy: Hashable, Sendable {
    /// `ha-mode` and `ha-params`: the nodes that hold the queue, the leader included.
    enum Mode: Hashable, Sendable {
        case all
        case exactly(Int)
        case nodes([String])
    }

    var mode: Mode
    /// `ha-promote-on-failure`: whether a mirror that is not in sync may become the leader if none in sync can.
    /// RabbitMQ's default is `always`; here it is off, so that messages are lost only if a policy allows it.
    var promotesUnsynchronised = false
    /// `ha-promote-on-shutdown`: whether a mirror that is not in sync may become the leader after a clean stop of the
    /// leader's node, even though that node still has all messages.
    var promotesUnsynchronisedOnShutdown = false
    /// `ha-sync-mode`: whether a new mirror is sent the messages from before it joined.
    var synchronisesAutomatically = false

    /// Whether a mirror that is not in sync may ever become the leader.
    var mayLoseMessages: Bool { promotesUnsynchronised || promotesUnsynchronisedOnShutdown }

    /// Reads a policy's mirroring settings; nil if `ha-mode` is missing or unknown, or `ha-params` does not suit it.
    init?(_ policy: Policy?) {
        guard let definition = policy?.definition, let name = definition["ha-mode"]?.text else { return nil }
        switch (name, definition["ha-params"]) {
        case ("all", _): mode = .all
        case ("exactly", let count?):
            guard let count = count.integer, count > 0 else { return nil }
            mode = .exactly(Int(clamping: count))
        case ("nodes", .array(let names)?): mode = .nodes(names.compactMap(\.text))
        default: return nil
        }
        promotesUnsynchronised = definition["ha-promote-on-failure"]?.text == "always"
        promotesUnsynchronisedOnShutdown = definition["ha-promote-on-shutdown"]?.text == "always"
        synchronisesAutomatically = definition["ha-sync-mode"]?.text == "automatic"
    }
}

extension Node {
    /// The mirroring settings that a queue of this name will have when it is declared.
    func mirrorPolicy(ofQueue name: String, in host: String) -> MirrorPolicy? {
        MirrorPolicy(topology.virtualHosts[host]?.policies.effective(for: name, .classicQueue).policy)
    }
}

extension Queue {
    var mirrorPolicy: MirrorPolicy? { settings.isQuorum ? nil : MirrorPolicy(policy) }
}
