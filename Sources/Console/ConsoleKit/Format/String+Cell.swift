import WarrenTerminal

extension String {
    /// The text in exactly this many columns: cut in the middle, or filled with spaces at the right.
    package func cell(_ width: Int) -> String { TextWidth.padRight(TextWidth.cutMiddle(self, width), width) }
}
