internal import WarrenAMQP

/// The `expiration` property: milliseconds to live, as text (RabbitMQ, "Time-To-Live and Expiration").
enum Expiration {
    /// The longest expiration that RabbitMQ accepts: 100 years of 365 days, in milliseconds.
    static let maxMilliseconds: Int64 = 100 * 365 * 24 * 60 * 60 * 1000

    /// Parses the property. Returns nil if the message does not have one.
    ///
    /// - Throws: `PRECONDITION_FAILED`, with RabbitMQ's text, if the value is not a whole number from 0 to
    ///   `maxMilliseconds`.
    @inline(__always)
    static func milliseconds(_ text: UnsafeRawBufferPointer?) throws(ProtocolException) -> UInt64? {
        guard let text else { return nil }
        return try parse(text)
    }

    /// Parses an optional sign and digits. The checks are separate because RabbitMQ has its own error text for each.
    private static func parse(_ text: UnsafeRawBufferPointer) throws(ProtocolException) -> UInt64 {
        let expiration = String(decoding: text, as: UTF8.self)
        func invalid(_ why: String) -> ProtocolException {
            ProtocolException(.preconditionFailed, "invalid expiration '\(expiration)': \(why)")
        }
        var digits = Substring(expiration)
        let hasSign = digits.first == "-" || digits.first == "+"
        let sign = hasSign ? String(digits.removeFirst()) : ""
        let number = digits.prefix { $0.isASCII && $0.isNumber }
        guard !number.isEmpty else { throw invalid("no_integer") }
        let rest = digits.dropFirst(number.count)
        guard rest.isEmpty else { throw invalid("{leftover_string,\"\(rest)\"}") }
        let value = Int64(sign + number)  // nil if the number overflows
        let isNegative = sign == "-" && value != 0  // "-0" is accepted
        if isNegative { throw invalid("{value_negative,\(sign)\(number)}") }
        guard let value, value <= maxMilliseconds else { throw invalid("{value_too_large,\(number)}") }
        return UInt64(value)
    }
}
