import CWarrenPCRE2

/// The tables that tell PCRE2 which bytes are letters, and what their other case is. PCRE2's own tables cover only
/// ASCII, but RabbitMQ 3.10 treats each higher byte as a Latin-1 character, and Warren does the same. For example,
/// `^\w` matches "é", because its first UTF-8 byte is the Latin-1 letter "Ã".
enum CharacterTables {
    // The offsets of the four tables (pcre2_maketables(3); `pcre2_chartables.c` shows them). The table of classes has
    // ten bitmaps with one bit per character. The other tables have one byte per character.
    private static let lowerCase = 0
    private static let otherCase = 256
    private static let classes = 512
    private static let types = 832

    /// A PCRE2 compile context whose character tables describe Latin-1. Threads can share it, because compiling only
    /// reads it.
    nonisolated(unsafe) static let latin1: OpaquePointer = {
        guard let tables = UnsafeMutablePointer(mutating: pcre2_maketables_8(nil)),
            let context = pcre2_compile_context_create_8(nil)
        else { preconditionFailure("out of memory") }
        // Overwrite every entry, because `pcre2_maketables` follows the locale of the process, which must not decide
        // what a pattern matches.
        for byte in 0...255 {
            let (asciiModel, otherCaseByte) = describe(byte)
            // A lowercase letter has a higher code than its uppercase form.
            tables[lowerCase + byte] = UInt8(max(byte, otherCaseByte))
            tables[otherCase + byte] = UInt8(otherCaseByte)
            tables[types + byte] = tables[types + asciiModel]
            // In each class's bitmap, copy the bit of the ASCII model to this byte.
            let bytesPerBitmap = 32
            for bitmap in stride(from: classes, to: types, by: bytesPerBitmap) {
                let modelBit: UInt8 = (tables[bitmap + asciiModel / 8] >> (asciiModel % 8)) & 1
                let otherBits: UInt8 = tables[bitmap + byte / 8] & ~(1 << (byte % 8))
                tables[bitmap + byte / 8] = otherBits | (modelBit << (byte % 8))
            }
        }
        pcre2_set_character_tables_8(context, tables)
        return context
    }()

    /// Returns an ASCII character that is in the same classes as the Latin-1 character `byte`, and the other case of
    /// `byte`. A character without another case is its own other case.
    private static func describe(_ byte: Int) -> (asciiModel: Int, otherCase: Int) {
        let controlCharacter = 0x01
        let punctuation = 0x21
        let uppercaseLetter = 0x5A
        let lowercaseLetter = 0x7A
        // The two cases of a letter differ in the bit 0x20, in ASCII and in Latin-1.
        return switch byte {
        // ASCII letters.
        case 0x41...0x5A, 0x61...0x7A: (byte, byte ^ 0x20)
        case ..<0x80: (byte, byte)
        case ..<0xA0: (controlCharacter, byte)
        // ª, µ, º, ß and ÿ, which have no uppercase form in Latin-1.
        case 0xAA, 0xB5, 0xBA, 0xDF, 0xFF: (lowercaseLetter, byte)
        // Symbols, including × and ÷.
        case ..<0xC0, 0xD7, 0xF7: (punctuation, byte)
        default: (byte < 0xE0 ? uppercaseLetter : lowercaseLetter, byte ^ 0x20)
        }
    }
}
