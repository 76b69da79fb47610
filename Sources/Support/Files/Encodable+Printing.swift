package import Foundation
import WarrenBasics

extension Encodable {
    /// The value as indented JSON that is safe to print on a terminal.
    /// - Throws: If the value cannot be encoded.
    package func printableJSON() throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        return String(decoding: try encoder.encodePrintably(self), as: UTF8.self)
    }
}

extension JSONEncoder {
    /// Encodes a value, and also escapes the characters beyond ASCII that are invisible or control a terminal.
    package func encodePrintably(_ value: some Encodable) throws -> Data { try encode(value).escapingInvisibleScalars }
}

extension Data {
    fileprivate var escapingInvisibleScalars: Data {
        let delete: UInt8 = 0x7F
        guard withUnsafeBytes({ bytes in bytes.contains { $0 >= delete } }) else { return self }
        let json = String(decoding: self, as: UTF8.self)
        func needsEscaping(_ scalar: Unicode.Scalar) -> Bool { scalar.value >= delete && scalar.visible != scalar }
        guard json.unicodeScalars.contains(where: needsEscaping) else { return self }
        let escapedJSON = json.replacingScalars { scalar in
            needsEscaping(scalar) ? scalar.utf16.map { String(format: "\\u%04x", $0) }.joined() : nil
        }
        return Data(escapedJSON.utf8)
    }
}
