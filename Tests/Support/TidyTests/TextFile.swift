import Foundation
import WarrenTestSupport

/// A text file of the repository.
struct TextFile {
    static let root = Repository.root.resolvingSymlinksInPath()

    /// From the top of the repository, such as `docs/install.md`.
    let path: String
    let lines: [String]

    init(_ path: String, text: String) {
        self.path = path
        lines = text.components(separatedBy: "\n")
    }

    /// The files with an ending in and below a folder. Hidden folders, such as `.build`, are left out.
    static func all(_ ending: String, in folder: String = "") throws -> [TextFile] {
        let url = root.appending(path: folder)
        let names = try FileManager.default.contentsOfDirectory(atPath: url.path).filter { !$0.hasPrefix(".") }
        return try names.sorted().flatMap { name -> [TextFile] in
            let path = folder.isEmpty ? name : folder + "/" + name
            let item = url.appending(path: name)
            if try item.resourceValues(forKeys: [.isDirectoryKey]).isDirectory == true {
                return try all(ending, in: path)
            }
            return name.hasSuffix(ending) ? [TextFile(path, text: try String(contentsOf: item, encoding: .utf8))] : []
        }
    }
}

/// A regular expression with one group. Foundation's: Swift's own takes a hundred times as long here.
struct LinePattern: @unchecked Sendable {
    // Matching does not change the expression, so that it can be shared.
    private let expression: NSRegularExpression

    init(_ pattern: String) {
        do { expression = try NSRegularExpression(pattern: pattern) } catch { preconditionFailure("\(error)") }
    }

    /// The group of each match.
    func captures(in line: String) -> [String] {
        let text = line as NSString
        return expression.matches(in: line, range: NSRange(location: 0, length: text.length)).map {
            text.substring(with: $0.range(at: 1))
        }
    }
}
