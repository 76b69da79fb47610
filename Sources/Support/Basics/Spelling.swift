/// Finds the word that the user meant by a mistyped one.
package enum Spelling {
    /// The known word that is nearest to a typed one, or nil if none is near. If several are equally near, the first in
    /// alphabetical order is returned.
    ///
    /// A word of three to five letters may have one mistake, and a longer word two. A mistake is a letter that is
    /// missing, extra or wrong, or two neighbours that are swapped. Letter case does not count.
    package static func nearest(to typed: String, among knownWords: some Sequence<String>) -> String? {
        let letters = Array(typed.lowercased())
        let maxMistakes = min(2, letters.count / 3)
        let wordsOfSimilarLength = knownWords.filter { abs($0.count - letters.count) <= maxMistakes }
        let candidates = wordsOfSimilarLength.map { (mistakes: mistakes(letters, Array($0.lowercased())), word: $0) }
        let nearCandidates = candidates.filter { $0.mistakes <= maxMistakes }
        return nearCandidates.min { $0 < $1 }?.word
    }

    /// The sentence "Did you mean serve?", with `prefix` before the word; nil if no known word is near.
    package static func didYouMean(_ typed: String, among knownWords: some Sequence<String>, prefix: String = "")
        -> String?
    {
        nearest(to: typed, among: knownWords).map { "Did you mean \(prefix)\($0)?" }
    }

    /// The number of mistakes between two words, as the optimal string alignment distance (Damerau, 1964). Each row
    /// holds the distances from a prefix of `typed` to every prefix of `known`.
    private static func mistakes(_ typed: [Character], _ known: [Character]) -> Int {
        var rowBeforePrevious = [Int]()
        var previousRow = Array(0...known.count)
        for (row, letter) in typed.enumerated() {
            var currentRow = [row + 1]
            for (column, knownLetter) in known.enumerated() {
                let extraLetterCost = previousRow[column + 1] + 1
                let missingLetterCost = currentRow[column] + 1
                let substitutionCost = previousRow[column] + (letter == knownLetter ? 0 : 1)
                var lowestCost = min(extraLetterCost, missingLetterCost, substitutionCost)
                // Two swapped neighbours count as one mistake.
                if row > 0, column > 0, letter == known[column - 1], typed[row - 1] == knownLetter {
                    lowestCost = min(lowestCost, rowBeforePrevious[column - 1] + 1)
                }
                currentRow.append(lowestCost)
            }
            rowBeforePrevious = previousRow
            previousRow = currentRow
        }
        return previousRow[known.count]
    }
}
