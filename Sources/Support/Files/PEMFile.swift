import Foundation

/// A file of certificates or a key (RFC 7468).
package enum PEMFile {
    /// For comparison, a bundle of all public certificate authorities takes 0.25 MiB.
    package static let maxBytes = 4 << 20

    /// Reads a file into the strict form that BoringSSL needs, without empty lines and indentation.
    /// - Throws: As ``TextFile/read(_:maxBytes:allowsPipe:)``, and if the file is empty.
    package static func read(_ path: String, allowsPipe: Bool = true) throws(FileError) -> [UInt8] {
        let text: String
        do {
            text = try TextFile.read(path, maxBytes: maxBytes, allowsPipe: allowsPipe)
        } catch var failure {
            if failure.reason == TextFile.notUTF8 { failure.reason = "this line is not UTF-8; use a PEM file" }
            throw failure
        }
        var strictText = ""
        for paddedLine in text.split(whereSeparator: \.isNewline) {
            let line = paddedLine.trimmingCharacters(in: .whitespaces)
            if line.isEmpty { continue }
            // The headers of an encrypted key end with an empty line (RFC 1421 §4.4).
            strictText += line + (line.hasPrefix("DEK-Info:") ? "\n\n" : "\n")
        }
        guard !strictText.isEmpty else { throw FileError(file: path, reason: "the file is empty") }
        return Array(strictText.utf8)
    }
}
