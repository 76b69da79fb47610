import Foundation

/// A value in a JSON body, at any depth.
package struct BodyField: Hashable, Sendable {
    /// Its path, as a filter names it: `body.customer_id`, `body.lines[0].sku`, or `body[1].id` in an array.
    package let name: String
    /// A string without its quotes and escapes, or any other value as it was sent.
    package let text: String

    /// The beginning of every ``name``.
    static let root = "body"
    /// A field with a longer name, in bytes, is left out. Otherwise a small body with a long key and a long array would
    /// take gigabytes.
    private static let maxNameLength = 256

    /// The name without "body.", such as `lines[0].sku`.
    package var path: Substring { name.dropFirst(Self.root.count).trimmingPrefix(".") }

    /// Whether a name has the form of a path in a body.
    static func isPath(_ name: String) -> Bool { name.hasPrefix(root + ".") || name.hasPrefix(root + "[") }

    /// An object or an array that the scanner is in.
    private struct Container {
        /// Nil if it is too long.
        let name: String?
        /// The key of the current element; nil in an array.
        var key: String?
        var index = 0

        var nameOfElement: String? {
            guard let name else { return nil }
            let step = key.map { "." + $0 } ?? "[\(index)]"
            return name.utf8.count + step.utf8.count > maxNameLength ? nil : name + step
        }
    }

    /// The fields whose names are wanted, in the order of the body; none if the body is not a JSON object or array.
    fileprivate static func all(in body: ArraySlice<UInt8>, isCut: Bool, where isWanted: (String) -> Bool)
        -> [BodyField]
    {
        var fields: [BodyField] = []
        var containers: [Container] = []
        let isJSON = JSONScanner.scan(body, isCut: isCut) { token, bytes in
            switch token {
            case .open: containers.append(Container(name: containers.isEmpty ? root : containers.last?.nameOfElement))
            case .close: containers.removeLast()
            case .key: containers[containers.count - 1].key = text(of: bytes)
            case .comma: containers[containers.count - 1].index += 1
            case .value:
                guard let name = containers.last?.nameOfElement, isWanted(name) else { return }
                fields.append(BodyField(name: name, text: text(of: bytes)))
            case .colon, .fragment: break
            }
        }
        return isJSON ? fields : []
    }

    /// A string with an invalid escape is left as it was sent.
    private static func text(of token: ArraySlice<UInt8>) -> String {
        guard token.first == UInt8(ascii: "\"") else { return String(decoding: token, as: UTF8.self) }
        let hasEscapes = token.contains(UInt8(ascii: "\\"))
        if hasEscapes, let text = try? JSONDecoder().decode(String.self, from: Data(token)) { return text }
        return String(decoding: token.dropFirst().dropLast(), as: UTF8.self)
    }
}

extension ReadMessage {
    /// The fields of a JSON body, in their order; none for any other body. A compressed body is unpacked first, up to
    /// ``UnpackedBody/limit``.
    ///
    /// - Parameters:
    ///   - limit: Only this many bytes of the body are read.
    ///   - isWanted: Whether the field with this ``BodyField/name`` is returned.
    package func bodyFields(within limit: Int = .max, where isWanted: (String) -> Bool = { _ in true }) -> [BodyField] {
        let unpacked = UnpackedBody(self)
        let bytes = unpacked?.bytes ?? body
        let isIncomplete = unpacked?.isCut ?? isCut
        return BodyField.all(in: bytes.prefix(limit), isCut: isIncomplete || bytes.count > limit, where: isWanted)
    }
}
