package import Foundation
import WarrenBasics
package import WarrenFiles
package import Yams

/// A YAML file that reports errors with their line and field.
package struct YAMLFile {
    /// How many mappings may be merged into one with `<<`. Aliases could otherwise multiply without bounds.
    private static let maxMerges = 100

    /// What error messages call the file, usually its path.
    package let name: String
    /// `nil` for an empty file.
    package let root: Node?

    /// One key of a YAML mapping with its value. `name` is the key as text.
    package struct Field {
        package var name: String
        package var key: Node
        package var value: Node
    }

    /// Parses the text. `name` identifies the file in errors.
    /// - Throws: If the text is not YAML, or has a field twice.
    package init(_ text: String, name: String) throws(FileError) {
        self.name = name
        do {
            root = try Yams.compose(yaml: text)
        } catch {
            throw Self.syntaxError(error, in: name)
        }
    }

    /// The directory of the user's configuration: `$XDG_CONFIG_HOME/warren`, by default `~/.config/warren`
    /// (https://specifications.freedesktop.org/basedir-spec/latest/); `nil` if there is no home directory.
    package static func folder(_ environment: [String: String]) -> URL? {
        // The specification says that a relative path must be ignored.
        let config = environment["XDG_CONFIG_HOME"].flatMap { $0.hasPrefix("/") ? URL(filePath: $0) : nil }
        let home = environment["HOME"].map { URL(filePath: $0).appending(path: ".config") }
        return (config ?? home)?.appending(path: "warren")
    }

    /// The fields of a mapping in the order of the file, followed by those that it merges with `<<` and does not set
    /// itself. `path` (such as "notify") and `expected` (a description of the valid fields) are used only in the error.
    ///
    /// - Throws: If the node is not a mapping.
    package func fields(of node: Node, at path: String?, expected: String) throws(FileError) -> [Field] {
        var fields: [Field] = []
        var pending = [node]
        var mergeCount = 0
        while let next = pending.popLast() {
            guard let mapping = next.mapping else { throw error(next, path, "fields are expected here: \(expected)") }
            for (key, value) in mapping {
                guard key.scalar?.string == "<<", key.scalar?.style == .plain else {
                    fields.append(Field(name: key.scalar?.string ?? "", key: key, value: value))
                    continue
                }
                let mergedNodes = value.sequence.map(Array.init) ?? [value]
                mergeCount += mergedNodes.count
                guard mergeCount <= Self.maxMerges else {
                    throw error(key, path, "at most \(Self.maxMerges) mappings can be merged")
                }
                pending += mergedNodes.reversed()
            }
        }
        return fields.uniqued(on: \.name)
    }

    /// The fields of a mapping by their names.
    ///
    /// - Throws: If the node is not a mapping, or has a field that is not allowed.
    package func fields(of node: Node, at path: String?, allowed: [String]) throws(FileError) -> [String: Node] {
        let names = allowed.joined(separator: ", ")
        var nodesByName: [String: Node] = [:]
        for field in try fields(of: node, at: path, expected: names) {
            guard allowed.contains(field.name) else {
                let fieldPath = [path, field.name].compactMap { $0 }.joined(separator: ".")
                throw error(field.key, fieldPath, "there is no such field; the fields are \(names)")
            }
            nodesByName[field.name] = field.value
        }
        return nodesByName
    }

    /// The texts of a scalar or of a list of scalars; `nil` for any other node, or if a text is empty.
    package func texts(of node: Node) -> [(text: String, node: Node)]? {
        let nodes = node.sequence.map(Array.init) ?? [node]
        var texts: [(text: String, node: Node)] = []
        for node in nodes {
            guard let text = node.scalar?.string, !text.isEmpty else { return nil }
            texts.append((text, node))
        }
        return texts
    }

    /// The names in a list, or a single name; nil as for ``texts(of:)``.
    ///
    /// - Throws: If the node looks like a list without its brackets.
    package func names(of node: Node, at path: String) throws(FileError) -> [String]? {
        if let scalar = node.scalar, scalar.style == .plain, scalar.string.contains(",") {
            throw error(node, path, "put several names in brackets, as in [a, b], and a name with a comma in quotes")
        }
        return texts(of: node)?.map(\.text)
    }

    /// A time such as `5`, `0.5s` or `2m`, in seconds.
    ///
    /// - Throws: If the node is no time, or the time is outside `range`.
    package func seconds(_ node: Node, at path: String, in range: ClosedRange<Double>) throws(FileError) -> Double {
        let text = node.scalar?.string ?? ""
        let number = Double(text.hasSuffix("s") ? text.dropLast() : text[...])
        guard let seconds = number ?? Int(secondsIn: text).map(Double.init), range.contains(seconds) else {
            throw error(node, path, String(format: "use %g to %g seconds", range.lowerBound, range.upperBound))
        }
        return seconds
    }

    /// The value of a Boolean field; false if the field is missing. `path` names the field in the error.
    ///
    /// - Throws: If the value is neither true nor false.
    package func flag(_ node: Node?, at path: String) throws(FileError) -> Bool {
        guard let node else { return false }
        guard let value = node.bool else { throw error(node, path, "use true or false") }
        return value
    }

    package func error(_ node: Node, _ field: String?, _ reason: String) -> FileError {
        FileError(file: name, line: node.mark?.line, field: field, reason: reason)
    }

    private static func syntaxError(_ error: any Error, in file: String) -> FileError {
        switch error as? YamlError {
        case .scanner(_, let problem, let mark, _), .parser(_, let problem, let mark, _),
            .composer(_, let problem, let mark, _):
            FileError(file: file, line: mark.line, reason: "not YAML: \(problem)")
        case .duplicatedKeysInMapping(let duplicates, let context):
            FileError(
                file: file, line: context.mark.line, field: duplicates.first, reason: "this field appears twice")
        default:
            FileError(file: file, reason: "not YAML: \(error)")
        }
    }
}
