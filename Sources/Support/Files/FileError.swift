import Foundation

/// Why one of the user's files cannot be used. It names the file, the place in it, and what was expected.
package struct FileError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The file, if the error concerns one.
    package var file: String?
    /// The line, from 1, if known.
    package var line: Int?
    /// The field, such as `styles.text.fg`, if the error concerns one.
    package var field: String?
    /// What is wrong and what would be right.
    package var reason: String

    package init(file: String? = nil, line: Int? = nil, field: String? = nil, reason: String) {
        self.file = file
        self.line = line
        self.field = field
        self.reason = reason
    }

    /// The error as one line without control characters, such as `purge: there is no key 'x1' (keys.yaml:7)`. The
    /// location comes last, so that the reason is still visible if the line is cut off.
    package var description: String {
        let lineSuffix = line.map { ":\($0)" } ?? ""
        let location = file.map { " (\($0)" + lineSuffix + ")" } ?? ""
        let fieldPrefix = field.map { "\($0): " } ?? ""
        return (fieldPrefix + reason + location).withoutControls
    }
}

extension String {
    /// The text with each control character replaced by a space.
    package var withoutControls: String {
        String(unicodeScalars.map { $0.properties.generalCategory == .control ? " " : Character($0) })
    }
}

extension Error {
    /// The operating system's message for a failed file operation, such as "Is a directory". On Linux, Foundation 6.3
    /// describes most causes only by a number, such as "NSCocoaErrorDomain error 256".
    package var systemReason: String {
        switch (self as? CocoaError)?.underlying ?? self {
        case let cause as POSIXError: String(cString: strerror(cause.code.rawValue))
        case let cause as NSError where cause.domain == NSPOSIXErrorDomain:
            String(cString: strerror(Int32(clamping: cause.code)))
        default: localizedDescription
        }
    }
}
