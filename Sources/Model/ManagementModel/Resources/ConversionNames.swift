/// The names of the objects that exist while a queue is being converted to a quorum queue, or rebuilt.
package struct ConversionNames: Hashable, Sendable {
    private static let prefix = "warren.convert."

    /// The queue that is converted.
    package let queue: QueueID

    /// Creates the names for one conversion. `id` may be the queue that is converted, or that conversion's temporary
    /// queue.
    package init(_ id: QueueID) {
        let originalName = Self.isTemporary(id) ? String(id.name.trimmingPrefix(Self.prefix)) : id.name
        queue = QueueID(vhost: id.vhost, name: originalName)
    }

    /// Whether a queue is the ``temporary`` one of a conversion.
    package static func isTemporary(_ id: QueueID) -> Bool { id.name.hasPrefix(prefix) }

    /// The queue that holds the messages during the conversion. The temporary exchange has the same name.
    package var temporary: QueueID { QueueID(vhost: queue.vhost, name: Self.prefix + queue.name) }

    /// The exclusive queue that stops two processes from converting the queue at once. It exists only as long as the
    /// process that performs the conversion.
    package var lock: QueueID { QueueID(vhost: queue.vhost, name: "warren.converting." + queue.name) }
}

extension QueueInfo {
    /// Why this queue cannot be converted to a quorum queue; nil if its own properties allow it. Its bindings are
    /// checked separately.
    package var obstacleToConversion: String? {
        if (self.type ?? .classic) != .classic { return "it is not a classic queue" }
        if self.exclusive == true { return "a quorum queue cannot be exclusive" }
        if self.autoDelete == true { return "a quorum queue cannot be auto-delete" }
        return obstacleToRebuild
    }

    /// Why this queue cannot be deleted and declared again with its messages; nil if its own properties allow it.
    package var obstacleToRebuild: String? {
        let type = self.type ?? .classic
        if type == .stream { return "a stream cannot be rebuilt" }
        if type != .classic, type != .quorum { return "a queue of type \(type) cannot be rebuilt" }
        if self.exclusive == true { return "only its own client can declare an exclusive queue" }
        if self.autoDelete == true { return "an auto-delete queue cannot be rebuilt" }
        if self.name.hasPrefix("amq.") { return "only the broker can declare a name that begins with amq." }
        let belongsToPlugin = self.isProtected == true || mqttClient != nil
        return belongsToPlugin ? "a plugin of the broker declares it" : nil
    }
}

extension BindingInfo {
    /// Why this binding cannot be moved to another queue and back; nil if it can. `type` is the type of its source
    /// exchange.
    package func obstacleToConversion(exchangeType type: String?) -> String? {
        if let type, !["direct", "fanout", "topic", "headers"].contains(type) {
            return "it is fed by \(source), an exchange of type \(type), where new bindings may change the routing"
        }
        // RabbitMQ 4.3.6 lists a void value as "undefined", and invalid UTF-8 as "Not UTF-8, base64 is: …".
        let texts = arguments.values.compactMap(\.stringValue) + [routingKey]
        let hasBinaryValue = texts.contains { $0.hasPrefix("Not UTF-8, base64 is:") }
        let hasVoidValue = arguments.values.contains { $0 == "undefined" || $0 == .null }
        return hasBinaryValue || hasVoidValue
            ? "its binding to \(source) has a void or binary value, which the management API cannot copy" : nil
    }
}
