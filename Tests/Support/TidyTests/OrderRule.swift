import Foundation

/// Finds iteration over dictionaries and sets. Their order differs from run to run, so a seed would not replay.
/// A heuristic: it goes by the names that the module declares with such a type.
///
/// A line is fine when it sorts, or when it or the line above carries a comment `order-free: why`.
enum OrderRule {
    /// Each violation in the files of one module, as `path:line: name`.
    static func violations(in files: [TextFile]) -> [String] {
        // Other files cannot see private names, nor names that are local to a function.
        let shared = files.flatMap(code).filter { !$0.hasPrefix("     ") && hidden.captures(in: $0).isEmpty }
        let unordered = names(in: shared, typed, made)
        return files.flatMap { file -> [String] in
            let code = code(of: file)
            // A name that the file declares with another type is not the dictionary of the same name elsewhere.
            let suspects = unordered.subtracting(names(in: code, declared).subtracting(names(in: code, typed, made)))
            return code.indices.compactMap { number -> String? in
                guard let name = names(in: [code[number]], loops, walks).intersection(suspects).min() else {
                    return nil
                }
                let next = code.dropFirst(number + 1).first?.trimmingCharacters(in: .whitespaces) ?? ""
                let sortsOnNextLine = next.hasPrefix(".") && next.contains("sorted")
                let sorts = code[number].contains("sorted") || sortsOnNextLine
                let isExcused = file.lines[max(number - 1, 0)...number].contains { $0.contains("order-free:") }
                return sorts || isExcused ? nil : "\(file.path):\(number + 1): \(name)"
            }
        }
    }

    private static let hidden = LinePattern(#"\b(private|fileprivate|func|init)\b(?!\()"#)
    private static let loops = LinePattern(
        #"\bfor\s+(?:case\s+)?.+?\s+in\s+(?:[\w.?!]+\.)?(\w+)(?:\.(?:keys|values))?\s*(?:\{|where|$)"#)
    private static let walks = LinePattern(
        #"(\w+)[?!]?\.(?:(?:keys|values)\.?\b|(?:forEach|map|flatMap|compactMap|compactMapValues|filter|reduce"#
            + #"|first|enumerated|prefix|lazy|popFirst|randomElement|min|max|joined)\b)"#)
    private static let typed = LinePattern(
        #"(?:\b(?:var|let)\s+)?(\w+)\s*:\s*(?:inout\s+)?(?:\[[^\[\]]*:[^=]*\]|Set<|Dictionary<)"#)
    private static let made = LinePattern(
        #"\b(?:var|let)\s+(\w+)\s*=\s*(?:\[[^\[\]:]+:.*\]\(|Set[<(]|Dictionary[<(]|NameTable<)"#)
    private static let declared = LinePattern(#"\b(?:var|let)\s+(\w+)\b"#)

    /// The lines without their comments.
    private static func code(of file: TextFile) -> [String] {
        file.lines.map { $0.hasPrefix("//") ? "" : $0.components(separatedBy: " //")[0] }
    }

    private static func names(in lines: [String], _ patterns: LinePattern...) -> Set<String> {
        Set(lines.flatMap { line in patterns.flatMap { $0.captures(in: line) } })
    }
}
