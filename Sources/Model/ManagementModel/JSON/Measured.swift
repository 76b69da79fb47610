/// A counter or gauge of the broker, with its change per second: `publish` and `publish_details.rate` in the HTTP API.
///
/// A missing value or rate means "not provided" and is shown as "–", whereas 0 is a value that the broker has reported.
package struct Measured: Hashable, Sendable {
    /// The count, or the gauge's present reading.
    package var value: Int
    /// Change per second as the broker reports it; `nil` where it reports none (RabbitMQ with `rates_mode = none`).
    package var rate: Double?

    package init(_ value: Int, rate: Double? = nil) {
        self.value = value
        self.rate = rate
    }

    /// Adds two measurements, ignoring a missing one. If one of them has a non-zero count but no rate, the sum has no
    /// rate either, because the other's rate would be mistaken for the total.
    package static func sum(_ one: Measured?, _ other: Measured?) -> Measured? {
        guard let one, let other else { return one ?? other }
        let rates = [one, other].compactMap(\.rate)
        let lacksNeededRate = [one, other].contains { $0.rate == nil && $0.value != 0 }
        let isRateKnown = !rates.isEmpty && !lacksNeededRate
        let totalRate: Double? = isRateKnown ? rates.reduce(0, +) : nil
        // A remote broker may report any number, so the sum must not trap on overflow.
        let (value, isTooLarge) = one.value.addingReportingOverflow(other.value)
        return Measured(isTooLarge ? .max : value, rate: totalRate)
    }
}

/// `{"rate": 0.2}`, the part of a `…_details` object that matters here.
package struct RateDetails: Hashable, Sendable, Codable {
    /// Change per second.
    package var rate: Double?

    package init(rate: Double?) { self.rate = rate }
}

extension KeyedDecodingContainer where Key == FieldName {
    /// Decodes a value from the field `name`, and its rate from `name_details`.
    func measured(_ name: String) -> Measured? {
        guard let value = count(FieldName(name)) else { return nil }
        let details: RateDetails? = lenient(FieldName(name + "_details"))
        return Measured(value, rate: details?.rate)
    }
}

extension KeyedEncodingContainer where Key == FieldName {
    /// Writes the value to the field `name`, and its rate, if any, to `name_details`. Writes nothing for nil.
    mutating func encode(_ measured: Measured?, _ name: String) throws {
        guard let measured else { return }
        try encode(measured.value, forKey: FieldName(name))
        if let rate = measured.rate {
            try encode(RateDetails(rate: rate), forKey: FieldName(name + "_details"))
        }
    }
}
