import WarrenAMQP
import WarrenBasics

/// Selects the messages for which every condition holds: the filter of the browser, of a move and of the command line.
///
/// ```text
/// reason=expired age>2h error="card declined" body.customer.id=7 timeout !key=heartbeat
/// ```
package struct MessageSelection: Hashable, Sendable {
    private enum Condition: Hashable, Sendable {
        /// The message's field of this name (``ReadMessage/value(named:)``) has this value, as in `key=order.eu`.
        case field(name: String, value: String)
        /// The field of this name is a number in this range, as in `body.total>100`.
        case number(name: String, range: ClosedRange<Double>)
        /// An age in seconds, counted from ``ReadMessage/since``. A message without a time matches neither condition.
        case olderThan(Int), youngerThan(Int)
        /// The routing key, a text header or the body contains these bytes. The case of ASCII letters is ignored.
        case text([UInt8])
        indirect case not(Condition)

        var fieldName: String? {
            switch self {
            case .field(let name, _), .number(let name, _): name
            case .not(.olderThan), .not(.youngerThan): MessageSelection.ageField
            case .not(let condition): condition.fieldName
            case .olderThan, .youngerThan, .text: nil
            }
        }
    }

    /// Why a text is not a valid selection.
    package struct Problem: Error, Hashable, Sendable {
        package let text: String
    }

    /// The valid values of `reason=`: the reasons for which brokers dead-letter messages (RabbitMQ, "Dead Letter
    /// Exchanges"), plus one for messages that a framework has moved to an error queue.
    package static let reasons = ["rejected", "expired", "maxlen", "delivery_limit", MessageFailure.frameworkReason]

    /// A short explanation of the filter syntax, which is shown in forms and in `--help`.
    package static let hint =
        "All terms must match: any text, a JSON field as customer_id=7, a header or property as app_id=shop, "
        + "reason=expired, origin=QUEUE, key=order.eu or age>2h. !term excludes."

    /// The selection as it was written.
    package var text: String { words.joined(separator: " ") }
    /// The text of each of the ``conditions``.
    private var words: [String] = []
    private var conditions: [Condition] = []

    /// The names of the fields that are compared.
    var fieldNames: [String] { conditions.compactMap(\.fieldName) }

    /// Those of the ``fieldNames`` whose conditions are negated.
    var negatedFieldNames: [String] {
        conditions.compactMap { if case .not = $0 { $0.fieldName } else { nil } }
    }
    static let ageField = "age"

    /// The ``text`` with another name in place of one of the ``fieldNames``.
    func text(renaming name: String, to newName: String) -> String {
        let newWords = zip(words, conditions).map { word, condition in
            condition.fieldName == name ? word.replacing(name, with: newName, maxReplacements: 1) : word
        }
        return newWords.joined(separator: " ")
    }

    /// Whether every message is selected.
    package var isEmpty: Bool { conditions.isEmpty }

    /// Selects every message.
    package init() {}

    /// Parses conditions that are separated by white space, unless that is between double quotes.
    /// - Throws: If a quote is not closed, or a condition is invalid.
    package init(parsing text: String) throws(Problem) {
        var words = [""]
        var isQuoted = false
        for character in text {
            if character == "\"" { isQuoted.toggle() }
            if character.isWhitespace, !isQuoted { words.append("") } else { words[words.count - 1].append(character) }
        }
        if isQuoted { throw Problem(text: "a quote is not closed") }
        self.words = words.filter { !$0.isEmpty }
        for word in self.words { conditions.append(try Self.condition(word[...])) }
    }

    /// Parses one condition: `!CONDITION`, `age>2h`, `age<2h`, `NAME>NUMBER`, `NAME=VALUE`, or else text to search for.
    /// A word that begins with a double quote is always text, even if it contains `=`.
    ///
    /// A mistyped condition matches no message, and so its negation would select them all. A term that looks like one
    /// is therefore refused.
    private static func condition(_ word: Substring, isNegated: Bool = false) throws(Problem) -> Condition {
        if word == "!" { throw Problem(text: "write the condition directly after the !") }
        if word.first == "!", !word.hasPrefix("!!") { return .not(try condition(word.dropFirst(), isNegated: true)) }
        let agePrefixLength = "age>".count
        if word.hasPrefix("age>") { return .olderThan(try parseAge(word.dropFirst(agePrefixLength))) }
        if word.hasPrefix("age<") { return .youngerThan(try parseAge(word.dropFirst(agePrefixLength))) }

        let name = String(word.prefix { !"<>=\"".contains($0) })
        let sign = word.dropFirst(name.count).prefix { "<>=".contains($0) }
        let operand = word.dropFirst(name.count + sign.count)
        let isTag = name.isEmpty && sign == "<" && operand.first?.isNumber == false
        if sign.isEmpty || isTag { return .text(try literal(word, isNegated: isNegated).utf8.map(lowercased)) }
        if name.isEmpty { throw Problem(text: "'\(word)' has no name before the \(sign)") }
        if name.hasSuffix("!") {
            throw Problem(text: "to negate a condition, write !\(name.dropLast())\(sign)\(operand)")
        }
        guard sign == "=" else { return try comparison(name, sign, operand) }

        let value = try literal(operand, isNegated: isNegated)
        if name == "reason", !reasons.contains(value) {
            throw Problem(text: "the reason must be one of \(reasons.joined(separator: ", "))")
        }
        return .field(name: name, value: value)
    }

    /// The text of a value, without its double quotes.
    private static func literal(_ text: Substring, isNegated: Bool) throws(Problem) -> String {
        let isQuoted = text.count > 1 && text.first == "\"" && text.last == "\""
        if isQuoted { return String(text.dropFirst().dropLast()) }
        let otherQuotes = "'`‘’‚“”„«»"
        if text.first.map(otherQuotes.contains) == true {
            throw Problem(text: "put \(text) in straight double quotes (\"); other quotes would be searched for")
        }
        let looksLikePattern = text.first == "~" || text.contains("*")
        if isNegated, looksLikePattern {
            throw Problem(
                text: "messages cannot be selected by a pattern; to mean exactly this text, write \"\(text)\"")
        }
        return String(text)
    }

    private static func comparison(_ name: String, _ sign: Substring, _ operand: Substring) throws(Problem) -> Condition
    {
        let advice = "to search for this text, put it in double quotes"
        let notASign = Problem(text: "compare with =, <, <=, > or >= instead of \(sign); \(advice)")
        guard sign.first != "=" else { throw notASign }
        guard let limit = Double(abbreviated: String(operand)) ?? Double(operand), limit.isFinite else {
            throw Problem(text: "\(name)\(sign) needs a number, such as 1000 or 1k; \(advice)")
        }
        switch sign {
        case "<": return .number(name: name, range: -Double.infinity...limit.nextDown)
        case "<=": return .number(name: name, range: -Double.infinity...limit)
        case ">": return .number(name: name, range: limit.nextUp...Double.infinity)
        case ">=": return .number(name: name, range: limit...Double.infinity)
        default: throw notASign
        }
    }

    /// Converts an age such as "90s" or "2h" to seconds.
    private static func parseAge(_ text: Substring) throws(Problem) -> Int {
        guard let seconds = Int(secondsIn: text) else {
            throw Problem(text: "the age must be a number with s, m, h or d, such as age>2h")
        }
        return seconds
    }

    /// Whether all conditions hold. An age counts up to the time at which the message was read.
    package func matches(_ message: ReadMessage) -> Bool { conditions.allSatisfy { Self.holds($0, message) } }

    private static func holds(_ condition: Condition, _ message: ReadMessage) -> Bool {
        // In seconds; `receivedAt` is in milliseconds.
        var age: Int? { message.since.map { message.receivedAt / 1_000 - $0 } }
        switch condition {
        case .not(let condition): return !holds(condition, message)
        case .field(let name, let value): return message.value(named: name) == value
        case .number(let name, let range):
            return message.value(named: name).flatMap { Double($0) }.map(range.contains) ?? false
        case .olderThan(let seconds):
            guard let age else { return false }
            return age > seconds
        case .youngerThan(let seconds):
            guard let age else { return false }
            return age < seconds
        case .text(let text):
            let body = UnpackedBody(message)?.bytes ?? message.body
            if contains(text, in: body) || contains(text, in: message.key) { return true }
            let headers = message.properties.headers?.pairs ?? []
            return headers.contains { header in
                if case .bytes(let bytes) = header.value { contains(text, in: bytes) } else { false }
            }
        }
    }

    private static func lowercased(_ byte: UInt8) -> UInt8 {
        let isUppercase = byte >= UInt8(ascii: "A") && byte <= UInt8(ascii: "Z")
        let lowercaseBit: UInt8 = 0x20
        return isUppercase ? byte | lowercaseBit : byte
    }

    /// Whether `bytes` contains the text, ignoring the case of ASCII letters. It compares bytes, because a body need
    /// not be text.
    private static func contains(_ lowercaseText: [UInt8], in bytes: [UInt8]) -> Bool {
        var start = 0
        var matchLength = 0
        while matchLength < lowercaseText.count, start + lowercaseText.count <= bytes.count {
            if lowercased(bytes[start + matchLength]) == lowercaseText[matchLength] {
                matchLength += 1
            } else {
                start += 1
                matchLength = 0
            }
        }
        return matchLength == lowercaseText.count
    }
}
