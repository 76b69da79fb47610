import WarrenBasics
import WarrenPattern

/// Reads the terms of a filter.
struct FilterParser {
    /// A field or a column that a filter term can compare with a value. The help lists it under its first name.
    struct Field {
        let names: [String]
        let kind: FilterKind
    }

    /// The fields that the help lists.
    let fields: [Field]
    /// The columns of the list. If a field and a column have the same name, the field takes precedence.
    let columns: [Field]

    /// The names of a column in a filter: "LAST ACK" is `last-ack`, and "PUB/s" is `pub/s` or `pub`.
    static func names(ofColumn title: String) -> [String] {
        let name = String(title.lowercased().map { $0 == " " ? "-" : $0 })
        return name.hasSuffix("/s") ? [name, String(name.dropLast(2))] : [name]
    }

    /// A character with its column. A quoted character has no special meaning.
    private struct Letter {
        var character: Character
        var isQuoted: Bool
        var column: Int

        func `is`(_ sign: Character) -> Bool { !isQuoted && character == sign }
    }

    private typealias Word = ArraySlice<Letter>

    /// Parses a filter into its terms. Empty text has no terms.
    func terms(of text: String) throws(FilterError) -> [FilterTerm] {
        var terms: [FilterTerm] = []
        for word in try words(of: text) { terms.append(try term(of: word)) }
        return terms
    }

    /// Splits a filter at whitespace outside quotes, and removes the quotes. Each word comes with the column at which
    /// it begins.
    ///
    /// - Throws: ``FilterError`` if a quote is not closed.
    private func words(of text: String) throws(FilterError) -> [(letters: Word, column: Int)] {
        var words: [(letters: Word, column: Int)] = []
        var word: [Letter] = []
        var wordColumn: Int?
        var openQuoteColumn: Int?
        for (offset, character) in text.enumerated() {
            let column = offset + 1
            if character == "\"" {
                let isOpeningQuote = openQuoteColumn == nil
                openQuoteColumn = isOpeningQuote ? column : nil
                wordColumn = wordColumn ?? column
            } else if openQuoteColumn == nil, character.isWhitespace {
                if let wordColumn { words.append((word[...], wordColumn)) }
                word = []
                wordColumn = nil
            } else {
                word.append(Letter(character: character, isQuoted: openQuoteColumn != nil, column: column))
                wordColumn = wordColumn ?? column
            }
        }
        if let openQuoteColumn {
            throw FilterError(column: openQuoteColumn, problem: "the quote is not closed", expected: "a second \"")
        }
        if let wordColumn { words.append((word[...], wordColumn)) }
        return words
    }

    /// Parses one word. After an optional `!`, it is a regular expression if it starts with `~`, a comparison if it
    /// contains `=`, `<` or `>`, and otherwise a text to search for, which may contain `*`.
    private func term(of word: (letters: Word, column: Int)) throws(FilterError) -> FilterTerm {
        var rest = word.letters
        let isInverse = rest.first?.is("!") == true
        if isInverse { rest = rest.dropFirst() }
        guard let first = rest.first else {
            let column = word.column + (isInverse ? 1 : 0)
            throw FilterError(column: column, problem: "nothing to search for", expected: "text, ~regex or a field")
        }
        if first.is("~") {
            return FilterTerm(isInverse: isInverse, test: .matches(try pattern(rest.dropFirst(), first)))
        }
        guard let sign = rest.firstIndex(where: { $0.is("=") || $0.is("<") || $0.is(">") }) else {
            guard rest.contains(where: { $0.is("*") }) else {
                return FilterTerm(isInverse: isInverse, test: .contains(string(rest)))
            }
            return FilterTerm(
                isInverse: isInverse, test: .matches(try wildcards(rest, at: first.column), isWildcard: true))
        }
        return FilterTerm(isInverse: isInverse, test: try comparison(rest, sign))
    }

    /// The expression for a text in which `*` stands for any characters. An error is reported at `column`.
    private func wildcards(_ letters: Word, at column: Int) throws(FilterError) -> Pattern {
        // Escape ASCII punctuation, so that the text between the wildcards matches literally.
        let parts = letters.split { $0.is("*") }.map { part in
            string(part).unicodeScalars.map { scalar -> String in
                let isLetterOrDigit = scalar.properties.isAlphabetic || scalar.properties.numericType != nil
                let needsEscape = scalar.isASCII && !isLetterOrDigit
                return needsEscape ? "\\\(scalar)" : "\(scalar)"
            }.joined()
        }
        do throws(Pattern.Invalid) {
            return try Pattern(parts.joined(separator: ".*"), [.ignoresCase, .unicode])
        } catch {
            // The text has been escaped, so only its length can make the expression invalid.
            throw FilterError(column: column, problem: error.problem, expected: "shorter text")
        }
    }

    /// Compiles the regular expression that follows `tilde`. An error is reported at the column of the invalid
    /// character.
    private func pattern(_ letters: Word, _ tilde: Letter) throws(FilterError) -> Pattern {
        let end = (letters.last?.column ?? tilde.column) + 1
        let expected = "a regular expression"
        if letters.isEmpty { throw FilterError(column: end, problem: "nothing to search for", expected: expected) }
        do throws(Pattern.Invalid) {
            return try Pattern(string(letters), [.ignoresCase, .unicode])
        } catch {
            // The error's offset is in UTF-8 bytes, so find the character that contains that byte.
            var bytes = 0
            let invalidLetter = letters.first { letter in
                bytes += letter.character.utf8.count
                return bytes > error.offset
            }
            throw FilterError(column: invalidLetter?.column ?? end, problem: error.problem, expected: expected)
        }
    }

    /// Parses a term such as `ready>=1k`. `sign` is the index of its first `=`, `<` or `>`.
    private func comparison(_ word: Word, _ sign: Int) throws(FilterError) -> FilterTerm.Test {
        let operatorRange = operatorRange(in: word, around: sign)
        let operatorText = string(word[operatorRange])
        let name = string(word[..<operatorRange.lowerBound])
        let index = try indexOfField(name, before: operatorText, column: word[word.startIndex].column)
        let kind = (fields + columns)[index].kind
        let isNumeric = kind.isNumeric
        // Every operator found above is a `FilterComparison`, so this fails only if an operator such as `<` is used on
        // a field that is not a number or a size.
        guard let comparison = FilterComparison(rawValue: operatorText), isNumeric || !comparison.isOrder else {
            throw FilterError(
                column: word[operatorRange.lowerBound].column,
                problem: "'\(name)' is not a number and cannot use '\(operatorText)'",
                expected: "= or !=")
        }
        let value = try self.value(in: word, from: operatorRange.upperBound, kind: kind)
        return .field(index, comparison, value)
    }

    /// The indices of the whole operator, which has two characters in `!=`, `<=` and `>=`.
    private func operatorRange(in word: Word, around signIndex: Int) -> Range<Int> {
        var operatorStart = signIndex
        var operatorEnd = signIndex + 1
        if word[signIndex].is("=") {
            if signIndex > word.startIndex, word[signIndex - 1].is("!") { operatorStart -= 1 }
        } else if operatorEnd < word.endIndex, word[operatorEnd].is("=") {
            operatorEnd += 1
        }
        return operatorStart..<operatorEnd
    }

    /// The index in `fields + columns` of the one called `name`. The other arguments are used only in the error.
    private func indexOfField(_ name: String, before operatorText: String, column start: Int) throws(FilterError) -> Int
    {
        let fieldNames = fields.compactMap(\.names.first).joined(separator: ", ")
        let candidates = fields + columns
        guard !name.isEmpty else {
            throw FilterError(
                column: start, problem: "no field before '\(operatorText)'",
                expected: "one of \(fieldNames), or quotes around text containing '\(operatorText)'")
        }
        guard let index = candidates.firstIndex(where: { $0.names.contains(name.lowercased()) }) else {
            let suggestion = Spelling.nearest(to: name, among: candidates.flatMap(\.names)) ?? "one of \(fieldNames)"
            throw FilterError(
                column: start, problem: "there is no field '\(name)'",
                expected: "\(suggestion), or quotes around text containing '\(operatorText)'")
        }
        return index
    }

    /// Parses the part of a term after its operator.
    private func value(in word: Word, from operatorEnd: Int, kind: FilterKind) throws(FilterError) -> FilterValue {
        let letters = word[operatorEnd...]
        guard let value = FilterValue(string(letters), kind: kind) else {
            let columnAfterOperator = word[operatorEnd - 1].column + 1
            let column = letters.first?.column ?? columnAfterOperator
            let problem = letters.isEmpty ? "no value" : "'\(string(letters))' is invalid"
            throw FilterError(column: column, problem: problem, expected: kind.expected)
        }
        return value
    }

    private func string(_ letters: Word) -> String { String(letters.map(\.character)) }
}

extension FilterValue {
    /// Parses `text` as a value of the given kind; nil if it is not valid for that kind.
    fileprivate init?(_ text: String, kind: FilterKind) {
        switch kind {
        case .text:
            guard !text.isEmpty else { return nil }
            self = .text(text)
        case .flag:
            switch text.lowercased() {
            case "yes", "true", "y": self = .flag(true)
            case "no", "false", "n": self = .flag(false)
            default: return nil
            }
        case .age:
            guard let seconds = text == "0" ? 0 : Int(secondsIn: text) else { return nil }
            self = .number(Double(seconds))
        case .number, .bytes:
            guard let number = Double(abbreviated: text, unit: kind == .bytes ? 1024 : 1000) else { return nil }
            self = .number(number)
        }
    }
}
