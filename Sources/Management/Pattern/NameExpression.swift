/// A regular expression that filters a list by name, as RabbitMQ's `use_regex` does: it matches anywhere in the name, and
/// ignores the case of ASCII letters. Its cost is bounded, so it may come from the network.
public struct NameExpression: Sendable {
    /// Most steps of the matcher for one list: about a second.
    static let mostSteps = 200_000_000

    private let pattern: PolicyPattern

    /// Throws ``EndpointError/refused(_:reason:)`` if ``PolicyPattern`` refuses the text.
    public init(_ text: String) throws(EndpointError) {
        do throws(PolicyPattern.Problem) {
            pattern = try PolicyPattern("(?i)" + text)
        } catch {
            throw .refused("the name filter", reason: "'\(text)' is not a regular expression: \(error.problem)")
        }
    }

    /// The items whose names match. Throws ``EndpointError/refused(_:reason:)`` if that would take too long.
    public func filter<Item>(_ items: [Item], name: (Item) -> String) throws(EndpointError) -> [Item] {
        guard items.reduce(0, { $0 + pattern.cost(of: name($1)) }) <= Self.mostSteps else {
            throw .refused("the name filter", reason: "the regular expression is too large for \(items.count) names")
        }
        return items.filter { pattern.matches(name($0)) }
    }
}
