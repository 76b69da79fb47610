/// Something that must be dealt with before an upgrade of RabbitMQ. The cases are in the order in which to fix them,
/// and the raw values appear in reports. ``Version/upgradeTable`` says which release introduces which rule.
package enum UpgradeRule: String, CaseIterable, Sendable {
    case experimentalKhepri = "experimental-khepri"
    case oldPatch = "old-patch"
    case jmsSelector = "jms-selector"
    case requiredFlag = "required-flag"
    case stableFlag = "stable-flag"
    case unfinishedConversion = "unfinished-conversion"
    case smallFrameMax = "small-frame-max"
    case globalQoS = "global-qos"
    case masterLocator = "queue-master-locator"
    case queueVersion = "queue-version"
    case topicWildcards = "topic-wildcards"
    case transientQueue = "transient-queue"
    case mirroredQueue = "mirrored-queue"
    case mirroringPolicy = "mirroring-policy"
    case mirroringKeys = "mirroring-keys"
    case deliveryLimit = "delivery-limit"
    case ramNode = "ram-node"
    case deprecatedFeature = "deprecated-feature"

    /// What happens if the broker is upgraded without fixing what a rule has found.
    package enum Impact: String, Sendable {
        case node = "a node will not start"
        case client = "a client will break"
        case behaviour = "behaviour changes silently"
        case risk = "the upgrade may fail"
        case loss = "messages may be lost"

        /// The severity that `--fail-on` compares, and that decides the colour.
        package var severity: Severity {
            switch self {
            case .node: .critical
            case .client, .risk, .loss: .warning
            case .behaviour: .note
            }
        }
    }

    package var impact: Impact {
        switch self {
        case .experimentalKhepri, .oldPatch, .requiredFlag, .transientQueue, .mirroringPolicy: .node
        case .smallFrameMax, .globalQoS, .masterLocator, .queueVersion, .topicWildcards: .client
        case .mirroredQueue, .mirroringKeys, .deliveryLimit, .ramNode: .behaviour
        case .stableFlag, .deprecatedFeature: .risk
        case .unfinishedConversion, .jmsSelector: .loss
        }
    }

    /// The deprecated feature whose uses the rule finds, by the name that RabbitMQ gives it.
    var deprecatedFeature: String? {
        switch self {
        case .transientQueue: "transient_nonexcl_queues"
        case .mirroringPolicy, .mirroringKeys: "classic_queue_mirroring"
        case .globalQoS: "global_qos"
        case .masterLocator: "queue_master_locator"
        case .ramNode: "ram_node_type"
        default: nil
        }
    }

    /// What changes, what to do, and where that is documented.
    package var explanation: (effect: String, remedy: String, source: String) {
        let docs = "https://www.rabbitmq.com/docs/"
        let notes = "https://github.com/rabbitmq/rabbitmq-server/releases/tag/"
        return switch self {
        case .experimentalKhepri:
            (
                "RabbitMQ 3.13 with khepri_db enabled cannot be upgraded in place, and the flag cannot be disabled.",
                "Build a new cluster and move to it (a blue-green upgrade).", docs + "upgrade"
            )
        case .oldPatch:
            (
                "RabbitMQ 3.12 can be reached only from 3.11.18 or later.", "Install the latest 3.11 release first.",
                docs + "upgrade"
            )
        case .jmsSelector:
            (
                "With khepri_db, which RabbitMQ 4.3 requires, the selectors of a JMS topic exchange match nothing after a restart.",
                "Before you enable khepri_db, plan to remove these bindings after each restart, so that subscribers create them again.",
                docs + "jms-client"
            )
        case .deprecatedFeature:
            (
                "The broker finds this deprecated feature in use. A later release may deny it, and a node then does not start.",
                "Stop using it, or check that the new release still permits it.", docs + "deprecated-features"
            )
        case .requiredFlag:
            (
                "The new release requires this feature flag to be enabled before the upgrade.",
                "Enable it while all nodes run the old release. That cannot be undone.", docs + "feature-flags"
            )
        case .stableFlag:
            (
                "RabbitMQ's upgrade guide asks for all stable feature flags to be enabled; a later release will require them.",
                "Enable it. That cannot be undone.", docs + "upgrade"
            )
        case .smallFrameMax:
            (
                "From 4.1 on, RabbitMQ refuses a connection that asks for a frame_max below 8192.",
                "Remove the client's frame_max setting. For amqplib on Node.js, upgrade to 0.10.7 or later.",
                notes + "v4.1.0"
            )
        case .globalQoS:
            (
                "A channel with global QoS cannot consume from a quorum queue. RabbitMQ 4.3 denies global QoS, and applies "
                    + "the prefetch to each consumer instead.",
                "Call basic.qos without the global flag.", docs + "consumer-prefetch"
            )
        case .masterLocator:
            (
                "RabbitMQ 4.3 closes the connection of a client that declares a new queue with x-queue-master-locator.",
                "Use queue-leader-locator instead, in declarations and in policies.", notes + "v4.3.0"
            )
        case .queueVersion:
            ("RabbitMQ 4.3 refuses a declaration with x-queue-version=1.", "Remove the argument.", notes + "v4.3.0")
        case .topicWildcards:
            (
                "From 4.3.5 on, RabbitMQ refuses to bind to a topic exchange with a key that has more than two # wildcards.",
                "Bind with several keys that have fewer wildcards.",
                "https://github.com/rabbitmq/rabbitmq-server/blob/v4.3.5/deps/rabbit/src/rabbit_exchange_type_topic.erl"
            )
        case .transientQueue:
            (
                "From 4.3 on, RabbitMQ denies transient queues that are not exclusive: a node does not join while one exists, and clients "
                    + "cannot declare them. Debian's package of 4.3 is patched to permit them.",
                "Declare the queue as durable or exclusive. Or set deprecated_features.permit.transient_nonexcl_queues = true on "
                    + "all nodes before the upgrade.", notes + "v4.3.0"
            )
        case .unfinishedConversion:
            (
                "The conversion of this queue has not finished. Its messages may be in a temporary queue, where a changed policy "
                    + "could drop them.",
                "Convert the queue again, which finishes the conversion or rolls it back.", docs + "migrate-mcq-to-qq"
            )
        case .mirroredQueue:
            (
                "RabbitMQ 4 has no mirrors, so a mirrored queue will keep its messages on one node only.",
                "Stop its clients and convert it to a quorum queue. Do that before you remove ha-mode.",
                docs + "migrate-mcq-to-qq"
            )
        case .mirroringPolicy:
            (
                "A RabbitMQ 4 node does not join its cluster while any policy has ha-mode, even one that matches no queue. An "
                    + "import of such a policy fails.",
                "Remove the mirroring keys. The policy's other keys may then apply to quorum queues too.",
                notes + "v4.0.1"
            )
        case .mirroringKeys:
            (
                "A single RabbitMQ 4 node starts with a policy that has ha-mode, but no other node can join it, and an import of the policy fails.",
                "Remove the mirroring keys. The policy's other keys may then apply to quorum queues too.",
                notes + "v4.0.1"
            )
        case .deliveryLimit:
            (
                "From 4.0 on, a quorum queue without a delivery limit gets a limit of 20, and then drops or dead-letters the message.",
                "Make sure that the queue has a dead-letter exchange, or set a higher delivery-limit. Do not use -1 before the "
                    + "upgrade: RabbitMQ 3 treats it as 0.", notes + "v4.0.1"
            )
        case .ramNode:
            (
                "RabbitMQ 4.3 has no RAM nodes.",
                "Change it to a disc node (rabbitmqctl change_cluster_node_type disc).", docs + "deprecated-features"
            )
        }
    }
}
