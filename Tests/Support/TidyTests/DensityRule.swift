import Foundation

/// Finds two kinds of statement that hold more than one idea: tuple assignments and chained ternaries.
///
/// It reads text that `swift format` has laid out, so an operator has a space on each side.
enum DensityRule {
    /// Each statement such as `(a, b) = (x, y)`, as `path:line`. A swap is fine: its right side reads what its left side assigns.
    static func tupleAssignments(in file: TextFile) -> [String] {
        statements(in: file, containing: ") =").filter { assignsUnrelatedValues($0.code) }.map(\.place)
    }

    /// Each ternary that is a branch of another one, as `path:line`.
    static func chainedTernaries(in file: TextFile) -> [String] {
        statements(in: file, containing: " ? ").filter { chainsTernaries($0.code) }.map(\.place)
    }

    private static let tupleOnLeft = LinePattern(#"(?<![\w>?!\])])\(([^()]+,[^()]+\) = +(?:try )?\(.*)"#)

    /// The tuple on the left is a type or a pattern, as in `let size: (Int, Int) = (1, 2)` and `if case (1, 2) = (x, y)`.
    private static let typeOrPatternOnLeft = LinePattern(#"((?:let|var) \w+: |case )\([^()]+\) = "#)

    private static func assignsUnrelatedValues(_ code: String) -> Bool {
        guard typeOrPatternOnLeft.captures(in: code).isEmpty else { return false }
        return tupleOnLeft.captures(in: code).contains { assignment in
            let sides = assignment.components(separatedBy: ") = ")
            guard beginsWithTuple(sides[1]) else { return false }
            let valuesRead = Set(sides[1].split { " ,()".contains($0) })
            return sides[0].components(separatedBy: ", ").allSatisfy { !valuesRead.contains($0[...]) }
        }
    }

    /// Whether the first pair of parentheses has a comma directly inside it.
    private static func beginsWithTuple(_ code: String) -> Bool {
        var depth = 0
        for character in code.drop(while: { $0 != "(" }) {
            if "([{".contains(character) { depth += 1 }
            if ")]}".contains(character) { depth -= 1 }
            if depth == 0 { return false }
            if depth == 1, character == "," { return true }
        }
        return false
    }

    private static func chainsTernaries(_ code: String) -> Bool {
        // For each open bracket, whether the expression directly inside it is a branch of a ternary.
        var isInBranch = [false]
        var before = ""
        for character in code {
            defer { before = String(before.suffix(2)) + [character] }
            let level = isInBranch.count - 1
            switch character {
            case "(", "[", "{":
                let isWholeBranch = character == "(" && [" ? ", " : "].contains(before)
                isInBranch.append(isWholeBranch && isInBranch[level])
            case ")", "]", "}":
                isInBranch.removeLast()
                if isInBranch.isEmpty { isInBranch = [false] }
            case ",", ";":
                isInBranch[level] = false
            case " " where before.hasSuffix(" ?"):
                if isInBranch[level] { return true }
                isInBranch[level] = true
            default: break
            }
        }
        return false
    }

    /// The statements that contain a text. Each is joined into one line, without its comment and the text of its string literals.
    private static func statements(in file: TextFile, containing text: String) -> [(place: String, code: String)] {
        var statements: [(line: Int, code: String)] = []
        for (index, line) in file.lines.enumerated() {
            let start = line.utf8.drop { $0 == UInt8(ascii: " ") }
            let isBranch = start.starts(with: "? ".utf8) || start.starts(with: ": ".utf8)
            if let last = statements.indices.last, isBranch || statements[last].code.hasSuffix(" =") {
                statements[last].code += " " + String(decoding: start, as: UTF8.self)
            } else {
                statements.append((index + 1, line))
            }
        }
        return statements.filter { strstr($0.code, text) != nil }
            .map { ("\(file.path):\($0.line)", withoutText($0.code)) }
    }

    /// Removes the comment and the text of string literals. Interpolated expressions stay, with their parentheses.
    private static func withoutText(_ line: String) -> String {
        var code = ""
        // The quotes and parentheses that are open.
        var open: [Character] = []
        var rest = line[...]
        while let character = rest.popFirst() {
            if open.last == "\"" {
                if character == "\"" { open.removeLast() }
                if character == "\\", rest.popFirst() == "(" {
                    open.append("(")
                    code += "_("
                }
            } else if character == "/", rest.first == "/" {
                break
            } else {
                if character == "\"" || character == "(" { open.append(character) }
                if character == ")" { _ = open.popLast() }
                code.append(character)
            }
        }
        return code
    }
}
