package import WarrenManagementModel

/// The upgrades between RabbitMQ's release series.
extension Version {
    /// The RabbitMQ release that Warren's embedded broker behaves like.
    static let ofWarren = Version(3, 10)

    /// The requirements that a cluster must meet before it is upgraded to a release.
    struct Demands {
        let release: Version
        /// The oldest release that can be upgraded directly to `release`.
        let oldestSource: Version
        /// The feature flags that are required from this release on.
        var flags: Set<String> = []
        /// The rules that come into force with this release.
        var rules: [UpgradeRule] = []
        /// Instructions for manual checks, for changes whose impact cannot be seen through the management API.
        var manualChecks: [String] = []
    }

    /// The requirements of each release, oldest first. The upgrade paths are from
    /// https://www.rabbitmq.com/docs/upgrade#rabbitmq-version-upgradability. The flags are those with `stability =>
    /// required` in the source of 3.11.18, 3.12.14, 4.0.5 and 4.3.5, or listed as required in
    /// https://www.rabbitmq.com/docs/feature-flags. ``Demands/manualChecks`` is from the release notes, and each rule
    /// names its own source.
    static let upgradeTable = [
        Demands(
            release: Version(3, 11), oldestSource: Version(3, 10),
            flags: [
                "implicit_default_bindings", "maintenance_mode_status", "quorum_queue", "user_limits",
                "virtual_host_metadata",
            ]),
        Demands(
            release: Version(3, 12), oldestSource: Version(3, 11),
            flags: [
                "classic_mirrored_queue_version", "classic_queue_type_delivery_support", "direct_exchange_routing_v2",
                "drop_unroutable_metric", "empty_basic_get_metric", "feature_flags_v2", "listener_records_in_ets",
                "stream_queue",
                "stream_single_active_consumer", "tracking_records_in_ets",
            ], rules: [.oldPatch]),
        Demands(release: Version(3, 13), oldestSource: Version(3, 12)),
        Demands(
            release: Version(4, 0), oldestSource: Version(3, 13),
            flags: [
                "delete_ra_cluster_mqtt_node", "message_containers", "mqtt_v5", "rabbit_mqtt_qos0_queue",
                "restart_streams",
                "stream_filtering", "stream_sac_coordinator_unblock_group", "stream_update_config_command",
            ], rules: [.experimentalKhepri, .mirroredQueue, .mirroringPolicy, .deliveryLimit],
            manualChecks: [
                "Remove classic_queue.default_version = 1 and cluster_formation.randomized_startup_delay_range from rabbitmq.conf.",
                "Set max_message_size if any message is larger than 16 MiB, the new default.",
                "Check applications that republish messages and count retries in x-death: the broker no longer continues that count.",
            ]),
        Demands(release: Version(4, 1), oldestSource: Version(3, 13), rules: [.smallFrameMax]),
        Demands(
            release: Version(4, 2), oldestSource: Version(3, 13),
            manualChecks: [
                "Check that AMQP 1.0 clients mark their messages as durable; without a header they are now transient."
            ]),
        Demands(
            release: Version(4, 3), oldestSource: Version(4, 2),
            flags: [
                "detailed_queues_endpoint", "khepri_db", "message_containers_deaths_v2", "quorum_queue_non_voters",
                "rabbitmq_4.0.0",
                "rabbitmq_4.1.0", "rabbitmq_4.2.0",
            ],
            rules: [
                .transientQueue, .globalQoS, .masterLocator, .queueVersion, .topicWildcards, .ramNode, .jmsSelector,
            ],
            manualChecks: [
                "Check that AMQP 1.0 clients use the addresses /queues/NAME and /exchanges/NAME/KEY; the old ones are refused."
            ]),
        // A patched 4.3 may still have transient queues.
        Demands(
            release: Version(4, 4), oldestSource: Version(4, 2), rules: [.transientQueue],
            manualChecks: [
                "Check monitoring that relies on the rates of STOMP clients: the broker no longer counts them by queue.",
                "Check that no publisher sets x-opt-delivery-time for another purpose: quorum queues now wait for that time.",
                "Let AMQP 1.0 clients consume the messages that RabbitMQ 3 has stored for them: their sections are no longer restored.",
                "Check that an OpenID Connect issuer uses HTTPS, and matches its discovery document.",
                "From 4.4.1 on, more requests need the administrator tag, and other users must give a password in a shovel's URI.",
            ]),
    ]

    /// The releases that Warren has rules for, the oldest first.
    package static let upgradeTargets = upgradeTable.map(\.release)

    /// The releases to install, in order, to get to `goal` in the fewest supported steps. The list stops short of
    /// `goal`, and may be empty, if no supported path leads there.
    func steps(to goal: Version) -> [Version] {
        let reachableInOneStep = Self.upgradeTable.filter { $0.oldestSource <= self && self < $0.release }
        guard let next = reachableInOneStep.last(where: { $0.release <= goal })?.release else { return [] }
        return [next] + next.steps(to: goal)
    }
}
