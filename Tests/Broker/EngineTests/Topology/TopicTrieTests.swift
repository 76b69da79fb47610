import Testing
import WarrenBasics

@testable import WarrenEngine

@Suite("Patterns of topic exchanges")
struct TopicTrieTests {
    /// Whether a pattern matches, word by word and by definition (AMQP 0-9-1 §3.1.3.3).
    private func matches(_ pattern: ArraySlice<Substring>, _ words: ArraySlice<Substring>) -> Bool {
        guard let first = pattern.first else { return words.isEmpty }
        if first == "#" {
            if matches(pattern.dropFirst(), words) { return true }
            return !words.isEmpty && matches(pattern, words.dropFirst())
        }
        guard let word = words.first, first == "*" || first == word else { return false }
        return matches(pattern.dropFirst(), words.dropFirst())
    }

    private func words(_ text: String) -> [Substring] {
        text.isEmpty ? [] : text.split(separator: ".", omittingEmptySubsequences: false)
    }

    private func match(_ trie: TopicTrie, _ key: String) -> [UInt64] {
        Array(key.utf8).withUnsafeBytes { trie.match($0) }
    }

    @Test("find what each pattern alone would match, while patterns come and go")
    func random() {
        let seed = UInt64.random(in: .min ... .max)
        var random = SplitMix64(seed: seed)
        func text(of choices: [String], upTo count: UInt64) -> String {
            (0..<random.next() % (count + 1)).map { _ in choices[Int(random.next() % UInt64(choices.count))] }
                .joined(separator: ".")
        }
        let trie = TopicTrie()
        var bound: [(number: UInt64, pattern: String)] = []
        for step: UInt64 in 1...3_000 {
            if random.next() % 8 == 0 {
                if bound.count > 12 {
                    let gone = bound.remove(at: Int(random.next() % UInt64(bound.count)))
                    trie.remove(gone.number, pattern: Array(gone.pattern.utf8))
                } else {
                    bound.append((step, text(of: ["a", "b", "", "*", "#", "#"], upTo: 6)))
                    trie.insert(step, pattern: Array(bound[bound.count - 1].pattern.utf8))
                }
            }
            let key = text(of: ["a", "b", "c", "", "*", "#"], upTo: 8)
            let expected = bound.filter { matches(words($0.pattern)[...], words(key)[...]) }.map(\.number)
            #expect(match(trie, key) == expected, "seed \(seed) step \(step): \(key) among \(bound)")
        }
    }

    @Test("a binding counts at once, also if the match before it was one more than can be remembered")
    func forgotten() {
        let trie = TopicTrie()
        // Each key counts twice, and the beginning of all keys too.
        let count = TopicTrie.maxRemembered / 2
        for number in 1...count { trie.insert(UInt64(number), pattern: Array("\(number)".utf8)) }
        for number in 1...count { _ = match(trie, "\(number)") }
        trie.insert(.max, pattern: Array("\(count)".utf8))
        #expect(match(trie, "\(count)") == [UInt64(count), .max])
    }

    @Test("repeated # make the first keys slow and not the others: what was reached is remembered")
    func repeatedHashes() {
        let trie = TopicTrie()
        for number: UInt64 in 1...20 {
            let pattern = [String](repeating: "#.a", count: 40 + Int(number)).joined(separator: ".")
            trie.insert(number, pattern: Array(pattern.utf8))
        }
        // 20,000 different keys of 100 words. Without memoization each match takes tens of thousands of steps.
        for number in 0..<20_000 {
            let key =
                [String](repeating: "a", count: 50).joined(separator: ".") + ".\(number)"
                + [String](repeating: ".b", count: 49).joined()
            #expect(match(trie, key).isEmpty)
        }
        #expect(match(trie, [String](repeating: "a", count: 100).joined(separator: ".")).count == 20)
    }
}
