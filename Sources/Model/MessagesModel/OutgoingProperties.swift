package import WarrenAMQP
import WarrenBasics
package import WarrenManagementModel

/// The properties and headers that a user has given for a new message, checked against what AMQP can carry.
package struct OutgoingProperties: Hashable, Sendable {
    package struct Problem: Error, Hashable {
        package let text: String
    }

    /// The largest value of each property that is a number.
    private static let numberLimits = ["delivery_mode": 2, "priority": Int(UInt8.max), "timestamp": Int.max]
    private static let maxTextBytes = Int(UInt8.max)

    /// The names of all properties, as the management API and saved messages spell them.
    package static let names = (BasicProperties.texts.map(\.name) + numberLimits.keys).sorted()

    private var values: [String: JSONValue] = [:]
    private var headers: [String: JSONValue] = [:]
    /// Decides the delivery mode, unless that is set as a property.
    private let isPersistent: Bool

    package init(isPersistent: Bool) { self.isPersistent = isPersistent }

    /// - Throws: If there is no such property, if it is set already, or if it cannot have this value.
    package mutating func set(_ name: String, to text: String) throws(Problem) {
        guard Self.names.contains(name) else {
            let hint = Spelling.didYouMean(name, among: Self.names) ?? "It can be sent as a header."
            throw Problem(text: "'\(name)' is not a property. \(hint)")
        }
        guard values[name] == nil else { throw Problem(text: "\(name) is set twice") }
        values[name] = try Self.value(of: name, from: text)
    }

    /// - Throws: If the headers are too large, or are nested too deeply.
    package mutating func setHeaders(_ headers: [String: JSONValue]) throws(Problem) {
        if let flaw = FieldTable(json: headers).flaw { throw Problem(text: "the headers cannot be sent: \(flaw)") }
        self.headers = headers
    }

    private static func value(of name: String, from text: String) throws(Problem) -> JSONValue {
        if let limit = numberLimits[name] {
            let minimum = name == "delivery_mode" ? 1 : 0
            guard let number = Int(text), (minimum...limit).contains(number) else {
                let range = limit == .max ? "of seconds since 1970" : "from \(minimum) to \(limit)"
                throw Problem(text: "\(name) is a number \(range)")
            }
            return .integer(number)
        }
        guard text.utf8.count <= maxTextBytes else { throw Problem(text: "\(name) has at most \(maxTextBytes) bytes") }
        if name == "expiration", UInt64(text) == nil { throw Problem(text: "expiration is a number of milliseconds") }
        return .string(text)
    }

    /// The properties by their names, with the headers among them, as the management API takes them.
    package var json: [String: JSONValue] {
        var json = values
        json["delivery_mode"] = values["delivery_mode"] ?? .integer(isPersistent ? 2 : 1)
        if !headers.isEmpty { json["headers"] = .object(headers) }
        return json
    }

    /// A sentence for each header that has the name of a property, and so was probably meant as one.
    package var headerWarnings: [String] {
        Self.names.filter { headers[$0] != nil }.map { "\($0) is sent as a header, not as the property of that name" }
    }
}

extension BasicProperties {
    /// Converts properties as the management API gives them. A value of the wrong type is left out.
    package init(managementJSON json: [String: JSONValue]) {
        self.init()
        let fields = FieldTable(json: json)
        func number<Number: BinaryInteger>(_ name: String) -> Number? {
            fields[name]?.integer.flatMap(Number.init(exactly:))
        }
        for (name, path) in Self.texts { self[keyPath: path] = fields[name]?.text }
        deliveryMode = number("delivery_mode")
        priority = number("priority")
        timestamp = number("timestamp")
        if case .table(let table)? = fields["headers"] { headers = table }
    }
}
