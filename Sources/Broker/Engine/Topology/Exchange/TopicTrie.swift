/// Bindings of a topic exchange in a tree of words: `*` stands for one word, `#` for zero or more words (AMQP 0-9-1
/// §3.1.3.3; RabbitMQ, "Topic Exchange").
///
/// A routing key walks the tree word by word. The branches reached after some words are cached as a state, with the
/// states that each next word leads to. So a key takes one step per word once similar keys have come before.
final class TopicTrie {
    private final class Branch {
        let id: Int
        /// Whether the branch stands for `#`, which matches any number of words.
        let isHash: Bool
        /// The child branches: one for `*`, one for `#`, and `children` for literal words, by word number.
        @exclusivity(unchecked) var starChild: Branch?
        @exclusivity(unchecked) var hashChild: Branch?
        @exclusivity(unchecked) var children: [Int: Branch] = [:]
        /// The numbers of the bindings whose pattern ends at this branch, in ascending order.
        @exclusivity(unchecked) var numbers: [UInt64] = []
        /// The value of `searchCount` when `addingHashBranches` last visited this branch, so that one search never
        /// adds it twice.
        @exclusivity(unchecked) var lastSearch = 0

        init(id: Int, isHash: Bool = false) {
            self.id = id
            self.isHash = isHash
        }

        var isUnused: Bool { children.isEmpty && starChild == nil && hashChild == nil && numbers.isEmpty }

        subscript(word: Int) -> Branch? {
            get {
                switch word {
                case TopicTrie.star: starChild
                case TopicTrie.hash: hashChild
                default: children[word]
                }
            }
            set {
                switch word {
                case TopicTrie.star: starChild = newValue
                case TopicTrie.hash: hashChild = newValue
                default: children[word] = newValue
                }
            }
        }
    }

    /// A state of matching: all the branches that the first words of a routing key lead to.
    private final class State {
        let branches: [Branch]
        /// The numbers of the bindings that match if the routing key has no more words, in ascending order.
        let numbers: [UInt64]
        /// The cached next states, by word number.
        @exclusivity(unchecked) var next: [Int: State] = [:]

        init(_ branches: [Branch]) {
            self.branches = branches
            numbers = branches.flatMap(\.numbers).sorted()
        }
    }

    private static let dot = UInt8(ascii: ".")
    /// The word numbers of the wildcards `*` and `#`. Literal words have positive numbers.
    private static var star: Int { -1 }
    private static var hash: Int { -2 }
    /// The word number shared by all words of routing keys that occur in no pattern.
    private static var unknownWord: Int { 0 }
    /// The maximum number of branches in all cached states. Beyond this the cache is emptied, because the number of
    /// states has no limit.
    static let maxRemembered = 65_536

    private let root = Branch(id: 0)
    private var lastBranchID = 0
    /// The literal words of all patterns. Each has a number, starting at 1, and a count of its uses.
    private var words: [ArraySlice<UInt8>: (number: Int, count: Int)] = [:]
    private var lastWordNumber = 0
    /// The cached states, keyed by the sorted ids of their branches.
    private var states: [[Int]: State] = [:]
    private var start: State?
    private var cachedBranchCount = 0
    private var searchCount = 0

    deinit { forgetStates() }

    /// Adds the binding with this number, and creates any branches that its pattern needs.
    func insert(_ bindingNumber: UInt64, pattern: [UInt8]) {
        forgetStates()
        var branch = root
        for word in Self.splitWords(pattern) {
            // A word that no pattern has used before gets the next free number. The wildcards have negative numbers.
            let wordNumber = number(of: word) ?? lastWordNumber + 1
            let isLiteralWord = wordNumber > 0
            if isLiteralWord { words[word, default: (wordNumber, 0)].count += 1 }
            lastWordNumber = max(lastWordNumber, wordNumber)
            if let next = branch[wordNumber] {
                branch = next
            } else {
                lastBranchID += 1
                let next = Branch(id: lastBranchID, isHash: wordNumber == Self.hash)
                branch[wordNumber] = next
                branch = next
            }
        }
        branch.numbers.append(bindingNumber)
    }

    func remove(_ bindingNumber: UInt64, pattern: [UInt8]) {
        forgetStates()
        var path: [(parent: Branch, word: Int)] = []
        var branch = root
        for word in Self.splitWords(pattern) {
            guard let wordNumber = number(of: word), let next = branch[wordNumber] else { return }
            path.append((branch, wordNumber))
            branch = next
        }
        releaseWords(of: pattern)
        branch.numbers.remove(ascending: bindingNumber)
        // Prune the branches that no pattern needs any more, from the leaf upwards.
        while branch.isUnused, let (parent, word) = path.popLast() {
            parent[word] = nil
            branch = parent
        }
    }

    /// Counts one use less for each literal word of a pattern, and forgets the words that no pattern uses any more.
    private func releaseWords(of pattern: [UInt8]) {
        for word in Self.splitWords(pattern) {
            guard let usage = words[word] else { continue }
            words[word] = usage.count > 1 ? (usage.number, usage.count - 1) : nil
        }
    }

    /// The numbers of the bindings that match a routing key, oldest first, each once. Moves from state to state word by
    /// word, and caches each step that has not been taken before.
    func match(_ routingKey: UnsafeRawBufferPointer) -> [UInt64] {
        var state = start ?? state(of: [root])
        if start == nil { start = state }
        for word in Self.splitWords(Array(routingKey)) {
            let wordNumber = words[word]?.number ?? Self.unknownWord
            if let next = state.next[wordNumber] {
                state = next
            } else {
                let next = self.state(of: Self.branches(after: wordNumber, from: state.branches))
                state.next[wordNumber] = next
                state = next
            }
        }
        return state.numbers
    }

    /// The number of a pattern's word; nil if no pattern has it yet.
    private func number(of word: ArraySlice<UInt8>) -> Int? {
        if word == [UInt8(ascii: "*")] { return Self.star }
        return word == [UInt8(ascii: "#")] ? Self.hash : words[word]?.number
    }

    /// Empties the cache of states.
    private func forgetStates() {
        // Test `states`, not `start`. If the cache is emptied during a match, that match goes on adding states while
        // `start` is nil.
        guard !states.isEmpty else { return }
        // Break the reference cycles between states.
        // order-free: each element is handled independently of the others.
        for state in states.values { state.next = [:] }
        states.removeAll()
        start = nil
        cachedBranchCount = 0
    }

    /// The state for these branches plus the `#` branches directly below them, because `#` also matches zero words. A
    /// new state is added to the cache, which is emptied first if it is full.
    private func state(of branches: [Branch]) -> State {
        let reachedBranches = addingHashBranches(to: branches)
        var ids = reachedBranches.map(\.id)
        ids.sort()
        if let cachedState = states[ids] { return cachedState }
        // The state itself counts as one branch.
        cachedBranchCount += ids.count + 1
        if cachedBranchCount > Self.maxRemembered {
            forgetStates()
            cachedBranchCount = ids.count + 1
        }
        let state = State(reachedBranches)
        states[ids] = state
        return state
    }

    /// These branches and the chain of `#` branches below each of them, without duplicates. A branch whose `lastSearch`
    /// equals `searchCount` has already been added by this call.
    private func addingHashBranches(to branches: [Branch]) -> [Branch] {
        var reachedBranches: [Branch] = []
        reachedBranches.reserveCapacity(2 * branches.count)
        searchCount += 1
        for branch in branches {
            var next: Branch? = branch
            while let branch = next, branch.lastSearch != searchCount {
                branch.lastSearch = searchCount
                reachedBranches.append(branch)
                next = branch.hashChild
            }
        }
        return reachedBranches
    }

    /// The branches that one more word leads to. A `#` branch stays in the result, because it can match any number of
    /// words.
    private static func branches(after word: Int, from branches: [Branch]) -> [Branch] {
        var reachedBranches: [Branch] = []
        reachedBranches.reserveCapacity(2 * branches.count)
        for branch in branches {
            if branch.isHash { reachedBranches.append(branch) }
            if let next = branch.children[word] { reachedBranches.append(next) }
            if let next = branch.starChild { reachedBranches.append(next) }
        }
        return reachedBranches
    }

    /// The words between the dots; an empty key has none.
    private static func splitWords(_ key: [UInt8]) -> [ArraySlice<UInt8>] {
        key.isEmpty ? [] : key.split(separator: dot, omittingEmptySubsequences: false)
    }
}
