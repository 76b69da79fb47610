import Synchronization
package import WarrenManagementModel

/// An exchange with the bindings that lead from it.
package final class RoutingExchange: Sendable {
    package let info: ExchangeInfo
    /// The exchange type that determines the routing. For an `x-delayed-message` exchange, this is its
    /// `x-delayed-type`.
    package let type: String
    /// Its alternate exchange, from its arguments or its policy.
    package let alternate: String?
    /// Its bindings to queues and to other exchanges.
    package let bindings: [BindingInfo]
    /// The index is built on first use, because most exchanges of a large broker are never queried.
    private let cachedIndex = Mutex<BindingIndex?>(nil)

    private static let builtInTypes = ["direct", "topic", "fanout", "headers"]

    /// `bindings` must be those whose source is this exchange.
    package init(_ info: ExchangeInfo, alternate: String?, bindings: [BindingInfo]) {
        self.info = info
        self.alternate = alternate
        self.bindings = bindings
        let isDelayed = info.type == "x-delayed-message"
        let routingType = isDelayed ? info.arguments["x-delayed-type"]?.stringValue : info.type
        type = routingType ?? ""
    }

    var isBuiltIn: Bool { Self.builtInTypes.contains(info.type ?? "") }

    /// Whether the exchange delivers messages along its bindings. False for plugin types that do something else with a
    /// message, and for unknown types.
    var routesByBindings: Bool {
        hasBuiltInRouting || plugin?.routesByBindings == true
    }

    /// Whether it routes as one of the four types of AMQP does, perhaps after a delay.
    package var hasBuiltInRouting: Bool { Self.builtInTypes.contains(type) }

    /// What is known of its type; nil for a built-in type and for an unknown one.
    package var plugin: PluginExchange? { PluginExchange.byType[type] }

    /// The bindings that a message may follow, each with whether it certainly does. Pass nil for keys or headers that
    /// are not known.
    func bindings(matching keys: [RoutingKey]?, headers: [String: JSONValue]? = nil) -> some Sequence<
        (BindingInfo, isCertain: Bool)
    > {
        let index = loadIndex()
        let groups: [(indices: [Int], isCertain: Bool)] =
            if let keys, type == "direct" || type == "topic" {
                keys.flatMap(index.matches).map { (indices: $0, isCertain: true) }
            } else if let headers, type == "headers" {
                [(indices: indicesOfBindings(matching: headers), isCertain: true)]
            } else if headers != nil, type == "fanout" {
                // Headers are passed only to trace one message for the user. A trace shows every binding that the
                // message follows, even several to the same destination.
                [(indices: Array(bindings.indices), isCertain: true)]
            } else {
                // Any destination may be reached. That is certain only for a `#` binding or a fanout exchange.
                [
                    (indices: index.catchAll, isCertain: true),
                    (indices: index.onePerDestination, isCertain: type == "fanout"),
                ]
            }
        return groups.lazy.flatMap { [bindings] group in group.indices.lazy.map { (bindings[$0], group.isCertain) } }
    }

    /// Returns the index of the bindings, and builds it if this is its first use.
    private func loadIndex() -> BindingIndex {
        cachedIndex.withLock { storedIndex in
            let index = storedIndex ?? BindingIndex(bindings, type: type)
            storedIndex = index
            return index
        }
    }

    private func indicesOfBindings(matching headers: [String: JSONValue]) -> [Int] {
        bindings.indices.filter { Self.binding(bindings[$0].arguments, matches: headers) }
    }

    /// Whether a binding with these arguments matches a message's headers, by the rules of a headers exchange
    /// (https://www.rabbitmq.com/docs/exchanges#headers). An argument without a value only requires the header to be
    /// present.
    private static func binding(_ arguments: [String: JSONValue], matches headers: [String: JSONValue]) -> Bool {
        let mode = arguments["x-match"]?.stringValue ?? "all"
        let comparesXHeaders = mode.hasSuffix("-with-x")
        func isCompared(_ name: String) -> Bool {
            guard name != "x-match" else { return false }
            return comparesXHeaders || !name.hasPrefix("x-")
        }
        let results = arguments.filter { isCompared($0.key) }
            .map { name, value in value == .null ? headers[name] != nil : headers[name] == value }
        return mode.hasPrefix("any") ? results.contains(true) : !results.contains(false)
    }

    /// The only routing key that a binding matches; nil if it matches several.
    package func onlyKey(of binding: BindingInfo) -> String? {
        let isLiteral = !BindingIndex.words(of: Array(binding.routingKey.utf8)).contains(where: BindingIndex.isWildcard)
        switch type {
        case "direct": return binding.routingKey
        case "topic" where isLiteral: return binding.routingKey
        default: return nil
        }
    }
}

/// The binding keys of an exchange as a tree of words (AMQP 0-9-1 §3.1.3.3). A binding is identified by its index in
/// the exchange's `bindings`.
private struct BindingIndex {
    typealias Word = ArraySlice<UInt8>

    private struct Branch {
        /// The index in `branches` of the child for each word.
        var next: [Word: Int] = [:]
        /// The bindings whose keys end here.
        var bindings: [Int] = []
        /// Whether this branch is reached through `#`, which matches any number of words.
        var matchesAnyWords = false
    }

    /// The index of the root in `branches`.
    private static let root = 0
    private static let oneWord = Word("*".utf8)
    private static let anyWords = Word("#".utf8)

    /// For each queue or exchange that is bound, the index of the first binding that leads to it.
    private(set) var onePerDestination: [Int] = []
    /// The nodes of the tree. The first one is the root.
    private var branches = [Branch()]
    private let isTopic: Bool

    static func words(of key: RoutingKey) -> [Word] {
        key.isEmpty ? [] : key.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
    }

    static func isWildcard(_ word: Word) -> Bool { word == oneWord || word == anyWords }

    /// Indexes the bindings of an exchange of this type. The tree stays empty unless it is a direct or a topic
    /// exchange, because only those match by routing key.
    init(_ bindings: [BindingInfo], type: String) {
        isTopic = type == "topic"
        var destinations: Set<BindingScope> = []
        for (bindingIndex, binding) in bindings.enumerated() {
            if destinations.insert(binding.destinationScope).inserted { onePerDestination.append(bindingIndex) }
            guard isTopic || type == "direct" else { continue }
            insert(bindingIndex, at: path(Array(binding.routingKey.utf8)))
        }
    }

    /// Adds a binding to the branch that the words of its key lead to, creating the branches that are missing.
    private mutating func insert(_ bindingIndex: Int, at words: [Word]) {
        var branch = Self.root
        for word in words {
            if let existingChild = branches[branch].next[word] {
                branch = existingChild
            } else {
                let newChild = branches.count
                branches[branch].next[word] = newChild
                branches.append(Branch(matchesAnyWords: isTopic && word == Self.anyWords))
                branch = newChild
            }
        }
        branches[branch].bindings.append(bindingIndex)
    }

    /// The bindings of a topic exchange whose key is `#`, so that they match every routing key.
    var catchAll: [Int] {
        guard isTopic, let branchIndex = branches[Self.root].next[Self.anyWords] else { return [] }
        return branches[branchIndex].bindings
    }

    /// The bindings that match a routing key, with one array for each matching branch. All possible branches are
    /// followed at once, word by word, so no key takes exponential time.
    func matches(_ key: RoutingKey) -> [[Int]] {
        var activeBranches = withEmptyMatches([Self.root])
        for word in path(key) {
            activeBranches = withEmptyMatches(activeBranches.flatMap { nextBranches(from: $0, for: word) })
        }
        return activeBranches.sorted().map { branches[$0].bindings }
    }

    /// The branches that matching `word` leads to: the child for that exact word, the child for `*`, and this branch
    /// itself if it stands for `#`, which can match further words.
    private func nextBranches(from branchIndex: Int, for word: Word) -> [Int] {
        let branch = branches[branchIndex]
        return [
            branch.next[word], isTopic ? branch.next[Self.oneWord] : nil,
            branch.matchesAnyWords ? branchIndex : nil,
        ]
        .compactMap { $0 }
    }

    /// The words by which a key is looked up in the tree. For a direct exchange, the whole key is one word.
    private func path(_ key: RoutingKey) -> [Word] { isTopic ? Self.words(of: key) : [key[...]] }

    /// The given branches, plus those that can be reached from them through `#` alone, because `#` also matches zero
    /// words.
    private func withEmptyMatches(_ branchIndices: [Int]) -> Set<Int> {
        var reachableBranches = Set(branchIndices)
        guard isTopic else { return reachableBranches }
        for var branchIndex in branchIndices {
            while let next = branches[branchIndex].next[Self.anyWords], reachableBranches.insert(next).inserted {
                branchIndex = next
            }
        }
        return reachableBranches
    }
}
