package import WarrenPattern

/// The part of a filter that a broker can apply itself: a text or a regular expression for names, ignoring letter case.
package struct ServerNameFilter: Hashable, Sendable {
    /// An empty string matches every name.
    package let text: String
    package let isRegex: Bool

    package init(text: String = "", isRegex: Bool = false) {
        self.text = text
        self.isRegex = isRegex
    }
}

extension Filter {
    /// The part of the filter that the server applies to all names before it paginates. Comparisons of fields are
    /// applied locally, and so are expressions that are not ``Pattern/isPlain``.
    ///
    /// A single text is sent unchanged. Several terms become one expression of lookaheads, which RabbitMQ and
    /// Warren understand.
    package var serverPart: ServerNameFilter {
        let terms = terms.filter(\.goesToServer)
        if terms.count == 1, !terms[0].isInverse {
            switch terms[0].test {
            case .contains(let text): return ServerNameFilter(text: text)
            case .matches(let pattern, _): return ServerNameFilter(text: pattern.portableText, isRegex: true)
            case .field: break
            }
        }
        guard !terms.isEmpty else { return ServerNameFilter() }
        return ServerNameFilter(text: terms.reduce("^") { $0 + $1.lookahead }, isRegex: true)
    }

    /// Whether a part of the filter applies only to the loaded rows. The list must then show how many rows it checked.
    package var hasLocalPart: Bool { !terms.allSatisfy(\.goesToServer) }
}

extension FilterTerm {
    fileprivate var goesToServer: Bool {
        switch test {
        case .contains: true
        case .matches(let pattern, _): pattern.isPlain
        case .field: false
        }
    }

    /// The term as a lookahead of a regular expression: `(?=.*text)`, or `(?!.*text)` if it is inverted.
    fileprivate var lookahead: String {
        let opening = isInverse ? "(?!" : "(?="
        switch test {
        case .contains(let text): return "\(opening).*\(Self.escaped(text)))"
        case .matches(let pattern, _): return "\(opening).*(?:\(pattern.portableText)))"
        case .field: return ""
        }
    }

    /// The text with a backslash before each character that is special in a regular expression.
    private static func escaped(_ text: String) -> String {
        var result = ""
        for character in text {
            if #"\^$.|?*+()[]{}"#.contains(character) { result.append("\\") }
            result.append(character)
        }
        return result
    }
}

extension Pattern {
    /// Whether the pattern is safe to send to a server, on its own or as part of a longer pattern.
    ///
    /// A plain pattern is fast to match, because it has at most two repetitions and no repetition or alternation inside
    /// a repeated group. It has no backreference, verb, comment or quoting, which could affect the other parts.
    package var isPlain: Bool { (try? Self.plain?.matches(portableText)) == true }

    /// Matches the source text of a plain pattern. `letter` is one character, escape or character class. `unit` is a
    /// letter or a simple group of letters, which may be repeated. `once` is any token that is not repeated.
    private static let plain = try? Pattern(
        #"""
        (?x) ^ (?: (?&once)*+ (?&unit) (?: [*+?] | \{[\d,]+\} ) [?+]?+ ){0,2} (?&once)*+ \z
        (?(DEFINE)
            (?<letter> \\[^1-9cgkQ] | \[ \^?+ \]?+ (?: \\[^cQ] | \[:\^?\w+:\] | [^\]\\] )*+ \] | [^\\\[()|*+?{] )
            (?<unit> (?> (?&letter) | \( (?:\?:)? (?&letter)*+ \) ) )
            (?<once> (?> (?&unit) | \( (?: \? (?: [:=!>] | <[=!] | [-ims]+[:)] ) )? | [)|] ) (?![*+?{]) )
        )
        """#)
}
