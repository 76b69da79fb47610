internal import WarrenAMQP

/// Reads the optional arguments of a method about a queue. Throws RabbitMQ's errors for invalid values
/// (`rabbit_amqqueue`).
struct ArgumentReader {
    let arguments: FieldTable
    private let queue: String
    private let virtualHost: String

    init(_ arguments: FieldTable, queue: String, virtualHost: String) {
        self.arguments = arguments
        self.queue = queue
        self.virtualHost = virtualHost
    }

    /// The value of an integer argument; nil if it is absent. Throws if it has another type.
    func integer(_ name: String) throws(ProtocolException) -> Int64? {
        guard let value = arguments[name] else { return nil }
        guard let number = value.integer else { throw invalid(name, "\"expected integer, got \(value.erlangType)\"") }
        return number
    }

    /// The value of an integer argument; nil if it is absent. Throws if it is negative or has another type.
    func count(_ name: String) throws(ProtocolException) -> Int? {
        guard let number = try integer(name) else { return nil }
        guard number >= 0 else { throw invalid(name, "{value_negative,\(number)}") }
        return Int(clamping: number)
    }

    func boolean(_ name: String) throws(ProtocolException) -> Bool? {
        guard let value = arguments[name] else { return nil }
        guard case .boolean(let isSet) = value else { throw wrongTypeError(value, name) }
        return isSet
    }

    func text(_ name: String) throws(ProtocolException) -> String? {
        guard let value = arguments[name] else { return nil }
        guard case .bytes(let text) = value else { throw wrongTypeError(value, name) }
        return String(decoding: text, as: UTF8.self)
    }

    /// Throws if any of the named arguments is present, because this queue type does not support them.
    func refuse(_ names: [String], isQuorum: Bool) throws(ProtocolException) {
        guard let name = names.first(where: { arguments[$0] != nil }) else { return }
        let type = isQuorum ? "rabbit_quorum_queue" : "rabbit_classic_queue"
        throw ProtocolException(.preconditionFailed, "\(errorPrefix(name)) of queue type \(type)")
    }

    /// The error for an argument with an invalid value. `reason` is the Erlang term that RabbitMQ would print.
    func invalid(_ name: String, _ reason: String) -> ProtocolException {
        ProtocolException(.preconditionFailed, "\(errorPrefix(name)): \(reason)")
    }

    private func wrongTypeError(_ value: FieldValue, _ name: String) -> ProtocolException {
        invalid(name, "{unacceptable_type,\(value.erlangType)}")
    }

    private func errorPrefix(_ name: String) -> String {
        "invalid arg '\(name)' for queue '\(queue)' in vhost '\(virtualHost)'"
    }
}
