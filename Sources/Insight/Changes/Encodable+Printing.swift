import Foundation
import WarrenBasics

extension Encodable {
    /// The value as indented JSON that is safe to print on a terminal.
    /// - Throws: If the value cannot be encoded.
    package func printableJSON() throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        var text = ""
        for scalar in String(decoding: try encoder.encode(self), as: UTF8.self).unicodeScalars {
            // Escape the non-ASCII control characters, which the encoder leaves as they are. Names from the broker may
            // contain them, and a terminal would interpret them.
            let isDeleteOrBeyond = scalar.value >= 0x7F
            let needsEscaping = isDeleteOrBeyond && scalar.visible != scalar
            if needsEscaping {
                text += scalar.utf16.map { String(format: "\\u%04x", $0) }.joined()
            } else {
                text.unicodeScalars.append(scalar)
            }
        }
        return text
    }
}
