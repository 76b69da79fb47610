/// A load whose sums do not add up.
package enum LoadError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Messages are missing or too many.
    case miscounted(String)

    /// What was counted.
    package var description: String {
        switch self {
        case .miscounted(let what): "the message counts do not match: \(what)"
        }
    }
}
