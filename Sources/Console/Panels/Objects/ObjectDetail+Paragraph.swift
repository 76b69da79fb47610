import Terminal

extension ObjectDetail {
    /// Adds a long text in lines that fit a screen of some width. Lines of a detail do not wrap by themselves.
    mutating func add(paragraph text: String, _ role: ThemeRole = .text, screen: Int) {
        // From 100 columns on, the preview under a list has two columns.
        let width = (screen >= 100 ? screen / (screen >= 180 ? 3 : 2) : screen) - 6
        lines += TextWidth.wrap(text, max(10, width), limit: 40).map { .row($0, role, nil) }
    }
}
