import Foundation
import WarrenBasics
package import WarrenFiles
import Yams

/// A context to add to the user's file. It has no password.
package struct NewContext: Hashable, Sendable {
    package var name: String
    package var urls: [String]
    /// The user, the CA file and the tunnel command are left out of the file if they are empty.
    package var user = ""
    package var authorities = ""
    package var tunnelCommand = ""
    package var isReadOnly = false
    package var isInsecure = false

    package init(name: String, urls: [String]) {
        self.name = name
        self.urls = urls
    }

    /// Validates the context by writing it as YAML and parsing that text. Returns the parsed context.
    ///
    /// - Throws: If the configuration would refuse it. The error names the field.
    package func checked() throws(FileError) -> Context {
        let text = "contexts:\n" + lines(indent: 2).joined(separator: "\n")
        return try parse(text, URL(filePath: "/config.yaml")).context(named: name)
    }

    /// Adds the context to the user's file, which is created if necessary. The rest of the file stays unchanged.
    /// Returns the file's path.
    ///
    /// - Throws: If the file has an error or a context of this name, or cannot be written.
    package func save(environment: [String: String]) throws(FileError) -> String {
        guard let configFile = YAMLFile.folder(environment)?.appending(path: "config.yaml") else {
            throw FileError(reason: "there is no directory for config.yaml; set HOME")
        }
        // Follow symbolic links, so that a link into a dotfiles repository is not replaced by a regular file.
        let file = configFile.resolvingSymlinksInPath()
        let path = file.path(percentEncoded: false)
        let mode = (try? FileManager.default.attributesOfItem(atPath: path))?[.posixPermissions] as? Int
        let isNewFile = mode == nil
        let text = try added(to: isNewFile ? "" : TextFile.read(path), file: file)
        guard isNewFile || FileManager.default.isWritableFile(atPath: path) else {
            throw FileError(file: path, reason: "the file is read-only")
        }
        do {
            try Self.replace(file, with: text, mode: mode ?? 0o600)
        } catch {
            throw FileError(file: path, reason: "the file cannot be written: \(error.systemReason)")
        }
        return configFile.path(percentEncoded: false)
    }

    /// Returns the text of a file with this context added. The result is parsed again, so an unusual layout causes an
    /// error instead of a damaged file.
    func added(to text: String, file: URL) throws(FileError) -> String {
        let before = try parse(text, file)
        guard !before.contexts.contains(where: { $0.name == name }) else {
            throw FileError(file: before.file, reason: "the context '\(name)' already exists; choose another name")
        }
        let newText = inserted(into: text, root: try YAMLFile(text, name: before.file).root?.mapping)
        guard let after = try? parse(newText, file), isOnlyChange(from: before, to: after) else {
            throw FileError(file: before.file, reason: "Warren cannot edit this layout; add the context by hand")
        }
        return newText
    }

    /// Whether `after` has gained this context, and is otherwise the same as `before`.
    private func isOnlyChange(from before: ContextFile, to after: ContextFile) -> Bool {
        let otherContexts = after.contexts.filter { $0.name != name }
        let wasAdded = after.contexts.count > before.contexts.count
        return wasAdded && otherContexts == before.contexts && after.notify == before.notify
    }

    /// Parses the text only to validate it. The file is assumed to be private, so that passwords in it are accepted.
    private func parse(_ text: String, _ file: URL) throws(FileError) -> ContextFile {
        try ContextFile.parse(text, file: file, mode: 0o600, home: nil)
    }

    /// Returns `text` with this context inserted into the `contexts` section, which is appended if it is missing.
    /// `root` is the parsed `text`. Lines are edited directly, so that the user's comments and indentation are kept.
    private func inserted(into text: String, root: Node.Mapping?) -> String {
        let newline = text.contains("\r\n") ? "\r\n" : "\n"
        var fileLines = text.components(separatedBy: newline)
        if fileLines.last == "" { fileLines.removeLast() }
        let sections = root.map(Array.init) ?? []
        // The parser counts lines and columns from 1.
        let margin = (sections.first?.key.mark?.column ?? 1) - 1
        let defaultIndent = margin + 2
        guard let contextsIndex = sections.firstIndex(where: { $0.key.string == "contexts" }) else {
            fileLines += [String(repeating: " ", count: margin) + "contexts:"] + lines(indent: defaultIndent)
            return fileLines.joined(separator: newline) + newline
        }
        let contextsNode = sections[contextsIndex].value
        let didInsertIntoBraces = insertIntoBraces(of: contextsNode, in: &fileLines)
        if !didInsertIntoBraces {
            // Add the context at the end of the section, indented like the first existing context.
            let nextSection = sections.dropFirst(contextsIndex + 1).first
            let nextSectionLine = nextSection?.key.mark.map { $0.line - 1 }
            let insertionIndex = Self.endOfSection(before: nextSectionLine, in: fileLines, margin: margin)
            let existingIndent = contextsNode.mapping?.first?.key.mark.map { $0.column - 1 }
            let indent = existingIndent ?? defaultIndent
            let spacesPerLevel = max(1, indent - margin)
            fileLines.insert(contentsOf: lines(indent: indent, step: spacesPerLevel), at: insertionIndex)
        }
        return fileLines.joined(separator: newline) + newline
    }

    /// Inserts this context if the contexts are written as a flow mapping, in braces. Returns whether they are.
    private func insertIntoBraces(of contextsNode: Node, in fileLines: inout [String]) -> Bool {
        guard let mapping = contextsNode.mapping, let mark = contextsNode.mark else { return false }
        // The parser counts lines and columns from 1.
        let lineIndex = mark.line - 1
        guard fileLines.indices.contains(lineIndex) else { return false }
        let line = fileLines[lineIndex].unicodeScalars
        guard line.dropFirst(mark.column - 1).first == "{" else { return false }
        let entry = "\(Self.quoted(name)): {\(fields.joined(separator: ", "))}"
        let separator = mapping.isEmpty ? "" : ", "
        let throughBrace = String(line.prefix(mark.column))
        let afterBrace = String(line.dropFirst(mark.column))
        fileLines[lineIndex] = throughBrace + entry + separator + afterBrace
        return true
    }

    /// The index in `fileLines` after the last line of a section. `nextSectionLine` is the index at which the next
    /// section starts, or nil if there is none. Blank lines and comments at the top-level indentation (`margin`) just
    /// before it belong to that next section.
    private static func endOfSection(before nextSectionLine: Int?, in fileLines: [String], margin: Int) -> Int {
        var endIndex = min(fileLines.count, nextSectionLine ?? fileLines.count)
        while endIndex > 0 {
            let previousLine = fileLines[endIndex - 1]
            let isBlank = previousLine.allSatisfy(\.isWhitespace)
            let isTopLevelComment = previousLine.dropFirst(margin).hasPrefix("#")
            guard isBlank || isTopLevelComment else { break }
            endIndex -= 1
        }
        return endIndex
    }

    /// This context as lines of YAML: its name indented by `indent` spaces, and its fields by `step` more.
    private func lines(indent: Int, step: Int = 2) -> [String] {
        [String(repeating: " ", count: indent) + Self.quoted(name) + ":"]
            + fields.map { String(repeating: " ", count: indent + step) + $0 }
    }

    /// The fields as YAML, such as "user: ops". Empty texts and flags that are off are left out.
    private var fields: [String] {
        let addresses = urls.map(Self.quoted).joined(separator: ", ")
        let texts = [("user", user), ("cacertfile", authorities), ("tunnel_command", tunnelCommand)]
        let flags = [("read_only", isReadOnly), ("insecure", isInsecure)]
        var fields = [urls.count == 1 ? "url: \(addresses)" : "urls: [\(addresses)]"]
        for (key, text) in texts where !text.isEmpty { fields.append("\(key): \(Self.quoted(text))") }
        for (key, isSet) in flags where isSet { fields.append("\(key): true") }
        return fields
    }

    /// A text as a YAML scalar, in single quotes unless it is one plain word.
    private static func quoted(_ text: String) -> String {
        let isPlainWord = text.wholeMatch(of: /[A-Za-z][A-Za-z0-9._\/-]*/) != nil
        if isPlainWord { return text }
        let escapedText = text.replacingScalars { $0 == "'" ? "''" : nil }
        return "'\(escapedText)'"
    }

    /// Writes a temporary file and renames it, so that a full disk or a crash leaves the old file.
    private static func replace(_ file: URL, with text: String, mode: Int) throws {
        try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        let path = file.path(percentEncoded: false)
        let temporary = "\(path).\(UUID().uuidString)"
        func check(_ result: Int32) throws {
            if result < 0 { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
        }
        // The old text may hold a password, so no other user may read the copy at any time.
        let descriptor = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        try check(descriptor)
        defer { unlink(temporary) }
        let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        try handle.write(contentsOf: Data(text.utf8))
        try check(fchmod(descriptor, mode_t(mode)))
        try handle.synchronize()
        try check(rename(temporary, path))
    }
}
