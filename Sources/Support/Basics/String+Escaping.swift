/// A name as it must be written for another program to read it as text.
///
/// All of these go by Unicode scalar. A quotation mark with a combining accent is one `Character`, which equals no
/// quotation mark, but other programs still see one.
extension String {
    /// The text with each scalar replaced for which `replacement` returns one.
    package func replacingScalars(_ replacement: (Unicode.Scalar) -> String?) -> String {
        var result = ""
        for scalar in unicodeScalars {
            if let text = replacement(scalar) { result += text } else { result.unicodeScalars.append(scalar) }
        }
        return result
    }

    /// Whether ``shellWord`` gives exactly this text. A shell drops a zero byte, and the line breaks at the end of
    /// what `printf` writes.
    package var fitsShellWord: Bool { !utf8.contains(0) && utf8.last != UInt8(ascii: "\n") }

    /// One argument for a POSIX shell, without a character that is invisible or controls a terminal.
    package var shellWord: String {
        let isPlain = unicodeScalars.allSatisfy { $0.isASCIIAlphanumeric || $0.isOne(of: "-_./:@") }
        if isPlain, !isEmpty { return self }
        if unicodeScalars.allSatisfy({ $0.visible == $0 }) {
            return "'" + replacingScalars { $0 == "'" ? #"'\''"# : nil } + "'"
        }
        let format = replacingScalars { scalar in
            scalar.isASCIIAlphanumeric ? nil : scalar.utf8.map(\.octalEscape).joined()
        }
        return "\"$(printf '\(format)')\""
    }

    /// One cell of comma-separated values (RFC 4180). A text that a spreadsheet would take for a formula gets an
    /// apostrophe in front (OWASP, "CSV Injection").
    package var csvCell: String {
        let text = replacingScalars { scalar in
            let isControl = scalar.properties.generalCategory == .control || scalar.properties.isBidiControl
            return isControl && !scalar.isOne(of: "\t\n") ? String(scalar.visible) : nil
        }
        let beginsLikeFormula = text.unicodeScalars.first { $0 != " " }?.isOne(of: "=+-@\t\n＝＋－＠") ?? false
        let isNumber = unicodeScalars.allSatisfy { $0.isOne(of: "0123456789-+.e") } && Double(self) != nil
        let cell = beginsLikeFormula && !isNumber ? "'" + text : text
        guard cell.unicodeScalars.contains(where: { $0.isOne(of: ",;\"\t\n") }) else { return cell }
        return "\"" + cell.replacingScalars { $0 == "\"" ? "\"\"" : nil } + "\""
    }

    /// The ``visible`` text for a line or a table of Markdown, in which it makes no link, picture, emphasis or block.
    package var markdownEscaped: String {
        let scalars = Array(visible.unicodeScalars)
        let blockMarkerIndex = Self.indexOfBlockMarker(in: scalars)
        var result = ""
        for (index, scalar) in scalars.enumerated() {
            // An underscore inside a word is no emphasis, and names have many.
            let isInsideWord =
                scalars.indices.dropFirst().dropLast().contains(index) && scalars[index - 1].isASCIIAlphanumeric
                && scalars[index + 1].isASCIIAlphanumeric
            let isMarkup = scalar.isOne(of: #"\`*[]<|&~$"#) || (scalar == "_" && !isInsideWord)
            if isMarkup || index == blockMarkerIndex { result += "\\" }
            result.unicodeScalars.append(scalar)
        }
        return result
    }

    /// The place of the sign that would make a line a quotation, a heading, a list or a rule (CommonMark §4, §5).
    private static func indexOfBlockMarker(in scalars: [Unicode.Scalar]) -> Int? {
        let firstWord = scalars.drop { $0 == " " }.prefix { $0 != " " }
        guard let first = firstWord.first else { return nil }
        if first == ">" || firstWord.allSatisfy({ $0.isOne(of: "#+-=") }) { return firstWord.startIndex }
        let afterNumber = firstWord.drop { $0.isOne(of: "0123456789") }
        let isListNumber = firstWord.count > 1 && (afterNumber == ["."] || afterNumber == [")"])
        return isListNumber ? afterNumber.startIndex : nil
    }

    /// The value of a label in Prometheus's text format, with its quotation marks. An invisible character is spelled
    /// like `\u{200B}`, so that different names stay different.
    package var prometheusLabel: String {
        let hasOwnSpelling = utf8.contains(#"\u{"#.utf8)
        let spelled = replacingScalars { scalar in
            let needsSpelling = scalar.visible != scalar || (scalar == "\\" && hasOwnSpelling)
            return needsSpelling ? "\\u{\(String(scalar.value, radix: 16, uppercase: true))}" : nil
        }
        return "\"" + spelled.replacingScalars { $0.isOne(of: "\\\"") ? "\\\($0)" : nil } + "\""
    }
}

extension Unicode.Scalar {
    fileprivate func isOne(of scalars: String) -> Bool { scalars.unicodeScalars.contains(self) }

    fileprivate var isASCIIAlphanumeric: Bool {
        switch self {
        case "a"..."z", "A"..."Z", "0"..."9": true
        default: false
        }
    }
}

extension UInt8 {
    fileprivate var octalEscape: String { "\\\(self >> 6)\(self >> 3 & 7)\(self & 7)" }
}
