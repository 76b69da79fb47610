import Foundation

extension JSONValue {
    /// The value as JSON in one line.
    package var json: String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        // Encoding fails only for an infinite number or a NaN, which JSON cannot express.
        guard let data = try? encoder.encode(self) else { return description }
        return String(decoding: data, as: UTF8.self)
    }
}

extension [String: JSONValue] {
    /// Arguments or settings for a sentence, sorted by name: `dead-letter-exchange="" max-length=5`.
    package var pairs: String {
        sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value == "" ? "\"\"" : "\($0.value)")" }.joined(separator: " ")
    }
}
