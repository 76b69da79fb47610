/// An entry of a stored file that a later version of Warren may have written. If it cannot be decoded, only this entry
/// is left out.
package struct Skippable<Value: Decodable>: Decodable {
    /// Nil if the entry is not understood.
    package let value: Value?

    package init(_ value: Value) { self.value = value }

    /// - Throws: Only for a decoder with `CodingUserInfoKey.skipsNothing`.
    package init(from decoder: any Decoder) throws {
        do {
            value = try decoder.singleValueContainer().decode(Value.self)
        } catch {
            if decoder.userInfo.contains(where: { $0.key == CodingUserInfoKey.skipsNothing }) { throw error }
            value = nil
        }
    }
}

extension Skippable: Sendable where Value: Sendable {}

extension Skippable: Encodable where Value: Encodable {
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(value)
    }
}

extension CodingUserInfoKey {
    /// If it is set, an entry that is not understood is an error.
    package static let skipsNothing = CodingUserInfoKey(rawValue: "skipsNothing")
}

extension KeyedDecodingContainer {
    /// The value under `key`; nil if it is missing or not understood.
    package func decodeIfKnown<Value: Decodable>(_ key: Key) throws -> Value? {
        try decodeIfPresent(Skippable<Value>.self, forKey: key)?.value
    }

    /// The elements under `key` that are understood; nil if there is no list.
    package func decodeKnownElements<Element: Decodable>(_ key: Key) throws -> [Element]? {
        let elements: [Skippable<Element>]? = try decodeIfKnown(key)
        return elements?.compactMap(\.value)
    }

    /// The entries under `key` whose values are understood; nil if there is no dictionary.
    package func decodeKnownValues<Name: Decodable & Hashable, Value: Decodable>(_ key: Key) throws -> [Name: Value]? {
        let entries: [Name: Skippable<Value>]? = try decodeIfKnown(key)
        return entries?.compactMapValues(\.value)
    }
}

/// A stored list, of which the elements that are not understood are left out.
@propertyWrapper package struct KnownElements<Element: Codable>: Codable {
    package var wrappedValue: [Element]

    package init(wrappedValue: [Element]) { self.wrappedValue = wrappedValue }

    package init(from decoder: any Decoder) throws {
        wrappedValue = try decoder.singleValueContainer().decode([Skippable<Element>].self).compactMap(\.value)
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(wrappedValue)
    }
}

extension KnownElements: Sendable where Element: Sendable {}
extension KnownElements: Equatable where Element: Equatable {}
extension KnownElements: Hashable where Element: Hashable {}
