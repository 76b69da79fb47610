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
            // The encoder leaves control characters beyond ASCII as they are. Names of the broker may contain them, and
            // terminals obey them.
            if scalar.value >= 0x7F, scalar.visible != scalar {
                text += scalar.utf16.map { String(format: "\\u%04x", $0) }.joined()
            } else {
                text.unicodeScalars.append(scalar)
            }
        }
        return text
    }
}
