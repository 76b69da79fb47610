/// The version of a broker, such as 4.2.5, or a release series, such as 4.2. A series sorts before its versions.
package struct Version: Hashable, Comparable, Sendable, CustomStringConvertible {
    private let major: Int
    private let minor: Int
    private let patch: Int?

    package init(_ major: Int, _ minor: Int, _ patch: Int? = nil) {
        self.major = major
        self.minor = minor
        self.patch = patch
    }

    /// Reads "4.2" or "4.2.5", and ignores a suffix such as "-rc.1" or "+build.7". Nil for any other text.
    package init?(_ text: String) {
        let numbers = text.prefix { $0.isNumber || $0 == "." }.split(separator: ".").map { Int($0) }
        guard numbers.count >= 2, let major = numbers[0], let minor = numbers[1] else { return nil }
        self.init(major, minor, numbers.count > 2 ? numbers[2] : nil)
    }

    /// Stands for a version that the broker does not report. It is older than all others.
    package static let unknown = Version(0, 0)

    /// The version without its patch number.
    package var series: Version { Version(major, minor) }

    package var description: String { "\(major).\(minor)" + (patch.map { ".\($0)" } ?? "") }

    package static func < (left: Version, right: Version) -> Bool {
        (left.major, left.minor, left.patch ?? -1) < (right.major, right.minor, right.patch ?? -1)
    }
}
