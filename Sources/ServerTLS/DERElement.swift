/// One element of ASN.1 in the encoding of certificates (X.690 §8.1, §10.1): a tag, a length and the contents.
struct DERElement {
    /// The bytes are no elements, or not the expected ones.
    struct Malformed: Error {}

    let tag: UInt8
    let contents: ArraySlice<UInt8>
    /// Tag, length and contents.
    let whole: ArraySlice<UInt8>

    /// The elements that follow each other in these bytes.
    static func all(in bytes: ArraySlice<UInt8>) throws(Malformed) -> [DERElement] {
        var rest = bytes
        var elements: [DERElement] = []
        while !rest.isEmpty {
            let start = rest.startIndex
            // A certificate has no tag of several bytes.
            guard let tag = rest.popFirst(), tag & 0x1F != 0x1F, let first = rest.popFirst() else { throw Malformed() }
            var length = Int(first)
            if first >= 0x80 {
                let count = Int(first & 0x7F)
                guard (1...3).contains(count), count <= rest.count else { throw Malformed() }
                length = rest.prefix(count).reduce(0) { $0 << 8 | Int($1) }
                rest = rest.dropFirst(count)
            }
            guard length <= rest.count else { throw Malformed() }
            let contents = rest.prefix(length)
            elements.append(DERElement(tag: tag, contents: contents, whole: bytes[start..<contents.endIndex]))
            rest = rest.dropFirst(length)
        }
        return elements
    }

    /// The elements of a sequence or a set. Throws if there are fewer than `least`.
    func parts(least: Int = 0) throws(Malformed) -> [DERElement] {
        let parts = try Self.all(in: contents)
        guard parts.count >= least else { throw Malformed() }
        return parts
    }

    /// An object identifier with dots, such as "2.5.4.3" (X.690 §8.19).
    func objectIdentifier() throws(Malformed) -> String {
        guard tag == 0x06, let last = contents.last, last < 0x80 else { throw Malformed() }
        var numbers: [UInt128] = []
        var number: UInt128 = 0
        for byte in contents {
            guard number.leadingZeroBitCount >= 7 else { throw Malformed() }
            number = number << 7 | UInt128(byte & 0x7F)
            guard byte < 0x80 else { continue }
            // The first number holds two.
            let first = min(number / 40, 2)
            numbers += numbers.isEmpty ? [first, number - 40 * first] : [number]
            number = 0
        }
        return numbers.map { String($0) }.joined(separator: ".")
    }

    /// The text of a string; nil for another type, and for bytes that are no text. Replacing such bytes would give two
    /// different names the same text.
    var text: String? {
        switch tag {
        case 0x0C: String(validating: contents, as: UTF8.self)
        // NumericString, PrintableString, IA5String and VisibleString are ASCII. TeletexString is Latin-1 in practice.
        case 0x12, 0x13, 0x14, 0x16, 0x1A: text(bytesPerCharacter: 1)
        case 0x1C: text(bytesPerCharacter: 4)
        case 0x1E: text(bytesPerCharacter: 2)
        default: nil
        }
    }

    private func text(bytesPerCharacter width: Int) -> String? {
        guard contents.count.isMultiple(of: width) else { return nil }
        let characters = stride(from: contents.startIndex, to: contents.endIndex, by: width).map {
            contents[$0..<$0 + width].reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        }
        return String(validating: characters, as: UTF32.self)
    }
}
