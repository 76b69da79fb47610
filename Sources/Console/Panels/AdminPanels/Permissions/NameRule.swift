import WarrenManagementModel

/// Describes one of a permission's regular expressions in plain words.
struct NameRule {
    let expression: String

    init(_ expression: String) { self.expression = expression }

    var allowsAll: Bool { [".*", "^.*", ".*$", "^.*$", "^"].contains(expression) }
    var allowsNone: Bool { expression.isEmpty || expression == "^$" }

    /// Describes what the rule allows, such as `all names` or `names that begin with "app."`. `things` is the plural
    /// noun for what is matched. An expression that is too complex to describe is shown as it is.
    func words(_ things: String = "names") -> String {
        if allowsAll { return "all \(things)" }
        if allowsNone { return "no \(things)" }
        let parts = expression.split(separator: "|", omittingEmptySubsequences: false).map(Self.describe)
        guard !parts.contains(nil) else { return "\(things) that match \(expression)" }
        return "\(things) that " + parts.compactMap { $0 }.joined(separator: " or ")
    }

    /// Describes one `|` alternative of an expression; nil unless it is literal text, with or without anchors.
    private static func describe(_ alternative: Substring) -> String? {
        var rest = alternative
        let isAtStart = rest.hasPrefix("^")
        // A final ".*$" matches any ending, so it does not anchor the text.
        let isAtEnd = rest.hasSuffix("$") && !rest.hasSuffix(".*$")
        if isAtStart { rest.removeFirst() }
        if rest.hasSuffix("$") { rest.removeLast() }
        if rest.hasSuffix(".*") { rest.removeLast(2) }
        guard let text = literal(rest), !text.isEmpty else { return nil }
        let verb =
            switch (isAtStart, isAtEnd) {
            case (true, true): "equal"
            case (true, false): "begin with"
            case (false, true): "end with"
            case (false, false): "contain"
            }
        return "\(verb) \"\(text)\""
    }

    /// The text that an expression matches literally, with escapes removed; nil if it uses any regex operator.
    private static func literal(_ expression: Substring) -> String? {
        var text = ""
        var isEscaped = false
        for character in expression {
            // A letter or a digit after a backslash is a character class or a back reference.
            let isAlphanumeric = character.isLetter || character.isNumber
            let isSpecial = isEscaped ? isAlphanumeric : "^$.?*+()[]{}".contains(character)
            if isSpecial { return nil }
            let startsEscape = !isEscaped && character == "\\"
            if !startsEscape { text.append(character) }
            isEscaped = startsEscape
        }
        return isEscaped ? nil : text
    }
}

extension PermissionInfo {
    /// What the permission allows, worded to follow the user's name: "may declare …".
    var words: String {
        let configureRule = NameRule(configure)
        let writeRule = NameRule(write)
        let readRule = NameRule(read)
        let rules = [configureRule, writeRule, readRule]
        if rules.allSatisfy(\.allowsAll) { return "may declare, write and read every queue and exchange" }
        if rules.allSatisfy(\.allowsNone) { return "may connect, and do nothing else" }
        return "may declare \(configureRule.words()), write to \(writeRule.words()), and read from \(readRule.words())"
    }

}
