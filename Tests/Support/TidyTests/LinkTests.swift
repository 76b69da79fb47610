import Foundation
import Testing

@Suite("the manual holds together")
struct LinkTests {
    @Test("every relative link leads to a file, and to a heading if it names one")
    func links() throws {
        let pages = try TextFile.all(".md")
        try #require(pages.contains { $0.path == "docs/architecture.md" })
        #expect(brokenLinks(in: pages) == [])
    }

    @Test(
        "an index links to every file of its folder",
        arguments: [("README.md", "docs", ".md"), ("docs/findings/README.md", "docs/findings", ".sh")])
    func index(path: String, folder: String, ending: String) throws {
        let index = try #require(try TextFile.all(".md").first { $0.path == path })
        let listed = index.links.map { index.target(of: $0).path } + [index.path]
        #expect(try TextFile.all(ending, in: folder).map(\.path).filter { !listed.contains($0) } == [])
    }

    @Test("a link to a missing file or heading is caught")
    func planted() {
        let text = """
            # What's `new`, here?
            [a](#whats-new-here) [b](../b.md#twice-1) [c](../../Package.swift) [d](https://example.org/#x)
            [e](b.md) [f](../b.md#once) [two
            lines](#comment)
            ```sh
            # comment [g](in-code.md)
            ```
            """
        let pages = [TextFile("docs/x/a.md", text: text), TextFile("docs/b.md", text: "# Twice\n## Twice")]
        #expect(brokenLinks(in: pages) == ["b.md", "../b.md#once", "#comment"].map { "docs/x/a.md: " + $0 })
    }

    private func brokenLinks(in pages: [TextFile]) -> [String] {
        pages.flatMap { page in
            page.links.filter { link in
                let (path, anchor) = page.target(of: link)
                if let target = pages.first(where: { $0.path == path }) {
                    return anchor.map { !target.anchors.contains($0) } ?? false
                }
                return !FileManager.default.fileExists(atPath: TextFile.root.appending(path: path).path)
            }
            .map { "\(page.path): \($0)" }
        }
    }
}

extension TextFile {
    private static let link = LinePattern(#"\]\((?!\w+:)([^)\s]+)"#)
    private static let heading = LinePattern(#"^#+ +(.*)"#)

    /// The lines outside blocks of code.
    private var prose: [String] {
        var isCode = false
        return lines.filter { line in
            if line.drop(while: \.isWhitespace).hasPrefix("```") { isCode.toggle() }
            return !isCode
        }
    }

    /// The links without a scheme, as they are written.
    fileprivate var links: [String] { prose.flatMap(Self.link.captures) }

    /// The names that GitHub gives to the headings.
    fileprivate var anchors: [String] {
        let names = prose.flatMap(Self.heading.captures).map { heading in
            heading.lowercased().replacing(" ", with: "-").filter { $0.isLetter || $0.isNumber || "-_".contains($0) }
        }
        return names.enumerated().map { place, name in
            let earlier = names[..<place].count { $0 == name }
            return earlier == 0 ? name : "\(name)-\(earlier)"
        }
    }

    /// Where a link of this file leads: a path from the top of the repository, and the part behind `#`.
    fileprivate func target(of link: String) -> (path: String, anchor: String?) {
        let parts = link.components(separatedBy: "#")
        var steps = path.split(separator: "/")
        if !parts[0].isEmpty { steps.removeLast() }
        for step in parts[0].split(separator: "/") where step != "." {
            if step == "..", !steps.isEmpty { steps.removeLast() } else { steps.append(step) }
        }
        return (steps.joined(separator: "/"), parts.dropFirst().first)
    }
}
