import WarrenBasics
package import WarrenManagementModel

/// A queue to declare, with its dead-letter queue if it gets one.
package struct NewQueue: Sendable {
    /// What the user has chosen, in the console's form or on the command line.
    package struct Options: Sendable {
        package let id: QueueID
        /// Nil for the default type of the vhost.
        package var type: QueueType?
        package var hasDeadLetterQueue = false
        package var maxLength: Int?
        /// The time until a message expires, in seconds.
        package var messageTTL: Int?
        package var isDurable = true
        package var isAutoDelete = false
        /// Whether the limits and the dead-letter queue are set by a policy, which applications need not repeat.
        package var usesPolicy = false
        /// Further arguments. They override those that follow from the other options.
        package var arguments: [String: JSONValue] = [:]

        /// A durable queue of the default type, without arguments.
        package init(_ id: QueueID) { self.id = id }

        /// The seconds in a ``messageTTL`` as the user writes it: "30s", "5m", "2h", "1d", or a number of seconds.
        package static func seconds(in text: String) -> Int? { Int(text) ?? Int(secondsIn: text) }
    }

    /// One of the ``Options``. The raw value is its name in an error message.
    package enum Field: String, Sendable {
        case name, vhost, type, durable
        case deadLetterQueue = "dead-letter queue"
        case maxLength = "max length"
        case messageTTL = "message TTL"
        case autoDelete = "auto-delete"
    }

    /// An option that the broker would refuse.
    package struct Problem: Error {
        package let field: Field
        package let text: String
    }

    let id: QueueID
    let type: QueueType
    let settings: QueueSettings
    private(set) var deadLetters: (id: QueueID, settings: QueueSettings)?
    /// The settings that the queue and its dead-letter queue get from policies of their own, instead of arguments.
    private(set) var policyKeys: (queue: [String: JSONValue], deadLetters: [String: JSONValue]) = ([:], [:])

    /// `vhosts` supplies the default queue type. `broker` is nil if it has not answered yet.
    package init(_ options: Options, among vhosts: [VhostInfo], on broker: EndpointCapabilities?) throws(Problem) {
        id = options.id
        let traits = broker?.traits ?? .unknown
        let types = broker?.queueTypes ?? [.classic]
        let defaultType = vhosts.first { $0.name.exact == options.id.vhost.exact }?.defaultQueueType
        let type = options.type ?? types.first { $0.rawValue == defaultType } ?? .classic
        guard types.contains(type) else {
            throw Problem(
                field: .type, text: "this broker has only these types: \(Figures.some(types.map(\.rawValue)))")
        }
        try Self.check(options, for: type)
        self.type = type
        // Most clients give no type, and most brokers refuse their declaration (406) if the queue was created with one.
        // But RabbitMQ applies a vhost's default type to a declaration without one, so "classic" must then be explicit.
        let hasDefaultType = defaultType != nil || traits.has(.alwaysHasDefaultQueueType)
        let declaredType = type == .classic && !hasDefaultType ? nil : type
        var arguments = try Self.limitArguments(options)
        if options.hasDeadLetterQueue {
            let name = id.name + ".dlq"
            if let text = name.problem(asNameOf: "the dead-letter queue") { throw Problem(field: .name, text: text) }
            arguments.merge(Self.deadLetterArguments(to: name, for: type)) { $1 }
            var deadLetterSettings = QueueSettings(type: declaredType)
            // A dead letter keeps its delivery count, so RabbitMQ 4's default limit would drop it when it is browsed.
            if type == .quorum, traits.has(.defaultDeliveryLimitNowOrLater) {
                deadLetterSettings.arguments["x-delivery-limit"] = .integer(QueueRules.unreachableDeliveryLimit)
            }
            if options.usesPolicy, let limit = deadLetterSettings.arguments.removeValue(forKey: "x-delivery-limit") {
                policyKeys.deadLetters = ["delivery-limit": limit]
            }
            deadLetters = (QueueID(vhost: id.vhost, name: name), deadLetterSettings)
        }
        if options.usesPolicy { policyKeys.queue = Self.asPolicyKeys(exchange(&arguments, with: [:])) }
        settings = QueueSettings(
            durable: options.isDurable, autoDelete: options.isAutoDelete, type: declaredType,
            arguments: arguments.merging(options.arguments) { $1 })
    }

    private static func asPolicyKeys(_ arguments: [String: JSONValue]) -> [String: JSONValue] {
        Dictionary(uniqueKeysWithValues: arguments.map { (String($0.key.dropFirst("x-".count)), $0.value) })
    }

    private static func check(_ options: Options, for type: QueueType) throws(Problem) {
        if let text = options.id.name.problem(asNameOf: "a queue") { throw Problem(field: .name, text: text) }
        if options.id.vhost.isEmpty {
            throw Problem(field: .vhost, text: "a vhost is required; the default one is \"/\"")
        }
        guard type != .classic else { return }
        if !options.isDurable { throw Problem(field: .durable, text: "a \(type) queue is always durable") }
        if options.isAutoDelete { throw Problem(field: .autoDelete, text: "a \(type) queue cannot be auto-delete") }
        guard type == .stream else { return }
        let text = "a stream has none; set x-max-age or x-max-length-bytes in the arguments"
        if options.hasDeadLetterQueue { throw Problem(field: .deadLetterQueue, text: text) }
        if options.maxLength != nil { throw Problem(field: .maxLength, text: text) }
        if options.messageTTL != nil { throw Problem(field: .messageTTL, text: text) }
    }

    private static func limitArguments(_ options: Options) throws(Problem) -> [String: JSONValue] {
        func check(_ value: Int, _ field: Field, from minimum: Int, _ unit: String) throws(Problem) {
            let maximum = Int(Int32.max)
            if (minimum...maximum).contains(value) { return }
            throw Problem(field: field, text: "enter a whole number of \(unit) from \(minimum) to \(maximum.grouped)")
        }
        var arguments: [String: JSONValue] = [:]
        if let length = options.maxLength {
            try check(length, .maxLength, from: 1, "messages")
            // The default, drop-head, would discard messages that their publishers believe were delivered.
            arguments["x-max-length"] = .integer(length)
            arguments["x-overflow"] = "reject-publish"
        }
        if let seconds = options.messageTTL {
            try check(seconds, .messageTTL, from: 0, "seconds")
            arguments["x-message-ttl"] = .integer(seconds * 1_000)
        }
        return arguments
    }

    private static func deadLetterArguments(to name: String, for type: QueueType) -> [String: JSONValue] {
        var arguments: [String: JSONValue] = [:]
        // The default exchange reaches every queue by its name, so no exchange or binding is needed.
        arguments["x-dead-letter-exchange"] = ""
        arguments["x-dead-letter-routing-key"] = .string(name)
        // Without these a quorum queue may lose dead letters
        // (https://www.rabbitmq.com/docs/quorum-queues#dead-lettering).
        if type == .quorum {
            arguments["x-dead-letter-strategy"] = "at-least-once"
            arguments["x-overflow"] = "reject-publish"
        }
        return arguments
    }

    /// Describes everything that is created. Empty for a plain queue.
    package var sentences: [String] {
        guard !settings.arguments.isEmpty || !policyKeys.queue.isEmpty else { return [] }
        let hasOnlyType = settings.arguments.keys.allSatisfy { $0 == "x-queue-type" }
        let duty =
            hasOnlyType ? nil : "Applications must declare it with the same arguments, unless you set them by policy."
        return [queueSentence, deadLetterSentence, duty].compactMap { $0 }
    }

    var queueSentence: String {
        let arguments = settings.arguments.isEmpty ? "" : " with \(settings.arguments.pairs)"
        let policy = policyKeys.queue.isEmpty ? "" : ", and a policy with \(policyKeys.queue.pairs)"
        return "Creates \(id.name)\(arguments)\(policy)."
    }

    var deadLetterSentence: String? {
        guard let deadLetters else { return nil }
        let limit = deadLetters.settings.arguments["x-delivery-limit"].map { ", with x-delivery-limit=\($0)" } ?? ""
        return "Creates \(deadLetters.id.name) for its rejected and expired messages\(limit)."
    }
}

extension String {
    /// The longest name, in bytes, that fits an AMQP short string.
    package static let maxNameBytes = 255

    /// Why this is too long for a name; nil if it is not.
    package var nameLengthProblem: String? {
        utf8.count > Self.maxNameBytes ? "\(utf8.count) bytes; the limit for a name is \(Self.maxNameBytes)" : nil
    }

    /// Why a new object, such as "a queue", cannot have this name; nil if it can.
    package func problem(asNameOf object: String) -> String? {
        if isEmpty { return "\(object) needs a name" }
        if unicodeScalars.contains(where: { $0.properties.generalCategory == .control }) {
            return "it has a control character"
        }
        return hasPrefix("amq.") ? "names that begin with \"amq.\" are reserved" : nameLengthProblem
    }
}
