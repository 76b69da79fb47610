import WarrenBasics

/// Text as a sequence of glyphs: sanitised, with combining marks added to their letters.
///
/// All text that is drawn or measured goes through this sequence, so that both use the same widths.
struct GlyphSequence: Sequence, IteratorProtocol {
    private var scalars: String.UnicodeScalarView.Iterator
    /// The scalar that begins the next glyph, already sanitised. A width of 0 means a combining mark.
    private var lookahead: (scalar: Unicode.Scalar, width: Int)?

    init(_ text: some StringProtocol) {
        scalars = String(text).unicodeScalars.makeIterator()
        lookahead = scalars.next().map(WidthTable.shown)
    }

    /// The next glyph and its width, 1 or 2.
    mutating func next() -> (glyph: Glyph, width: Int)? {
        guard let (scalar, width) = lookahead else { return nil }
        lookahead = scalars.next().map(WidthTable.shown)
        // A combining mark with no character before it is drawn on a dotted circle.
        var glyph = Glyph(width == 0 ? "◌" : scalar)
        if width == 0 { _ = glyph.add(mark: scalar) }
        while let (mark, markWidth) = lookahead, markWidth == 0 {
            if !glyph.add(mark: mark) {
                // Show a single replacement character for all the marks beyond the maximum.
                lookahead = (.replacement, 1)
                skipMarks()
                break
            }
            lookahead = scalars.next().map(WidthTable.shown)
        }
        return (glyph, Swift.max(width, 1))
    }

    /// Advances `scalars` past any combining marks, without consuming the character after them.
    private mutating func skipMarks() {
        var rest = scalars
        while let scalar = rest.next(), WidthTable.shown(scalar).width == 0 { scalars = rest }
    }
}
