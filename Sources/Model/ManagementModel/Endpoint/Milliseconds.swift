/// A time or a duration in the timeline of a cluster. It is a plain number in JSON.
///
/// Times count from a fixed moment on a monotonic clock. Unlike a `Duration`, the value may be infinite, and no
/// calculation traps on any number that an endpoint or a recording supplies.
package struct Milliseconds: Hashable, Comparable, Sendable {
    package static let infinity = Milliseconds(Double.infinity)
    private static let perSecond = 1_000.0

    /// The number of milliseconds.
    package let count: Double

    package init(_ count: Double) { self.count = count }
    package init(_ count: Int) { self.count = Double(count) }
    package init(_ duration: Duration) { count = duration / .milliseconds(1) }
    package init(seconds: Double) { count = seconds * Self.perSecond }

    package var inSeconds: Double { count / Self.perSecond }
    package var isFinite: Bool { count.isFinite }
    /// The value without its sign.
    package var magnitude: Self { Self(count.magnitude) }

    // The defaults of Comparable would make two of these true for NaN, which is the difference of two infinities.
    package static func < (lhs: Self, rhs: Self) -> Bool { lhs.count < rhs.count }
    package static func <= (lhs: Self, rhs: Self) -> Bool { lhs.count <= rhs.count }
    package static func >= (lhs: Self, rhs: Self) -> Bool { lhs.count >= rhs.count }

    package static func + (lhs: Self, rhs: Self) -> Self { Self(lhs.count + rhs.count) }
    package static func - (lhs: Self, rhs: Self) -> Self { Self(lhs.count - rhs.count) }
    package static func += (lhs: inout Self, rhs: Self) { lhs = lhs + rhs }
    package static prefix func - (value: Self) -> Self { Self(-value.count) }
    package static func * (value: Self, factor: Double) -> Self { Self(value.count * factor) }
    /// How many times `rhs` fits into `lhs`.
    package static func / (lhs: Self, rhs: Self) -> Double { lhs.count / rhs.count }
}

extension Milliseconds: ExpressibleByIntegerLiteral {
    package init(integerLiteral count: Int) { self.init(count) }
}

extension Milliseconds: Codable {
    package init(from decoder: any Decoder) throws { count = try decoder.singleValueContainer().decode(Double.self) }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(count)
    }
}
