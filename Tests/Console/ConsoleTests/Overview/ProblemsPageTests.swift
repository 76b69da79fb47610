import Foundation
import Testing
import WarrenDiagnosis
import WarrenTestSupport

@Test("goldens: the manual's page of problems has the comment of each kind")
private func goldensOfProblems() throws {
    let root = Repository.root
    let source = try String(contentsOf: root.appending(path: ProblemsPage.sourcePath), encoding: .utf8)
    let page = ProblemsPage(source: source)
    let kinds: [String] = Problem.Kind.allCases.map(\.rawValue)
    let described: [String] = page.rows.filter(\.isComplete).map(\.kind)
    let missing = kinds.filter { !described.contains($0) }
    #expect(missing.isEmpty, "give each kind a comment that says what it means, and then '- Remedy: '")
    try expectGolden(page.text, in: root.appending(path: "docs/problems.md").standardized)
}

/// Writes `docs/problems.md` from the comments of `Problem.Kind`.
private struct ProblemsPage {
    struct Row {
        /// The text of the last `// MARK:` line before the case.
        let section: String
        let kind: String
        let meaning: String
        let remedy: String

        var isComplete: Bool { !meaning.isEmpty && !remedy.isEmpty }
    }

    static let sourcePath = "Sources/Insight/Diagnosis/Log/Cause.swift"

    private static let introduction = """
        # The kinds of problems

        <!-- ProblemsPageTests.swift writes this page: WARREN_UPDATE_GOLDENS=1 swift test --filter goldens -->

        This is the reference for [the diagnosis](diagnosis.md). A problem is a warning unless its row says otherwise.
        Warren waits longer before it reports a pause or a backlog where it has seen that one is usual.

        Warren recognizes error queues and delay queues by their settings, their bindings and their names. For example,
        `error`, `dlq` and `failed` mark an error queue, and `delay`, `retry` and `wait` mark a delay queue. It also
        knows that Celery and Dramatiq workers hold scheduled tasks, and that Symfony Messenger rejects a message after
        it has published a copy for the retry.
        """

    private static let tableHead = "| Kind | What it means | What to do |\n| --- | --- | --- |"

    let rows: [Row]

    init(source: String) {
        let lines: [String] = source.components(separatedBy: "\n").map { $0.trimmingCharacters(in: .whitespaces) }
        let fromEnum = lines.drop(while: { !$0.hasPrefix("package enum Kind:") })
        let caseLines = fromEnum.prefix(while: { !$0.hasPrefix("var ") })
        var rows: [Row] = []
        var section = ""
        var comment: [String] = []
        for line in caseLines {
            if let title = Self.rest(of: line, after: "// MARK: ") {
                section = title
            } else if let words = Self.rest(of: line, after: "/// ") {
                comment.append(words)
            } else if let declaration = Self.rest(of: line, after: "case ") {
                let parts: [String] = comment.joined(separator: " ").components(separatedBy: " - Remedy: ")
                let remedy = parts.count == 2 ? parts[1] : ""
                let kind = Self.rawValue(in: declaration)
                rows.append(Row(section: section, kind: kind, meaning: parts[0], remedy: remedy))
                comment = []
            }
        }
        self.rows = rows
    }

    var text: String {
        var lines = [Self.introduction]
        var section = ""
        for row in rows {
            if row.section != section { lines.append("\n## \(row.section)\n\n\(Self.tableHead)") }
            section = row.section
            lines.append("| `\(row.kind)` | \(row.meaning) | \(row.remedy) |")
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// Nil if the line does not begin with the prefix.
    private static func rest(of line: String, after prefix: String) -> String? {
        line.hasPrefix(prefix) ? String(line.dropFirst(prefix.count)) : nil
    }

    /// The declaration is either a name, or a name with a raw value in quotes.
    private static func rawValue(in declaration: String) -> String {
        let parts: [String] = declaration.components(separatedBy: "\"")
        return parts.count > 1 ? parts[1] : declaration
    }
}
