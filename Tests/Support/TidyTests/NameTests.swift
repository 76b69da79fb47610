import Foundation
import Testing

@Suite("the guide to the code names only what exists")
struct NameTests {
    @Test("each type, member and file of the guide is in the code")
    func guide() throws {
        let page = try #require(try TextFile.all(".md", in: "docs").first { $0.path == "docs/architecture.md" })
        let files = try ["Sources", "Tests"].flatMap { try TextFile.all(".swift", in: $0) }
        #expect(CodeIndex(files).unknownNames(in: page) == [])
    }

    @Test("a missing type, file or function is caught, and so is a member of another type")
    func planted() {
        let index = CodeIndex([
            TextFile("Sources/Shop/Till.swift", text: "struct Till { func open() {} }"),
            TextFile("Sources/Shop/Door.swift", text: "enum Door { case front, back; func lockUp() {} }"),
        ])
        let known = "`Till.open`, `Door.back`, `lockUp`, `Shop/Door.swift`, `WarrenShop`, `basic.ack`, `warren check`"
        let page = TextFile("a.md", text: known + "\n`Safe`, `Till.lockUp`, `Safe.swift`, `cashUp`")
        #expect(index.unknownNames(in: page) == ["Safe", "Till.lockUp", "Safe.swift", "cashUp"])
    }
}

/// The names that each Swift file declares or extends, and the paths of those files.
private struct CodeIndex {
    private static let declaration = LinePattern(
        #"\b(?:struct|class|enum|actor|protocol|typealias|extension|func|var|let|case) (\w+(?:(?:\.|, )\w+)*)"#)
    /// A name in backticks that has a lower-case letter and a capital. That leaves out keys, commands and AMQP's words.
    private static let mention = LinePattern(#"`((?=[^`]*[a-z])(?=[^`]*[A-Z])[\w.+/]+)`"#)

    private let namesByFile: [Set<Substring>]
    private let paths: [String]

    init(_ files: [TextFile]) {
        paths = files.map { "/\($0.path)/" }
        namesByFile = files.map { file in
            let declarations = Self.declaration.captures(in: file.lines.joined(separator: "\n"))
            return Set(declarations.flatMap { $0.split { ", .".contains($0) } })
        }
    }

    func unknownNames(in page: TextFile) -> [String] {
        page.lines.flatMap(Self.mention.captures).filter { !isDeclared($0) && !isPath($0) }
    }

    /// A member counts if it is declared in a file that declares or extends its type.
    private func isDeclared(_ name: String) -> Bool {
        let parts = name.split(separator: ".")
        return namesByFile.contains { $0.isSuperset(of: parts) }
    }

    /// Whether it is a file or a folder, or a module, which is named after its folder.
    private func isPath(_ name: String) -> Bool {
        let folder = name.trimmingPrefix("Warren")
        if paths.contains(where: { strstr($0, "/\(folder)/") != nil }) { return true }
        return FileManager.default.fileExists(atPath: TextFile.root.appending(path: name).path)
    }
}
