import WarrenBasics
package import WarrenManagementModel

/// The arguments or policy keys that a form completes and checks before it sends them. Other names are sent as they are
/// typed, because plugins and other brokers have their own.
///
/// Sources: https://www.rabbitmq.com/docs/queues#optional-arguments, /docs/quorum-queues and /docs/streams.
package struct KnownSettings: Sendable {
    /// The values that a setting takes.
    package enum Kind: Sendable {
        case number(atLeast: Int, unit: String? = nil)
        /// A number of milliseconds. It may also be typed as a time, such as `30s`.
        case duration(atLeast: Int)
        case flag
        case oneOf([String])
        case text
        /// The name of an exchange.
        case exchange
        /// A number with one of the units Y, M, D, h, m and s.
        case age

        /// Whether the value is always sent as a string, even if it looks like a number, such as the routing key `404`.
        var isText: Bool {
            switch self {
            case .number, .duration, .flag: false
            case .oneOf, .text, .exchange, .age: true
            }
        }

        /// Why a value is invalid, worded to follow "'VALUE' is"; nil if it is valid.
        package func refusal(of value: JSONValue) -> String? {
            switch (self, value) {
            case (.number(let least, _), .integer(let number)), (.duration(let least), .integer(let number)):
                number < least ? "less than \(least)" : nil
            case (.number(_, let unit), _): "not a whole number" + (unit.map { " of \($0)" } ?? "")
            case (.duration, _): "neither a number of milliseconds nor a time such as 30s"
            case (.flag, .bool), (.text, .string), (.exchange, .string): nil
            case (.flag, _): "neither true nor false"
            case (.oneOf(let words), .string(let word)) where words.contains(word): nil
            case (.oneOf(let words), _): "not one of \(words.joined(separator: ", "))"
            case (.age, .string(let text)) where Self.isAge(text): nil
            case (.age, _): "not an age such as 7D or 12h"
            case (.text, _), (.exchange, _): "not a string"
            }
        }

        /// The value that the broker takes for a time such as `30s` or `1d`; nil if the text needs no conversion.
        func value(ofTime text: String) -> JSONValue? {
            guard let seconds = Int(secondsIn: text) else { return nil }
            return switch self {
            case .duration: .integer(seconds * 1_000)
            // RabbitMQ writes days with a capital letter.
            case .age: .string(text.replacing("d", with: "D"))
            case .number, .flag, .oneOf, .text, .exchange: nil
            }
        }

        /// Whether a text is a whole number followed by a unit of time, such as "7D".
        private static func isAge(_ text: String) -> Bool {
            UInt(text.dropLast()) != nil && "YMDhms".contains(text.suffix(1))
        }
    }

    package var kinds: [String: Kind] = [:]

    private static let milliseconds = Kind.duration(atLeast: 0)
    private static let bytes = Kind.number(atLeast: 0, unit: "bytes")

    /// Settings that are policy keys and, with the prefix `x-`, also queue arguments.
    private static let common: [String: Kind] = [
        "message-ttl": milliseconds, "expires": .duration(atLeast: 1),
        "max-length": .number(atLeast: 0), "max-length-bytes": bytes,
        "overflow": .oneOf(["drop-head", "reject-publish", "reject-publish-dlx"]),
        "dead-letter-exchange": .exchange, "dead-letter-routing-key": .text,
        "dead-letter-strategy": .oneOf(["at-most-once", "at-least-once"]),
        // -1 turns the limit off, since RabbitMQ 4.0.
        "delivery-limit": .number(atLeast: -1), "consumer-timeout": milliseconds,
        "delayed-retry-type": .oneOf(["disabled", "all", "failed", "returned"]),
        "delayed-retry-min": milliseconds, "delayed-retry-max": milliseconds,
        "queue-leader-locator": .oneOf(["client-local", "balanced", "least-leaders", "random"]),
        "max-age": .age, "stream-max-segment-size-bytes": bytes, "initial-cluster-size": .number(atLeast: 1),
    ]

    package static let queueArguments = KnownSettings(
        kinds: Dictionary(uniqueKeysWithValues: common.map { ("x-" + $0.key, $0.value) }).merging([
            "x-max-priority": .number(atLeast: 0), "x-single-active-consumer": .flag,
            "x-quorum-initial-group-size": .number(atLeast: 1),
        ]) { _, added in added })

    package static let policyKeys = KnownSettings(
        kinds: common.merging([
            "alternate-exchange": .exchange, "federation-upstream": .text, "federation-upstream-set": .text,
        ]) { _, added in added })

    package static let exchangeArguments = KnownSettings(kinds: ["alternate-exchange": .exchange])

    package static let bindingArguments = KnownSettings(kinds: [
        "x-match": .oneOf(["all", "any", "all-with-x", "any-with-x"])
    ])

    /// The known name that the user probably meant by an unknown name: one that differs only by `x-`, by underscores or
    /// by a typo. This check matters because brokers silently ignore an argument that they do not know.
    func suggestion(for name: String, value: JSONValue) -> String? {
        let normalizedName = name.lowercased().replacing("_", with: "-")
        // Only bindings know `x-match`. Their other arguments are header names, so "match" and "x-batch" are not typos.
        if let matchKind = kinds["x-match"] {
            // Only a name with the prefix "x-" and a value such as "all" is taken for a misspelt `x-match`.
            let looksLikeMatchArgument = normalizedName.hasPrefix("x-") && matchKind.refusal(of: value) == nil
            return looksLikeMatchArgument ? Spelling.nearest(to: normalizedName, among: kinds.keys) : nil
        }
        let spellings = [normalizedName, "x-" + normalizedName, String(normalizedName.trimmingPrefix("x-"))]
        return spellings.first { kinds[$0] != nil }
            ?? spellings.compactMap { Spelling.nearest(to: $0, among: kinds.keys) }.first
    }

    /// A hint that names the unit of the setting being typed at the end of `text`; nil if that setting has no unit.
    @Sendable private func unit(of text: String) -> String? {
        let lastWord = text.split(separator: " ", omittingEmptySubsequences: false).last ?? ""
        let name = String(lastWord.prefix { $0 != "=" })
        return switch kinds[name] {
        case .number(_, let unit?): "\(name) is in \(unit)"
        case .duration: "\(name) is in milliseconds, or a time such as 30s"
        default: nil
        }
    }

    /// The completions for a field of settings: first `name=`, and then the values that this setting accepts.
    package var names: Form.Names {
        let exchanges = Form.Names.exchanges()
        return Form.Names(resources: exchanges.resources, areWords: true, note: unit) { beginning, fields, monitor in
            guard beginning.contains("=") else { return kinds.keys.map { $0 + "=" } }
            let name = String(beginning.prefix { $0 != "=" })
            let values: [String] =
                switch kinds[name] {
                case .oneOf(let words): words
                case .flag: ["true", "false"]
                case .exchange: exchanges.candidates("", fields, monitor).filter { !$0.isEmpty }
                default: []
                }
            // A value with a space must be quoted, because spaces separate the pairs.
            return values.map { $0.contains(" ") ? Form.text(of: [name: .string($0)]) : "\(name)=\($0)" }
        }
    }
}
