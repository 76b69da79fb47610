import WarrenManagementModel
import WarrenPattern

/// The findings that a user has accepted, one per line: a rule, then optionally a name, then optionally `in` and a
/// vhost. In each of them `*` stands for any text.
///
/// ```text
/// # Old prices are worthless.
/// message-expiry prices.*
/// * * in staging
/// ```
package struct IgnoreList: Sendable {
    /// An invalid line in an ignore file.
    package struct Problem: Error, Hashable, CustomStringConvertible {
        /// The line's number, what is wrong with it, and what to do.
        package let description: String
    }

    private struct Entry {
        let line: Int
        let rules: Set<Rule>
        let name: Glob
        let vhost: Glob
    }

    private var entries: [Entry] = []

    /// Reads the text of a file. Empty lines, and lines that begin with `#`, are skipped.
    /// - Throws: If a line names no known rule or has another form.
    package init(_ text: String) throws(Problem) {
        for (line, content) in zip(1..., text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)) {
            var words = content.split(whereSeparator: \.isWhitespace)[...]
            guard let rulePattern = words.popFirst(), !rulePattern.hasPrefix("#") else { continue }
            let rules = Set(Rule.allCases.filter { Glob(rulePattern).matches($0.rawValue) })
            guard !rules.isEmpty else {
                throw Problem(description: "line \(line): there is no rule '\(rulePattern)'; see --list-rules")
            }
            let (name, vhost) = Self.nameAndVhost(in: words)
            entries.append(Entry(line: line, rules: rules, name: name, vhost: vhost))
        }
    }

    /// Parses the words after the rule, such as `orders.* in shop`. A part that is missing matches everything.
    private static func nameAndVhost(in words: ArraySlice<Substring>) -> (name: Glob, vhost: Glob) {
        // The last "in" that is followed by another word separates the name from the vhost.
        let indexOfIn = words.dropLast().lastIndex(of: "in")
        let name = words[..<(indexOfIn ?? words.endIndex)]
        let vhost = indexOfIn.map { words[($0 + 1)...] } ?? []
        func glob(_ words: ArraySlice<Substring>) -> Glob {
            Glob(words.isEmpty ? "*" : words.joined(separator: " "))
        }
        return (glob(name), glob(vhost))
    }

    /// Ignores nothing.
    package init() {}

    /// Returns the findings that no line matches, and the numbers of the lines that match no finding.
    func apply(to findings: [Finding]) -> (kept: [Finding], unused: [Int]) {
        var usedLines: Set<Int> = []
        let keptFindings = findings.filter { finding in
            let id = finding.subject.id
            let matchingEntries = entries.filter {
                $0.rules.contains(finding.rule) && $0.name.matches(id.name) && $0.vhost.matches(id.vhost)
            }
            usedLines.formUnion(matchingEntries.map(\.line))
            return matchingEntries.isEmpty
        }
        return (keptFindings, entries.map(\.line).filter { !usedLines.contains($0) })
    }
}
