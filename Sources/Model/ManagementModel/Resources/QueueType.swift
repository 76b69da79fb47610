/// The type of a queue, by the name that RabbitMQ has for it in `x-queue-type`.
package enum QueueType: Hashable, Sendable {
    case classic, quorum, stream
    /// A classic queue with mirrors. Only timelines and the console's display use this type; a broker lists such a
    /// queue as classic.
    case mirrored
    /// The queue of an MQTT subscriber with QoS 0, which stores nothing.
    case mqttQoS0
    /// The type of another plugin.
    case other(String)

    /// Whether a queue of this type is available only while a majority of its members are up.
    package var needsMajority: Bool { self == .quorum || self == .stream }
}

extension QueueType: RawRepresentable, Codable, CustomStringConvertible, ExpressibleByStringLiteral {
    package init(rawValue name: String) {
        self =
            switch name {
            case "classic": .classic
            case "quorum": .quorum
            case "stream": .stream
            case "mirrored": .mirrored
            // RabbitMQ uses the second name when it lists queues without statistics.
            case "rabbit_mqtt_qos0_queue", "MQTT QoS 0": .mqttQoS0
            default: .other(name)
            }
    }

    package init(stringLiteral name: String) { self.init(rawValue: name) }

    package var rawValue: String {
        switch self {
        case .classic: "classic"
        case .quorum: "quorum"
        case .stream: "stream"
        case .mirrored: "mirrored"
        case .mqttQoS0: "rabbit_mqtt_qos0_queue"
        case .other(let name): name
        }
    }

    package var description: String { rawValue }
}
