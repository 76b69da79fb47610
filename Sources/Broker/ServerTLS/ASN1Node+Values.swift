internal import SwiftASN1

extension ASN1Node {
    /// The elements of a sequence or a set.
    ///
    /// - Throws: `ASN1Error` for another type, and if there are fewer elements than `minimumCount`.
    func elements(atLeast minimumCount: Int = 0) throws -> [ASN1Node] {
        guard case .constructed(let nodes) = content else { throw ASN1Error.unexpectedFieldType(identifier) }
        let elements = Array(nodes)
        guard elements.count >= minimumCount else { throw ASN1Error.truncatedASN1Field() }
        return elements
    }

    /// An object identifier in dotted form, such as "2.5.4.3" (X.690 §8.19). It is decoded here because
    /// `ASN1ObjectIdentifier` cannot hold the 128-bit UUIDs under the arc 2.25, and prints 2.999 as "26.39".
    ///
    /// - Throws: `ASN1Error` for another type, and for a number of more than 128 bits.
    func objectIdentifier() throws -> String {
        // Each number takes seven bits per byte. The top bit is set in all bytes of a number except its last.
        guard identifier == .objectIdentifier, case .primitive(let bytes) = content, let last = bytes.last, last < 0x80
        else { throw ASN1Error.unexpectedFieldType(identifier) }
        var numbers: [UInt128] = []
        var number: UInt128 = 0
        for byte in bytes {
            let hasRoomForSevenBits = number.leadingZeroBitCount >= 7
            guard hasRoomForSevenBits else { throw ASN1Error.invalidASN1Object(reason: "number too large") }
            number = number << 7 | UInt128(byte & 0x7F)
            let isLastByteOfNumber = byte < 0x80
            guard isLastByteOfNumber else { continue }
            if numbers.isEmpty {
                // The first encoded number holds the first two dotted numbers (arcs), as 40 * first + second. The first
                // arc is at most 2.
                let firstArc = min(number / 40, 2)
                numbers += [firstArc, number - 40 * firstArc]
            } else {
                numbers.append(number)
            }
            number = 0
        }
        return numbers.map { String($0) }.joined(separator: ".")
    }

    /// The text of a string; nil for another type, and for bytes that are not valid text. Replacing such bytes would
    /// give two different names the same text.
    var text: String? {
        guard case .primitive(let bytes) = content else { return nil }
        /// Reads the bytes as big-endian code points of `width` bytes each.
        func decoded(width: Int) -> String? {
            guard bytes.count.isMultiple(of: width) else { return nil }
            var codePoints: [UInt32] = []
            for start in stride(from: bytes.startIndex, to: bytes.endIndex, by: width) {
                var codePoint: UInt32 = 0
                for byte in bytes[start..<start + width] { codePoint = codePoint << 8 | UInt32(byte) }
                codePoints.append(codePoint)
            }
            return String(validating: codePoints, as: UTF32.self)
        }
        return switch identifier {
        case .utf8String: String(validating: bytes, as: UTF8.self)
        // TeletexString is Latin-1 in practice. The others are ASCII.
        case .numericString, .printableString, .teletexString, .ia5String, .visibleString: decoded(width: 1)
        case .bmpString: decoded(width: 2)
        case .universalString: decoded(width: 4)
        default: nil
        }
    }
}
