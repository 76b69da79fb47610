import WarrenBasics
import WarrenManagementModel

/// A setting that an edit of a queue can change. The raw value is its key in a policy.
package enum QueueSetting: String, CaseIterable, Sendable {
    case maxLength = "max-length"
    case maxBytes = "max-length-bytes"
    case overflow
    case messageTTL = "message-ttl"
    case maxAge = "max-age"
    case deliveryLimit = "delivery-limit"
    case deadLetterExchange = "dead-letter-exchange"
    case deadLetterKey = "dead-letter-routing-key"

    /// A value that cannot be used, or a change that cannot be made.
    package struct Problem: Error {
        package enum Kind: Sendable { case wrongValue, obstacle, missingRight }

        package let setting: QueueSetting
        package let text: String
        package let kind: Kind

        init(_ setting: QueueSetting, _ text: String, kind: Kind = .wrongValue) {
            self.setting = setting
            self.text = text
            self.kind = kind
        }

        /// A problem of the broker's state, with a value that is valid.
        init(_ setting: QueueSetting, obstacle: String) { self.init(setting, obstacle, kind: .obstacle) }
    }

    /// How users write the default exchange, whose name is empty.
    package static let defaultExchange = "amq.default"
    package static let overflowModes = ["drop-head", "reject-publish", "reject-publish-dlx"]
    /// RabbitMQ refuses a TTL of more than ten years.
    private static let maxTTLMilliseconds = 315_360_000_000

    var argument: String { "x-" + rawValue }
    package var isOfDeadLetters: Bool { self == .deadLetterExchange || self == .deadLetterKey }

    /// The value that is in force; nil if the queue has no such limit or route.
    func value(in rules: QueueRules) -> JSONValue? {
        switch self {
        case .overflow: rules[rawValue] ?? "drop-head"
        case .deliveryLimit: rules.deliveryLimit.map(JSONValue.integer)
        case .maxLength, .maxBytes, .messageTTL: (rules[rawValue]?.integerValue ?? 0) < 0 ? nil : rules[rawValue]
        case .maxAge, .deadLetterExchange, .deadLetterKey: rules[rawValue]
        }
    }

    /// A value as a user would type it; empty for none.
    func text(of value: JSONValue?) -> String {
        guard let value else { return "" }
        if self == .deadLetterExchange, value == "" { return Self.defaultExchange }
        guard let number = value.integerValue else { return "\(value)" }
        guard self == .messageTTL else { return number.grouped }
        let units = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1_000, "s")]
        guard let (milliseconds, name) = units.first(where: { number > 0 && number.isMultiple(of: $0.0) }) else {
            return "\(number)ms"
        }
        return "\(number / milliseconds)\(name)"
    }

    /// Reads what a user has typed. An empty text removes the setting, and so does "none" in place of a figure.
    func value(of text: String) throws(Problem) -> JSONValue? {
        // An exchange or a routing key may be called "none".
        let saysNone = text == "none" && !isOfDeadLetters
        if text.isEmpty || saysNone { return self == .overflow ? "drop-head" : nil }
        switch self {
        case .maxLength: return try number(text, in: 0...Int(Int32.max), of: "messages")
        case .maxBytes: return try number(text, in: 0...Int(Int64.max), of: "bytes")
        case .deliveryLimit: return try number(text, in: 0...QueueRules.unreachableDeliveryLimit - 1, of: "failures")
        case .messageTTL: return try milliseconds(text)
        case .overflow:
            guard Self.overflowModes.contains(text) else {
                throw Problem(self, "enter one of \(Self.overflowModes.joined(separator: ", "))")
            }
            return .string(text)
        case .maxAge:
            // RabbitMQ writes days with a capital letter.
            let age = text.replacing("d", with: "D")
            guard age.wholeMatch(of: /[1-9][0-9]{0,8}[YMDhms]/) != nil else {
                throw Problem(self, "enter an age such as 7D or 12h")
            }
            return .string(age)
        case .deadLetterExchange, .deadLetterKey:
            if let problem = text.nameLengthProblem { throw Problem(self, problem) }
            return self == .deadLetterExchange && text == Self.defaultExchange ? "" : .string(text)
        }
    }

    /// A comma counts only between thousands, because "1,5" may be meant as a fraction.
    private func number(_ text: String, in range: ClosedRange<Int>, of unit: String) throws(Problem) -> JSONValue {
        let isGrouped = text.wholeMatch(of: /[0-9]{1,3}(,[0-9]{3})+/) != nil
        guard let number = Int(isGrouped ? text.replacing(",", with: "") : text), range.contains(number) else {
            let maximum = range.upperBound == Int(Int64.max) ? "" : " up to \(range.upperBound.grouped)"
            throw Problem(self, "enter a whole number of \(unit)\(maximum), or none")
        }
        return .integer(number)
    }

    private func milliseconds(_ text: String) throws(Problem) -> JSONValue {
        let seconds = NewQueue.Options.seconds(in: text).flatMap(Int32.init(exactly:))
        let milliseconds = text.hasSuffix("ms") ? Int(text.dropLast(2)) : seconds.map { Int($0) * 1_000 }
        guard let milliseconds, (0...Self.maxTTLMilliseconds).contains(milliseconds) else {
            throw Problem(self, "enter a time such as 30s, 5m, 2h or 1d, of at most ten years, or none")
        }
        return .integer(milliseconds)
    }
}
