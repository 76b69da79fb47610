/// Finds the word that the user meant by a mistyped one.
package enum Spelling {
    /// The known word that is nearest to a typed one, or nil if none is near. If several are equally near, the first in
    /// alphabetical order is returned.
    ///
    /// A word of three to five letters may have one mistake, and a longer word two. A mistake is a letter that is
    /// missing, extra or wrong, or two neighbours that are swapped. Letter case does not count.
    package static func nearest(to typed: String, among known: some Sequence<String>) -> String? {
        let letters = Array(typed.lowercased())
        let maxMistakes = min(2, letters.count / 3)
        return known.filter { abs($0.count - letters.count) <= maxMistakes }
            .map { (mistakes: mistakes(letters, Array($0.lowercased())), word: $0) }
            .filter { $0.mistakes <= maxMistakes }.min { $0 < $1 }?.word
    }

    /// The sentence "Did you mean serve?", with `prefix` before the word; nil if no known word is near.
    package static func didYouMean(_ typed: String, among known: some Sequence<String>, prefix: String = "") -> String?
    {
        nearest(to: typed, among: known).map { "Did you mean \(prefix)\($0)?" }
    }

    /// The optimal string alignment distance (Damerau, 1964).
    private static func mistakes(_ typed: [Character], _ known: [Character]) -> Int {
        var rowBeforePrevious = [Int]()
        var previousRow = Array(0...known.count)
        for (row, letter) in typed.enumerated() {
            var currentRow = [row + 1]
            for (column, wanted) in known.enumerated() {
                var best = min(
                    previousRow[column + 1] + 1, currentRow[column] + 1,
                    previousRow[column] + (letter == wanted ? 0 : 1))
                // Two swapped neighbours count as one mistake.
                if row > 0, column > 0, letter == known[column - 1], typed[row - 1] == wanted {
                    best = min(best, rowBeforePrevious[column - 1] + 1)
                }
                currentRow.append(best)
            }
            rowBeforePrevious = previousRow
            previousRow = currentRow
        }
        return previousRow[known.count]
    }
}
