import CWarrenPCRE2

/// Owns the code that PCRE2 compiles from a pattern. Matching only reads the code, so threads can share it.
final class CompiledPattern: @unchecked Sendable {
    let code: OpaquePointer
    /// The text that PCRE2 accepted: the pattern, with any escapes that `respell` has added.
    let text: String
    /// The number of bytes that PCRE2 saves at each backtracking point. It grows with the number of groups.
    let frameSize: Int

    /// How many characters of a pattern may be escaped so that PCRE2 accepts them; see `respell`. Each one costs
    /// another compilation.
    private static let maxRespellings = 32

    /// The errors that another broker might not report, because they depend on a limit, an option or the release of
    /// PCRE2.
    private static let buildDependentErrors = [
        PCRE2_ERROR_PATTERN_TOO_LARGE, PCRE2_ERROR_PARENTHESES_NEST_TOO_DEEP, PCRE2_ERROR_LOOKBEHIND_NOT_FIXED_LENGTH,
        PCRE2_ERROR_UNKNOWN_UNICODE_PROPERTY, PCRE2_ERROR_BACKSLASH_C_CALLER_DISABLED,
    ]

    /// Compiles a pattern. `options` has PCRE2's flag bits.
    /// - Throws: If the pattern is too long, is invalid, or sets its own heap limit.
    init(_ source: String, options: UInt32) throws(Pattern.Invalid) {
        guard source.utf8.count <= Pattern.maxLength else {
            throw Pattern.Invalid(
                problem: "regular expression is longer than \(Pattern.maxLength) bytes", offset: Pattern.maxLength,
                isOnlyHere: true)
        }
        var bytes = Array(source.utf8)
        // Enable callouts so that `Matcher` can count steps. Forbid `\C`, because it can split a UTF-8 character, after
        // which a match is undefined (pcre2pattern(3)).
        let code = try Self.compile(&bytes, options: options | PCRE2_AUTO_CALLOUT | PCRE2_NEVER_BACKSLASH_C)
        var heapLimit: UInt32 = 0
        var frameSize = 0
        // Refuse a pattern that sets its own heap limit, because its result would depend on the memory that earlier
        // matches left behind.
        guard pcre2_pattern_info_8(code, UInt32(PCRE2_INFO_HEAPLIMIT), &heapLimit) == PCRE2_ERROR_UNSET else {
            pcre2_code_free_8(code)
            throw Pattern.Invalid(problem: "(*LIMIT_HEAP) is not supported", offset: 0, isOnlyHere: true)
        }
        pcre2_pattern_info_8(code, UInt32(PCRE2_INFO_FRAMESIZE), &frameSize)
        self.code = code
        text = String(decoding: bytes, as: UTF8.self)
        self.frameSize = frameSize
    }

    deinit { pcre2_code_free_8(code) }

    /// Compiles a pattern and returns PCRE2's code. If PCRE2 refuses a character that older releases accept, that
    /// character is escaped in `bytes`, and the compilation is retried.
    private static func compile(_ bytes: inout [UInt8], options: UInt32) throws(Pattern.Invalid) -> OpaquePointer {
        let originalCount = bytes.count
        var respellingCount = 0
        while true {
            var error: Int32 = 0
            var offset = 0
            // Append a zero byte, so that even an empty pattern is passed as a valid pointer.
            let code = pcre2_compile_8(bytes + [0], bytes.count, options, &error, &offset, CharacterTables.latin1)
            if let code { return code }
            respellingCount += 1
            if respellingCount <= maxRespellings, respell(&bytes, after: error, at: offset) { continue }
            // Respelling has made the pattern longer, but the offset must refer to the text that the user wrote.
            let addedBytes = bytes.count - originalCount
            throw Pattern.Invalid(
                problem: errorMessage(for: error),
                offset: max(0, offset - addedBytes), isOnlyHere: buildDependentErrors.contains(error))
        }
    }

    private static func errorMessage(for error: Int32) -> String {
        let maxBytes = 256
        var message = [UInt8](repeating: 0, count: maxBytes)
        let count = pcre2_get_error_message_8(error, &message, maxBytes)
        return String(decoding: message.prefix(max(0, Int(count))), as: UTF8.self)
    }

    /// Escapes the character that caused a compile error if PCRE 8 would take it literally. Returns false for any other
    /// error.
    ///
    /// RabbitMQ 3.10 uses PCRE 8, which accepts the hyphen in `[\w-.]` and the letter in `\y`, while PCRE2 refuses
    /// both. Existing definitions and data directories contain such patterns.
    private static func respell(_ bytes: inout [UInt8], after error: Int32, at offset: Int) -> Bool {
        // Releases of PCRE2 differ in whether the offset points at the character or just after it.
        switch error {
        case PCRE2_ERROR_UNKNOWN_ESCAPE, PCRE2_ERROR_ESCAPE_INVALID_IN_CLASS:
            // Write the letter as its hexadecimal code, so that `\y` becomes `\x79`. A faulty `\x` stays an error.
            guard let slash = bytes.prefix(offset).lastIndex(of: UInt8(ascii: "\\")), slash + 1 < bytes.count,
                bytes[slash + 1] != UInt8(ascii: "x")
            else { return false }
            bytes.replaceSubrange(slash...slash + 1, with: "\\x\(String(bytes[slash + 1], radix: 16))".utf8)
        case PCRE2_ERROR_CLASS_INVALID_RANGE:
            // Escape a hyphen that follows a character class, so that `[\w-.]` becomes `[\w\-.]`.
            guard let hyphen = bytes.prefix(offset + 1).lastIndex(of: UInt8(ascii: "-")) else { return false }
            let classEndings = [#"\d"#, #"\D"#, #"\h"#, #"\H"#, #"\s"#, #"\S"#, #"\v"#, #"\V"#, #"\w"#, #"\W"#, ":]"]
            let followsClass = classEndings.contains { $0.utf8.elementsEqual(bytes[..<hyphen].suffix(2)) }
            guard followsClass else { return false }
            bytes.insert(UInt8(ascii: "\\"), at: hyphen)
        default: return false
        }
        return true
    }
}
