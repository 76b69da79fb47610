import Foundation

/// A file with one JSON value. Its errors never quote the file, which may hold passwords.
package struct JSONFile {
    private let path: String
    private let data: Data

    /// Whether the file has nothing but white space.
    package var isBlank: Bool { data.isBlank }

    /// - Throws: If the file is not a regular file of UTF-8 text, is too large, or is nested too deeply.
    package init(path: String, maxBytes: Int = TextFile.defaultMaxBytes) throws(FileError) {
        self.path = path
        data = Data(try TextFile.read(path, maxBytes: maxBytes, allowsPipe: false).utf8)
        guard JSONExtent(data).depth <= JSONExtent.maxDepth else {
            throw FileError(file: path, reason: "the file is nested more than \(JSONExtent.maxDepth) deep")
        }
    }

    /// - Throws: With the line of a mistake in the syntax or of a repeated key, or else the path of the value that does not fit.
    package func decode<Value: Decodable>(_ type: Value.Type) throws(FileError) -> Value {
        let value = try decodeLeniently(type)
        guard let key = RepeatedKey(in: data) else { return value }
        throw FileError(file: path, line: key.line, field: key.name, reason: "this key appears twice")
    }

    private func decodeLeniently<Value: Decodable>(_ type: Value.Type) throws(FileError) -> Value {
        do {
            return try JSONDecoder().decode(type, from: data)
        } catch DecodingError.keyNotFound(let key, let context) {
            throw FileError(file: path, field: context.field, reason: "'\(key.stringValue)' is missing")
        } catch DecodingError.dataCorrupted(let context) where context.codingPath.isEmpty {
            throw syntaxError()
        } catch DecodingError.dataCorrupted(let context), DecodingError.typeMismatch(_, let context),
            DecodingError.valueNotFound(_, let context)
        {
            let reason = context.codingPath.isEmpty ? "a JSON object is expected" : "this value is invalid"
            throw FileError(file: path, field: context.field, reason: reason)
        } catch {
            throw FileError(file: path, reason: "the file is not JSON")
        }
    }

    /// `JSONDecoder` does not say where the syntax is wrong. `JSONSerialization` does, in words: "Invalid value around
    /// character 12."
    private func syntaxError() -> FileError {
        if isBlank { return FileError(file: path, reason: "the file is empty") }
        do {
            _ = try JSONSerialization.jsonObject(with: data)
            return FileError(file: path, reason: "a number in the file does not fit its field")
        } catch {
            let details = (error as NSError).userInfo[NSDebugDescriptionErrorKey] as? String
            guard let offset = details?.firstMatch(of: /around character (\d+)/).flatMap({ Int($0.1) }) else {
                let ending = JSONExtent(data).isComplete ? "" : ": it ends too early"
                return FileError(file: path, reason: "the file is not JSON" + ending)
            }
            return FileError(
                file: path, line: data.prefix(offset).count { $0 == UInt8(ascii: "\n") } + 1,
                reason: "this line is not JSON; check its commas and quotation marks, and those of the line before")
        }
    }
}

extension DecodingError.Context {
    /// The place of a value, such as "queues.0.name"; nil at the top level.
    fileprivate var field: String? {
        let names = codingPath.map { key in key.intValue.map(String.init) ?? key.stringValue }
        return names.isEmpty ? nil : names.joined(separator: ".")
    }
}
