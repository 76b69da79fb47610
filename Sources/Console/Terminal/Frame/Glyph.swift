/// What one cell shows: a scalar with at most two combining marks, in eight bytes, so that cells are cheap to compare.
package struct Glyph: Hashable, Sendable {
    /// Maximum number of marks on one letter: real text needs no more, and more could corrupt the screen.
    static let maximumMarks = 2

    /// Three scalars of 21 bits each: the base character, the first mark and the second mark. 0 means no mark.
    private var bits: UInt64

    init(_ scalar: Unicode.Scalar) { bits = UInt64(scalar.value) }

    static let space = Glyph(" ")

    /// The place covered by the right half of a wide letter.
    static let continuation = Glyph("\0")

    /// The character without its marks.
    var base: Unicode.Scalar { Self.scalar(bits & Self.mask) ?? " " }

    /// The base character, followed by its first and second combining marks, if it has them.
    var scalars: (Unicode.Scalar, Unicode.Scalar?, Unicode.Scalar?) {
        let firstMark = Self.scalar((bits >> Self.bitsPerScalar) & Self.mask)
        let secondMark = Self.scalar((bits >> (2 * Self.bitsPerScalar)) & Self.mask)
        return (base, firstMark, secondMark)
    }

    /// Adds a mark to the letter; false if the letter has the maximum already.
    mutating func add(mark: Unicode.Scalar) -> Bool {
        for slot in 1...UInt64(Self.maximumMarks) {
            let shift = Self.bitsPerScalar * slot
            let isFree = (bits >> shift) & Self.mask == 0
            if isFree {
                bits |= UInt64(mark.value) << shift
                return true
            }
        }
        return false
    }

    private static let bitsPerScalar: UInt64 = 21
    /// The bits of one scalar.
    private static let mask: UInt64 = 0x1F_FFFF

    /// Converts one 21-bit field of `bits` to a scalar; nil for 0, which means that there is no mark.
    private static func scalar(_ value: UInt64) -> Unicode.Scalar? {
        value == 0 ? nil : Unicode.Scalar(UInt32(truncatingIfNeeded: value))
    }
}
