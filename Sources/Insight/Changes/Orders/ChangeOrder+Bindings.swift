import WarrenBasics
package import WarrenManagementModel
import WarrenTopology

extension ChangeOrder {
    package static func bind(_ binding: BindingInfo) -> ChangeOrder {
        ChangeOrder(
            words: .binding(binding, verb: "bind", inProgress: "Binding", meaning: "add"),
            target: binding.destinationID, operations: [.bind(binding)],
            logged: binding.logged,
            perform: { clients throws(EndpointError) in
                try await clients.endpoint.bind(binding)
                return .accepted
            }, evidence: .binding(binding))
    }

    package static func unbind(_ binding: BindingInfo) -> ChangeOrder {
        ChangeOrder(
            words: .binding(binding, verb: "unbind", inProgress: "Unbinding", meaning: "remove"),
            target: binding.destinationID, operations: [.unbind(binding)],
            logged: binding.logged,
            readBlastRadius: { source, _ throws(EndpointError) in
                guard try await source.endpoint.reader.bindings(.fromExchange(binding.sourceID)).contains(binding)
                else {
                    throw .notFound("the binding from '\(binding.source)' to '\(binding.destination)'")
                }
                let type = try await source.endpoint.reader.exchange(binding.sourceID)?.type
                return BlastRadius { _ in [binding.removalSentence(type.flatMap { PluginExchange.byType[$0] })] }
            },
            perform: { clients throws(EndpointError) in
                try await clients.endpoint.unbind(binding)
                return .accepted
            }, evidence: .targetIsGone)
    }
}

extension BindingInfo {
    var title: String { "\(source) → \(destination)" }

    fileprivate var logged: [String: JSONValue] {
        [
            "source": .string(source), "destination_type": .string(destinationType.rawValue),
            "routing_key": .string(routingKey), "arguments": .object(arguments),
        ]
    }

    /// Tells the user which messages are no longer routed once this binding is removed.
    fileprivate func removalSentence(_ plugin: PluginExchange?) -> String {
        // None of the known plugins compares the key of a binding with that of a message.
        if let plugin {
            let weight = plugin.hasWeights ? " (weight \(routingKey))" : ""
            return "\(destination) no longer gets messages from \(source) through this binding\(weight)."
        }
        let key = routingKey.isEmpty ? "without a key" : "with key \(routingKey)"
        let pairs = arguments.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        let argumentsClause = pairs.isEmpty ? "" : " and \(pairs.joined(separator: " "))"
        return "Messages \(key)\(argumentsClause) no longer go from \(source) to \(destination)."
    }
}

extension ChangeOrder.Words {
    /// - Parameter meaning: The verb to use in front of "binding", such as "add" for "bind".
    fileprivate static func binding(_ binding: BindingInfo, verb: String, inProgress: String, meaning: String) -> Self {
        var words = Self(verb: verb, inProgress: inProgress, noun: "binding", title: binding.title)
        words.question = "\(meaning.capitalizedFirst) binding?"
        words.customRequest = "\(meaning) the binding"
        return words
    }
}
