/// What the bindings of a plugin's exchange type mean, as seen on RabbitMQ 4.3.6.
package struct PluginExchange: Hashable, Sendable {
    /// What adding or removing a binding does, besides connecting or disconnecting its own destination.
    package enum BindingEffect: Hashable, Sendable {
        case nothing
        /// The keys are distributed anew when a destination is added or removed. The distribution depends on the order in
        /// which that happened (docs/findings/consistent-hash-moves-most-keys.sh).
        case rehashesRing
        /// The keys are distributed anew by any binding, and the same bindings always give the same distribution.
        case rehashesByModulus
        /// A new binding gets the exchange's latest messages again.
        case replaysHistory
    }

    package let bindingEffect: BindingEffect
    /// Whether a message goes to some of the bound destinations, and nowhere else.
    let routesByBindings: Bool
    /// Whether the keys in `CC` and `BCC` are part of the hash (docs/findings/modulus-hash-includes-bcc.sh).
    var hashesAllKeys = false
    /// Whether the key of a binding is its weight, and no routing key.
    package var hasWeights = false

    package static let byType: [String: PluginExchange] = [
        "x-consistent-hash": PluginExchange(bindingEffect: .rehashesRing, routesByBindings: true, hasWeights: true),
        "x-modulus-hash": PluginExchange(
            bindingEffect: .rehashesByModulus, routesByBindings: true, hashesAllKeys: true),
        "x-random": PluginExchange(bindingEffect: .nothing, routesByBindings: true),
        "x-recent-history": PluginExchange(bindingEffect: .replaysHistory, routesByBindings: false),
    ]

    /// How many messages an `x-recent-history` exchange keeps, unless `x-recent-history-length` says otherwise.
    package static let defaultHistoryLength = 20
}
