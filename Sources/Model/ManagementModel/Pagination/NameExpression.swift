import WarrenPattern

/// A regular expression that filters a list by name, as RabbitMQ's `use_regex` does: it matches anywhere in the name,
/// and ignores case. Its cost is bounded, so it is safe to accept an expression from the network.
package struct NameExpression: Sendable {
    private let pattern: Pattern

    /// Compiles an expression. With `matchesBytes` it matches bytes, as RabbitMQ does. Otherwise it matches characters.
    /// - Throws: ``EndpointError/refused(_:reason:)`` if the text is not a regular expression.
    package init(_ text: String, matchesBytes: Bool = true) throws(EndpointError) {
        do throws(Pattern.Invalid) {
            pattern = try Pattern(text, matchesBytes ? [.ignoresCase] : [.ignoresCase, .unicode])
        } catch {
            throw .refused("the name filter", reason: "'\(text)' is not a regular expression: \(error.problem)")
        }
    }

    /// The items whose names match.
    /// - Throws: ``EndpointError/refused(_:reason:)`` if matching exceeds its limit on the number of steps.
    package func filter<Item>(_ items: [Item], name: (Item) -> String) throws(EndpointError) -> [Item] {
        var budget = Pattern.Budget()
        var matching = [Item]()
        do throws(Pattern.LimitReached) {
            for item in items where try pattern.matches(name(item), budget: &budget) { matching.append(item) }
        } catch {
            throw .refused("the name filter", reason: error.description)
        }
        return matching
    }
}
