package import WarrenChanges
package import WarrenConsoleKit

extension BlastRadius {
    /// The sentences of a confirmation, with their colours.
    package func phrases(at now: Duration) -> [Phrase] { coloured(sentences(at: now)) }

    /// Side effects are coloured as warnings only if they endanger messages.
    private func coloured(_ sentences: [String]) -> [Phrase] {
        let highlighted = Set(effects.endangersMessages ? sideEffectSentences : warnings + effects.planWarnings)
        return sentences.map { ($0, highlighted.contains($0) ? .warning : .text) }
    }
}
