package import WarrenPattern

/// The place of a policy among others: the highest priority comes first. RabbitMQ does not define which of two equal
/// priorities wins; here the name that sorts first wins.
package struct PolicyRank: Comparable, Sendable {
    let name: String
    let priority: Int

    package init(name: String, priority: Int) {
        self.name = name
        self.priority = priority
    }

    /// Whether the left policy takes precedence, so that sorting puts the winning policy first.
    package static func < (left: PolicyRank, right: PolicyRank) -> Bool {
        if left.priority != right.priority { return left.priority > right.priority }
        return left.name.utf8.lexicographicallyPrecedes(right.name.utf8)
    }
}

/// Policies that compete for the objects of one vhost. Operator policies have a ranking of their own.
///
/// `Value` is whatever the caller stores for each policy, and gets back from lookups.
package struct PolicyRanking<Value> {
    private struct Entry {
        let value: Value
        let rank: PolicyRank
        /// The compiled pattern. Compiling can fail, because a broker may have accepted the pattern with a different
        /// release of PCRE2.
        let pattern: Result<Pattern, Pattern.Invalid>
        /// The bytes with which every matching name starts; empty if unknown.
        let prefix: [UInt8]
        /// The kinds of object that the policy can apply to.
        let subjects: [PolicySubject]
    }

    private let table: PolicyTable
    private let skipsByPrefix: Bool
    /// The policies in order of rank, highest first.
    private var entries: [Entry] = []

    /// Creates an empty ranking. `table` says which settings each queue type supports.
    ///
    /// `skipsByPrefix` saves work: a pattern that starts with `^` and literal text is then not evaluated for names that
    /// do not start with that text.
    package init(_ table: PolicyTable, skipsByPrefix: Bool = false) {
        self.table = table
        self.skipsByPrefix = skipsByPrefix
    }

    package var count: Int { entries.count }

    /// The policy with exactly this name.
    package subscript(name: String) -> Value? { entries.first { $0.rank.name.exact == name.exact }?.value }

    /// Adds a policy whose name is not in the ranking yet. `value` is what lookups return for it.
    /// - Returns: The error if the policy's pattern is invalid, otherwise nil. The policy is added in both cases.
    @discardableResult
    package mutating func insert(_ value: Value, as policy: PolicyInfo) -> Pattern.Invalid? {
        let entry = Entry(
            value: value, rank: PolicyRank(name: policy.name, priority: policy.priority),
            pattern: Result { () throws(Pattern.Invalid) in try Pattern(policy.pattern) },
            prefix: skipsByPrefix ? Self.literalPrefix(of: policy.pattern) : [],
            subjects: subjects(of: policy))
        // A rank that compares as smaller wins, so the entry goes after the last policy that wins over it.
        let predecessorIndex = entries.lastIndex { $0.rank <= entry.rank }
        let insertionIndex = predecessorIndex.map { $0 + 1 } ?? 0
        entries.insert(entry, at: insertionIndex)
        guard case .failure(let error) = entry.pattern else { return nil }
        return error
    }

    /// The kinds of object that a policy targets, and that support all of its settings.
    private func subjects(of policy: PolicyInfo) -> [PolicySubject] {
        PolicySubject.allCases.filter { subject in
            guard policy.targets(subject.queueType) else { return false }
            // Only queue types can lack a setting, so an exchange needs no further check.
            guard let type = subject.queueType else { return true }
            return policy.settings(lackedBy: type, in: table).isEmpty
        }
    }

    /// Removes the policy with this name, if there is one.
    package mutating func remove(_ name: String) { entries.removeAll { $0.rank.name.exact == name.exact } }

    /// Finds the highest-ranked policy that applies to the object with this name and kind. The steps that pattern
    /// matching takes are charged to `budget`.
    /// - Returns: The `winner`, which is nil if no policy matches. `undecided` lists the policies that were skipped on
    ///   the way, because their patterns are invalid or took too many steps. RabbitMQ skips such policies too.
    package func choose(
        for name: String, _ subject: PolicySubject, budget: inout Pattern.Budget
    ) -> (winner: Value?, undecided: [(policy: Value, cause: any Error)]) {
        var undecided: [(policy: Value, cause: any Error)] = []
        for entry in entries where name.utf8.starts(with: entry.prefix) && entry.subjects.contains(subject) {
            do {
                if try entry.pattern.get().matches(name, budget: &budget) { return (entry.value, undecided) }
            } catch {
                undecided.append((entry.value, error))
            }
        }
        return (nil, undecided)
    }

    /// The literal characters after the pattern's leading `^`, with which every matching name must start. The last one
    /// is left out, because a quantifier may follow it. The result is empty if the pattern contains `|`, because an
    /// alternative may start differently.
    private static func literalPrefix(of pattern: String) -> [UInt8] {
        guard pattern.hasPrefix("^"), !pattern.contains("|") else { return [] }
        func isLiteral(_ character: Character) -> Bool {
            guard character.isASCII else { return false }
            return character.isLetter || character.isNumber || "-_".contains(character)
        }
        return Array(pattern.dropFirst().prefix(while: isLiteral).utf8.dropLast())
    }
}
