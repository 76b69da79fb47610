/// Why a load round failed although no channel did.
package enum LoadError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Fewer or more messages arrived than were published.
    case miscounted(String)

    package var description: String {
        switch self {
        case .miscounted(let what): "the message counts do not match: \(what)"
        }
    }
}
