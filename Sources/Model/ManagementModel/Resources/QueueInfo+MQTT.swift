/// The queues of RabbitMQ's MQTT plugin: one for each client and quality of service.
extension QueueInfo {
    /// The type of a queue that only passes messages on to its client. It never has counts.
    package static let mqttQoS0Type = "rabbit_mqtt_qos0_queue"

    /// The id of the MQTT client whose subscriptions it holds; nil for any other queue.
    package var mqttClient: String? {
        let prefix = "mqtt-subscription-"
        guard self.name.hasPrefix(prefix), self.name.hasSuffix("qos0") || self.name.hasSuffix("qos1") else {
            return nil
        }
        return String(self.name.dropFirst(prefix.count).dropLast("qos0".count))
    }
}
