/// A failure of a load round that is not a connection or channel error.
package enum LoadError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Fewer or more messages arrived than were published.
    case miscounted(String)

    package var description: String {
        switch self {
        case .miscounted(let what): "the message counts do not match: \(what)"
        }
    }
}
