/// The queues of RabbitMQ's MQTT plugin: one for each client and quality of service.
extension QueueInfo {
    /// The id of the MQTT client whose subscriptions this queue holds; nil for any other queue. The plugin names its
    /// queues `mqtt-subscription-`, followed by the client's id and `qos0` or `qos1`.
    package var mqttClient: String? {
        let prefix = "mqtt-subscription-"
        guard self.name.hasPrefix(prefix) else { return nil }
        guard self.name.hasSuffix("qos0") || self.name.hasSuffix("qos1") else { return nil }
        return String(self.name.dropFirst(prefix.count).dropLast("qos0".count))
    }
}
