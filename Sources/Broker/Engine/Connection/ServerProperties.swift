internal import WarrenAMQP
internal import WarrenManagementModel

extension Node {
    /// The properties that `connection.start` sends (AMQP 0-9-1 §1.4.2.1), with the capabilities that this broker has
    /// (RabbitMQ, "Protocol Extensions"). For `product` and `version` see `Overview.compatibleVersion`.
    var serverProperties: FieldTable {
        [
            "capabilities": .table([
                "publisher_confirms": .boolean(true),
                "exchange_exchange_bindings": .boolean(true),
                "basic.nack": .boolean(true),
                "connection.blocked": .boolean(true),
                "consumer_priorities": .boolean(true),
                "direct_reply_to": .boolean(true),
                "consumer_cancel_notify": .boolean(true),
                "per_consumer_qos": .boolean(true),
                "authentication_failure_close": .boolean(true),
            ]),
            "cluster_name": .string(clusterName),
            "information": .string("Warren \(NodeConfiguration.version). Licensed under the Apache License 2.0"),
            "platform": .string("Swift"),
            "product": .string("RabbitMQ"),
            "version": .string(Overview.compatibleVersion),
            "warren_version": .string(NodeConfiguration.version),
        ]
    }
}
