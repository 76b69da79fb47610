import WarrenBasics

/// Text as a sequence of glyphs: sanitised, with combining marks added to their letters.
///
/// All text that is drawn or measured goes through this sequence, so that both use the same widths.
struct GlyphSequence: Sequence, IteratorProtocol {
    private var scalars: String.UnicodeScalarView.Iterator
    private var ahead: (scalar: Unicode.Scalar, width: Int)?

    init(_ text: some StringProtocol) {
        scalars = String(text).unicodeScalars.makeIterator()
        ahead = scalars.next().map(WidthTable.shown)
    }

    /// The next glyph and its width, 1 or 2.
    mutating func next() -> (glyph: Glyph, width: Int)? {
        guard let (scalar, width) = ahead else { return nil }
        ahead = scalars.next().map(WidthTable.shown)
        // A combining mark with no character before it is drawn on a dotted circle.
        var glyph = Glyph(width == 0 ? "◌" : scalar)
        if width == 0 { _ = glyph.add(mark: scalar) }
        while let (mark, markWidth) = ahead, markWidth == 0 {
            if !glyph.add(mark: mark) {
                // Show a single replacement character for all the marks beyond the maximum.
                ahead = (.replacement, 1)
                skipMarks()
                break
            }
            ahead = scalars.next().map(WidthTable.shown)
        }
        return (glyph, Swift.max(width, 1))
    }

    private mutating func skipMarks() {
        var rest = scalars
        while let scalar = rest.next(), WidthTable.shown(scalar).width == 0 { scalars = rest }
    }
}
