/// The name of a vhost, a user, a queue, an exchange or a policy, compared by its bytes.
///
/// Swift calls two strings equal if they look alike: "é" as one character, and as "e" with an accent. For a broker
/// these are two names. So compare names as `a.exact == b.exact`, make this type the key of a dictionary or a set, and
/// wrap the names in a `Hashable` type with `@ExactName`. A comparison with `exact` on only one side does not compile.
@propertyWrapper
package struct ExactName: Hashable, Comparable, Sendable, ExpressibleByStringLiteral {
    package var wrappedValue: String

    package init(wrappedValue: String) { self.wrappedValue = wrappedValue }

    package init(stringLiteral text: String) { wrappedValue = text }

    /// Whether the bytes are the same.
    package static func == (left: ExactName, right: ExactName) -> Bool {
        var left = left.wrappedValue
        var right = right.wrappedValue
        // Routing compares names for every message, so this uses `withUTF8`, which is faster than the `utf8` view.
        return left.withUTF8 { leftBytes in
            right.withUTF8 { rightBytes in leftBytes.count == rightBytes.count && leftBytes.elementsEqual(rightBytes) }
        }
    }

    /// Orders names as Swift orders strings. Two names that look alike but have different bytes are ordered by their
    /// bytes, so that the order agrees with `==`.
    package static func < (left: ExactName, right: ExactName) -> Bool {
        let left = left.wrappedValue
        let right = right.wrappedValue
        if left < right { return true }
        return left == right && left.utf8.lexicographicallyPrecedes(right.utf8)
    }

    package func hash(into hasher: inout Hasher) {
        var text = wrappedValue
        text.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
        // Add a terminator, so that the pair ("a", "bc") hashes differently from ("ab", "c"). The byte 0xFF never
        // occurs in UTF-8.
        hasher.combine(UInt8.max)
    }
}

extension String {
    /// This name, to be compared by its bytes.
    package var exact: ExactName { ExactName(wrappedValue: self) }
}

extension Optional<String> {
    /// This name, to be compared by its bytes. Two missing names are equal.
    package var exact: ExactName? { map(ExactName.init(wrappedValue:)) }
}

extension Sequence<String> {
    /// Whether the sequence contains `name`, compared byte for byte.
    package func contains(name: String) -> Bool { contains { $0.exact == name.exact } }

    /// The names sorted, without duplicates.
    package var distinctNames: [String] { Set(map(\.exact)).sorted().map(\.wrappedValue) }
}

extension ExactName: Codable {
    package init(from decoder: any Decoder) throws { wrappedValue = try String(from: decoder) }
    package func encode(to encoder: any Encoder) throws { try wrappedValue.encode(to: encoder) }
}
