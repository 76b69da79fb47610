package import Foundation
package import Yams

/// A YAML file that reports errors with their line and field.
package struct YAMLFile {
    /// The maximum size of a configuration file, in bytes.
    package static let maxSize = 1 << 20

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

    /// The text of a file of at most ``maxSize`` bytes.
    ///
    /// - Throws: If the file cannot be read, is larger, or is not UTF-8.
    package static func text(of file: URL) throws(FileError) -> String {
        let path = file.path(percentEncoded: false)
        let data: Data
        do {
            let handle = try FileHandle(forReadingFrom: file)
            defer { try? handle.close() }
            data = try handle.read(upToCount: maxSize + 1) ?? Data()
        } catch {
            throw FileError(file: path, reason: "the file cannot be read: \(error.systemReason)")
        }
        guard data.count <= maxSize else {
            throw FileError(file: path, reason: "the file is larger than \(maxSize) bytes")
        }
        guard let text = String(data: data, encoding: .utf8) else {
            throw FileError(file: path, reason: "the file is not UTF-8 text")
        }
        return text
    }

    /// The directory of the user's configuration: `$XDG_CONFIG_HOME/warren`, by default `~/.config/warren`
    /// (https://specifications.freedesktop.org/basedir-spec/latest/); `nil` if there is no home directory.
    package static func folder(_ environment: [String: String]) -> URL? {
        // The specification says that a relative path must be ignored.
        let config = environment["XDG_CONFIG_HOME"].flatMap { $0.hasPrefix("/") ? URL(filePath: $0) : nil }
        let home = environment["HOME"].map { URL(filePath: $0).appending(path: ".config") }
        return (config ?? home)?.appending(path: "warren")
    }

    /// The fields of a mapping in the order of the file. `path` (such as "notify") and `expected` (a description of the
    /// valid fields) are used only in the error.
    ///
    /// - Throws: If the node is not a mapping.
    package func fields(of node: Node, at path: String?, expected: String) throws(FileError) -> [Field] {
        guard let mapping = node.mapping else { throw error(node, path, "fields are expected here: \(expected)") }
        return mapping.map { Field(name: $0.key.scalar?.string ?? "", key: $0.key, value: $0.value) }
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
