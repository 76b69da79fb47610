/// The lines that were typed after `:` since the console opened. They are never written to a file.
package struct CommandHistory: Hashable, Sendable {
    /// Maximum number of lines; the oldest are dropped first.
    package static let limit = 100

    /// The oldest first.
    package private(set) var lines: [String] = []

    package init() {}

    /// Adds a line as the newest, and removes an earlier copy of it.
    package mutating func add(_ line: String) {
        lines.removeAll { $0 == line }
        lines.append(line)
        if lines.count > Self.limit { lines.removeFirst(lines.count - Self.limit) }
    }
}
