import Foundation
import Testing

/// The manifest also gives each target its indirect dependencies, so neither the compiler nor SwiftPM refuses to import those.
@Suite("a target imports only what Package.swift lists for it")
struct ImportTests {
    @Test("each import of a module or a test is listed")
    func repository() throws {
        let manifest = try #require(try TextFile.all("Package.swift").first { $0.path == "Package.swift" })
        let files = try ["Sources", "Tests"].flatMap { try TextFile.all(".swift", in: $0) }
        #expect(ListedImports(manifest).unlisted(in: files) == [])
    }

    @Test("an indirect import is caught, and so is a module that the manifest does not have")
    func planted() {
        let manifest = TextFile(
            "Package.swift", text: #"module(\#n"Shop/Till", ["Basics", "NIOCore"]), test("Shop/TillTests", ["Till"])"#)
        let files = [
            TextFile(
                "Sources/Shop/Till/A.swift",
                text: "import Foundation\npackage import WarrenBasics\nimport NIOCore\nimport NIOPosix"),
            TextFile(
                "Tests/Shop/TillTests/B.swift", text: "@testable import WarrenTill\n@testable import WarrenBasics"),
            TextFile("Sources/Shop/Door/C.swift", text: "import WarrenBasics"),
        ]
        #expect(
            ListedImports(manifest).unlisted(in: files) == [
                "A.swift: NIOPosix", "B.swift: WarrenBasics", "C.swift: WarrenBasics",
            ])
    }
}

private struct ListedImports {
    private static let toolchainModules: Set = [
        "Darwin", "Dispatch", "Foundation", "FoundationEssentials", "Glibc", "Musl", "Synchronization", "System",
        "Testing",
    ]
    /// A call of `module` or `test`, or the target of the program, from its path or name to the end of its list.
    private static let target = LinePattern(
        #"(?:\b(?:module|test)\(\s*|name: (?="warren",\s*dependencies))("[^\]]*)\]"#)
    private static let string = LinePattern(#""([^"]*)""#)
    private static let importLine = LinePattern(
        #"^\s*(?:[@\w]+ )*import (?:(?:struct|class|enum|func|var) )?(\w+)[\w.]*$"#)

    /// By the target's folder within `Sources` or `Tests`.
    private var namesByFolder: [String: [String]] = [:]

    init(_ manifest: TextFile) {
        for strings in Self.target.captures(in: manifest.lines.joined(separator: "\n")).map(Self.string.captures) {
            namesByFolder[strings[0] + "/"] = Array(strings.dropFirst())
        }
    }

    /// The tools are left out, because they are not part of every build.
    func unlisted(in files: [TextFile]) -> [String] {
        files.filter { !$0.path.hasPrefix("Tests/Tools/") }.flatMap { file in
            let parts = file.path.split(separator: "/")
            let path = parts.dropFirst().joined(separator: "/")
            let listed = namesByFolder.first { path.hasPrefix($0.key) }?.value ?? []
            let allowed = Self.toolchainModules.union(listed).union(listed.map { "Warren" + $0 })
            let imports = file.lines.filter { $0.contains("import ") }.flatMap(Self.importLine.captures)
            return imports.filter { !allowed.contains($0) }.map { "\(parts.last ?? ""): \($0)" }
        }
    }
}
