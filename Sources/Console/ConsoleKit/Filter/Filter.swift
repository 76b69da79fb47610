package import WarrenPattern

/// A filter for a list, as typed after `/`: terms separated by spaces, all of which must hold.
///
/// ```
/// orders            the name or a column of text contains it, ignoring case
/// bill*.dlq         `*` stands for any characters
/// !test             none of them does
/// ~^orders\.(eu|us) one of them matches the regular expression (PCRE2), ignoring case
/// ready>1000        a field or the title of a column, with = != < <= > >= and numbers with k, M, G
/// type=quorum       texts are compared whole, ignoring case
/// "a = b"           quotes keep spaces and signs
/// ```
///
/// `!` before any term inverts it. A value that the broker does not provide passes no comparison, inverted or not.
/// Neither does a lower bound that leaves the answer open.
package struct Filter<Item>: Sendable {
    /// The filter exactly as the user typed it.
    package let text: String
    let terms: [FilterTerm]
    /// Everything that a term can compare: first the filter fields, then the columns.
    private let compared: [Column<Item>]
    /// All terms combined into one function. With 100,000 items, iterating over generic arrays took longer than the
    /// tests themselves.
    private let test: Test
    private let termTests: [Test]
    private typealias Test = @Sendable (Item, inout Pattern.Budget) throws -> Bool

    /// The filter that lets everything pass.
    package init() {
        text = ""
        terms = []
        compared = []
        termTests = []
        test = { @Sendable _, _ in true }
    }

    /// Parses a filter for a list with these columns, including hidden ones. A text term searches the columns marked
    /// ``Column/searched``, and with `searchesColumns` also every visible text column.
    /// - Throws: ``FilterError`` if the text is not a valid filter for these columns.
    package init(_ text: String, columns: [Column<Item>], searchesColumns: Bool) throws(FilterError) {
        self.text = text
        let columns = text.isEmpty ? [] : columns.filter { $0.value != nil }
        let fields = columns.filter { $0.field != nil }
        terms = try Self.parser(fields: fields, columns: columns).terms(of: text)
        // Collect the accessors that each kind of term reads: `compared` for comparisons such as `ready>0`, `searched`
        // for plain text, and `forRegex` for regular expressions.
        let compared = fields + columns
        let searched = columns.filter { column in
            if column.isSearched { return true }
            return searchesColumns && column.isShown && column.kind == .text
        }.compactMap { $0.value }
        // Without `searchesColumns`, match regular expressions against the name only. An expression such as `\D` must
        // select the same rows here as on the broker, which sees only names.
        let forRegex = searchesColumns ? searched : Array(searched.prefix(1))
        self.compared = compared
        termTests = terms.map { Self.test($0, compared: compared, searched: searched, forRegex: forRegex) }
        // An item fails as soon as one term is false.
        test = Self.join(termTests[...], decidedBy: false)
    }

    /// A parser that knows the names and the kinds of these fields and columns.
    private static func parser(fields: [Column<Item>], columns: [Column<Item>]) -> FilterParser {
        FilterParser(
            fields: fields.map { FilterParser.Field(names: $0.field.map { [$0.name] } ?? [], kind: $0.kind) },
            columns: columns.map {
                FilterParser.Field(
                    names: [$0.title, $0.wholeTitle].flatMap(FilterParser.names(ofColumn:)), kind: $0.kind)
            })
    }

    /// Whether the filter has no terms, so that every item passes.
    package var isEmpty: Bool { terms.isEmpty }

    /// The search text, if the filter consists of a single plain text term; otherwise nil.
    package var onlyText: (text: String, isInverse: Bool)? {
        guard terms.count == 1, case .contains(let text) = terms[0].test else { return nil }
        return (text, terms[0].isInverse)
    }

    /// Whether an item passes. `budget` limits the work of regular expressions, and is shared by all items of a list.
    /// - Throws: If matching a regular expression takes too much work.
    package func passes(_ item: Item, budget: inout Pattern.Budget) throws -> Bool { try test(item, &budget) }

    /// The items that pass the filter.
    /// - Throws: If matching a regular expression takes too much work.
    package func passing(_ items: [Item]) throws -> [Item] {
        var budget = Pattern.Budget()
        return try isEmpty ? items : items.filter { try passes($0, budget: &budget) }
    }

    /// Whether an item has a value for every field that the filter compares.
    package func canJudge(_ item: Item) -> Bool { terms.allSatisfy { canJudge(item, by: $0) } }

    private func canJudge(_ item: Item, by term: FilterTerm) -> Bool {
        guard case .field(let index, let comparison, let wanted) = term.test else { return true }
        return compared[index].outcome(of: comparison, with: wanted)(item) != nil
    }

    /// How many items fail only because they lack a number or a flag that the filter compares. They may or may not match.
    /// - Throws: If matching a regular expression takes too much work.
    package func undecidedCount(in items: [Item]) throws -> Int {
        // A missing text, such as the name of a policy, means that there is none.
        let decidingTerms = terms.filter { term in
            switch term.test {
            case .field(_, _, .number), .field(_, _, .flag): true
            default: false
            }
        }
        guard !decidingTerms.isEmpty else { return 0 }
        var budget = Pattern.Budget()
        return try items.count { item in
            guard decidingTerms.contains(where: { !canJudge(item, by: $0) }) else { return false }
            return try zip(terms, termTests).allSatisfy { term, test in
                try !canJudge(item, by: term) || test(item, &budget)
            }
        }
    }

    /// Compiles one term into a function that tests an item.
    ///
    /// - Parameter compared: The columns that a comparison's field index refers to.
    /// - Parameter searched: The accessors whose text a plain or wildcard term searches.
    /// - Parameter forRegex: The accessors whose text a regular expression is matched against.
    private static func test(
        _ term: FilterTerm, compared: [Column<Item>], searched: [Column<Item>.Value],
        forRegex: [Column<Item>.Value]
    ) -> Test {
        let isInverse = term.isInverse
        /// A test of whether `holds` is true for any of the accessors' texts, negated for an inverted term.
        func anyText(
            in accessors: [Column<Item>.Value],
            _ holds: @escaping @Sendable (String, inout Pattern.Budget) throws -> Bool
        ) -> Test {
            let tests = accessors.map { value -> Test in
                { item, budget in
                    guard case .text(let text)? = value(item) else { return false }
                    return try holds(text, &budget)
                }
            }
            let isFound = join(tests[...], decidedBy: true)
            return { item, budget in try isFound(item, &budget) != isInverse }
        }
        switch term.test {
        case .contains(let needle): return anyText(in: searched) { text, _ in text.contains(ignoringCase: needle) }
        case .matches(let pattern, let isWildcard):
            return anyText(in: isWildcard ? searched : forRegex) { try pattern.matches($0, budget: &$1) }
        case .field(let index, let comparison, let wanted):
            let outcome = compared[index].outcome(of: comparison, with: wanted)
            return { item, _ in outcome(item) == !isInverse }
        }
    }

    /// Combines tests into one that stops at the first test to return `result`. That is an "or" if `result` is true,
    /// and an "and" if it is false. Splitting the tests in halves keeps the call stack shallow.
    private static func join(_ tests: ArraySlice<Test>, decidedBy result: Bool) -> Test {
        // With no tests at all, an "or" is false and an "and" is true.
        guard tests.count > 1 else { return tests.first ?? { @Sendable _, _ in !result } }
        let first = join(tests.prefix(tests.count / 2), decidedBy: result)
        let second = join(tests.dropFirst(tests.count / 2), decidedBy: result)
        return { item, budget in
            if try first(item, &budget) == result { return result }
            return try second(item, &budget)
        }
    }

    /// The lines of the filter help for these columns: the syntax, then every field with its meaning.
    package static func help(columns: [Column<Item>], searchesColumns: Bool) -> [(form: String, meaning: String)] {
        let searchedText = searchesColumns ? "the name or a column" : "the name, vhost or type"
        let forms = [
            ("text  !text", "\(searchedText) contains the text (with !, does not); * stands for any characters"),
            ("~regex", "\(searchesColumns ? searchedText : "the name") matches the expression (PCRE), ignoring case"),
            (
                "field>1000",
                "a field below or a column title; = != < <= > >=; numbers may use k, M, G; separate terms with spaces"
            ),
        ]
        return forms + columns.compactMap(\.field).map { ($0.name, $0.meaning) }
    }
}

extension Column {
    /// Returns whether a comparison holds for an item. That is nil if the item has no value, or only bounds that leave
    /// the answer open.
    fileprivate func outcome(of comparison: FilterComparison, with wanted: FilterValue) -> Read<Bool?> {
        { [value, upperBound] item in
            guard let actual = value?(item) else { return nil }
            let holds = comparison.holds(actual, wanted)
            guard let most = upperBound?(item), case .number(let least) = actual, case .number(let limit) = wanted,
                least <= limit, limit <= most
            else { return holds }
            let holdsAlike = [limit, most].allSatisfy { comparison.holds(.number($0), wanted) == holds }
            return holdsAlike ? holds : nil
        }
    }
}

extension String {
    fileprivate func contains(ignoringCase needle: String) -> Bool {
        func lower(_ byte: UInt8) -> UInt8 {
            let isUppercase = (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte)
            return isUppercase ? byte - UInt8(ascii: "A") + UInt8(ascii: "a") : byte
        }
        var text = self
        var needle = needle
        // Nearly all names are ASCII. Comparing 100,000 of them by character instead of by byte takes a tenth of a
        // second.
        let asciiResult = text.withUTF8 { text in
            needle.withUTF8 { needle -> Bool? in
                // Both are ASCII if no byte has its highest bit set.
                let isASCII = (text.reduce(0, |) | needle.reduce(0, |)) < 128
                guard isASCII else { return nil }
                let possibleStarts = 0..<Swift.max(0, text.count - needle.count + 1)
                return possibleStarts.contains { start in
                    needle.indices.allSatisfy { lower(text[start + $0]) == lower(needle[$0]) }
                }
            }
        }
        return asciiResult ?? lowercased().contains(needle.lowercased())
    }
}

struct FilterTerm: Hashable, Sendable {
    /// The condition of a term.
    enum Test: Hashable, Sendable {
        /// The name contains a text.
        case contains(String)
        /// The name matches a regular expression. With `isWildcard`, the user typed a text containing `*`, which is
        /// searched for in the same columns as a plain text.
        case matches(Pattern, isWildcard: Bool = false)
        /// Compares a field or a column with a value. The index refers to the list of all fields followed by all
        /// columns.
        case field(Int, FilterComparison, FilterValue)
    }

    /// Whether the term is negated by a leading `!`.
    var isInverse: Bool
    var test: Test
}

extension FilterComparison {
    /// Whether the comparison holds between two values that have no order.
    private func holds(givenEqual isEqual: Bool) -> Bool {
        switch self {
        case .equal: isEqual
        case .notEqual: !isEqual
        case .less, .lessOrEqual, .greater, .greaterOrEqual: false
        }
    }

    /// Whether the comparison holds between two values. It never does for values of different kinds, which the parser
    /// rejects.
    func holds(_ value: FilterValue, _ wanted: FilterValue) -> Bool {
        switch (value, wanted) {
        case (.text(let value), .text(let wanted)):
            return holds(givenEqual: value.lowercased() == wanted.lowercased())
        case (.flag(let value), .flag(let wanted)):
            return holds(givenEqual: value == wanted)
        case (.number(let value), .number(let wanted)):
            switch self {
            case .equal: return value == wanted
            case .notEqual: return value != wanted
            case .less: return value < wanted
            case .lessOrEqual: return value <= wanted
            case .greater: return value > wanted
            case .greaterOrEqual: return value >= wanted
            }
        default: return false
        }
    }
}
