import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTopology

/// A queue as the form describes it, with its dead-letter queue if it gets one.
private struct NewQueue {
    let id: QueueID
    private(set) var settings: QueueSettings
    private(set) var deadLetters: (id: QueueID, settings: QueueSettings)?

    /// Reads the fields of the form. If `declaresClassicType` is false, a classic queue is declared without a type.
    ///
    /// - Throws: A problem only for values that RabbitMQ would refuse.
    init(_ fields: [Form.Field], declaresClassicType: Bool, on broker: BrokerTraits) throws(Form.Problem) {
        id = QueueID(vhost: fields[.vhost].text, name: fields[.name].text)
        try Form.check(name: id.name, field: .name, what: "a queue")
        if id.vhost.isEmpty { throw Form.Problem(.vhost, "a vhost is required; the default one is \"/\"") }
        let type = QueueType(rawValue: fields[.type].text)
        try Self.checkFlags(fields, for: type)
        if type == .stream { try Self.checkStreamFields(fields) }
        // A nil type declares the queue without the `x-queue-type` argument.
        let declaredType = type == .classic && !declaresClassicType ? nil : type
        var arguments = try Self.limitArguments(fields)
        if fields[.deadLetterQueue].isOn {
            let name = id.name + ".dlq"
            try Form.check(name: name, field: .name, what: "the dead-letter queue")
            arguments.merge(Self.deadLetterArguments(to: name, for: type)) { $1 }
            // Lift the dead-letter queue's delivery limit. A dead letter keeps its delivery count, so RabbitMQ 4's
            // default limit would drop it the first time that it is browsed.
            var deadLetterQueueArguments: [String: JSONValue] = [:]
            if type == .quorum, broker.has(.defaultDeliveryLimitNowOrLater) {
                deadLetterQueueArguments["x-delivery-limit"] = .integer(QueueRules.unreachableDeliveryLimit)
            }
            deadLetters = (
                QueueID(vhost: id.vhost, name: name),
                QueueSettings(durable: true, autoDelete: false, type: declaredType, arguments: deadLetterQueueArguments)
            )
        }
        // Arguments that the user typed override those derived from the other fields.
        arguments.merge(try Form.arguments(fields[.arguments].text, field: .arguments, known: .queueArguments)) { $1 }
        settings = QueueSettings(
            durable: fields[.durable].isOn, autoDelete: fields[.autoDelete].isOn, type: declaredType,
            arguments: arguments)
    }

    private static func checkFlags(_ fields: [Form.Field], for type: QueueType) throws(Form.Problem) {
        if type != .classic, !fields[.durable].isOn {
            throw Form.Problem(.durable, "a \(type) queue is always durable")
        }
        if type != .classic, fields[.autoDelete].isOn {
            throw Form.Problem(.autoDelete, "a \(type) queue cannot be auto-delete")
        }
    }

    /// Refuses the settings that a stream does not support.
    private static func checkStreamFields(_ fields: [Form.Field]) throws(Form.Problem) {
        for key in [FieldKey.deadLetterQueue, .maxLength, .messageTTL] {
            let isSet = key == .deadLetterQueue ? fields[key].isOn : !fields[key].text.isEmpty
            if isSet {
                throw Form.Problem(key, "a stream has none; set x-max-age or x-max-length-bytes in the arguments")
            }
        }
    }

    /// The arguments for the maximum length and the message TTL.
    private static func limitArguments(_ fields: [Form.Field]) throws(Form.Problem) -> [String: JSONValue] {
        var arguments: [String: JSONValue] = [:]
        if let length = try Self.number(fields[.maxLength], of: "messages") {
            // The default, drop-head, would discard messages that their publishers believe were delivered.
            arguments["x-max-length"] = .integer(length)
            arguments["x-overflow"] = "reject-publish"
        }
        arguments["x-message-ttl"] = try Self.number(fields[.messageTTL], of: "seconds").map { .integer($0 * 1_000) }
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

    /// Parses a positive whole number; nil if the field is empty. `unit` appears in the error message.
    private static func number(_ field: Form.Field, of unit: String) throws(Form.Problem) -> Int? {
        if field.text.isEmpty { return nil }
        guard let number = Int32(field.text), number > 0 else {
            throw Form.Problem(field.key, "enter a whole number of \(unit), or nothing")
        }
        return Int(number)
    }

    /// Describes everything that is created. Empty for a plain queue.
    var sentences: [String] {
        guard deadLetters != nil || !settings.arguments.isEmpty else { return [] }
        let queueSentence = "Creates \(id.name) with \(Form.text(of: settings.arguments))."
        guard let deadLetters else { return [queueSentence] }
        let limit = deadLetters.settings.arguments["x-delivery-limit"].map { ", with x-delivery-limit=\($0)" } ?? ""
        return [queueSentence, "Creates \(deadLetters.id.name) for its rejected and expired messages\(limit)."]
    }

    /// The mutation that declares the queue. If the user asked for a dead-letter queue, that is declared first.
    var mutation: Mutation {
        let declaration = Mutation.declareQueue(id, settings)
        guard let (deadLetterID, deadLetterSettings) = deadLetters else { return declaration }
        return Mutation(
            words: declaration.words, target: id,
            changes: [.declareQueue(deadLetterID, deadLetterSettings)] + declaration.changes,
            logged: declaration.logged.merging(["dead_letter_queue": .string(deadLetterID.name)]) { $1 },
            request: settings,
            readBlastRadius: declaration.readBlastRadius,
            perform: { [id] context throws(EndpointError) in
                // A queue's arguments cannot be changed, so if the queue exists, do not create its dead-letter queue
                // either.
                guard try await context.endpoint.existingQueue(id) == nil else {
                    throw .notBegun(
                        "the declaration",
                        reason: "\(id.name) already exists; a policy can give it a dead-letter exchange")
                }
                // The dead-letter queue is declared first, so that every dead letter has a target.
                if try await context.endpoint.existingQueue(deadLetterID) == nil {
                    _ = try await Mutation.declareQueue(deadLetterID, deadLetterSettings).perform(context)
                }
                return try await declaration.perform(context)
            }, evidence: declaration.evidence, creates: declaration.creates)
    }
}

extension Form {
    /// The form that declares a queue, by default in `vhost`. The preselected type follows the default queue type of
    /// the vhost that is entered, which is looked up in `vhosts`.
    static func declareQueue(
        vhost: String, among vhosts: [VhostInfo] = [], endpoint: EndpointCapabilities?, at now: Duration
    ) -> Form {
        // Decide whether a classic queue is declared with an explicit type. Most clients give no type, and most brokers
        // refuse their declaration (406) if the queue was created with one. But if the vhost has a default queue type,
        // RabbitMQ applies it to a declaration without a type, so "classic" must be explicit. In RabbitMQ 4 every vhost
        // has a default type, even if the broker does not report it.
        let broker = endpoint?.traits ?? .unknown
        let vhostsWithDefaultType = vhosts.filter { $0.defaultQueueType != nil }.map(\.name)
        @Sendable func queue(_ fields: [Field]) throws(Problem) -> NewQueue {
            try NewQueue(
                fields,
                declaresClassicType: broker.has(.alwaysHasDefaultQueueType)
                    || vhostsWithDefaultType.contains(name: fields[.vhost].text),
                on: broker)
        }
        return Form(
            "Declare a queue", verb: "Declare",
            fields: [
                .text(.name), .vhost(vhost),
                .choice(.type, endpoint?.queueTypes ?? [QueueType.classic]).following { fields in
                    vhosts.first { $0.name.exact == fields[.vhost].text.exact }?.defaultQueueType
                },
                .flag(.deadLetterQueue, false).hint("also creates NAME.dlq for rejected and expired messages"),
                .text(.maxLength).hint("a full queue refuses new messages; empty for no limit"),
                .text(.messageTTL).hint("seconds until a message expires; empty for no limit"),
                .flag(.durable, true), .flag(.autoDelete, false), .arguments(.arguments, known: .queueArguments),
            ], at: now
        ) { fields throws(Problem) in try queue(fields).mutation.withPreview }
        .about { (try? queue($0).sentences) ?? [] }
    }
}

/// A request to declare a queue without opening the "Declare a queue" form. Its properties are that form's fields.
package struct QueueOrder: Sendable {
    package let id: QueueID
    /// Nil for the default type of the vhost.
    package var type: String?
    package var hasDeadLetterQueue = false
    package var maxLength: Int?
    /// The time until a message expires, in seconds.
    package var messageTTL: Int?
    package var isDurable = true
    package var isAutoDelete = false
    /// The queue's optional arguments, each written as `name=value`.
    package var arguments: [String] = []

    /// A durable queue of the default type, without arguments.
    package init(_ id: QueueID) { self.id = id }
}

extension PanelContext {
    /// Fills in and submits the form that declares a queue. Returns the resulting mutation and the form's summary.
    ///
    /// - Throws: What the form would show as its error.
    package func declaration(of order: QueueOrder) throws(Form.Problem) -> (Mutation, summary: [String]) {
        var form = Form.declareQueue(
            vhost: order.id.vhost, among: monitor.vhosts.value ?? [], endpoint: monitor.capabilities, at: now)
        let filledFields = try fields(of: order)
        // A field that the order does not fill keeps the form's default.
        form.fields = filledFields + form.fields.filter { field in !filledFields.contains { $0.key == field.key } }
        guard case .change(let mutation) = try form.make(form.fields) else {
            preconditionFailure("the form that declares a queue has no second step")
        }
        return (mutation, form.summary)
    }

    /// The form's fields, filled in with the values of `order`.
    ///
    /// - Throws: If a text cannot be entered into a field, or the broker does not have the queue type.
    private func fields(of order: QueueOrder) throws(Form.Problem) -> [Form.Field] {
        let texts: [(key: FieldKey, text: String)] = [
            (.name, order.id.name), (.vhost, order.id.vhost), (.arguments, order.arguments.joined(separator: " ")),
            (.maxLength, order.maxLength?.description ?? ""), (.messageTTL, order.messageTTL?.description ?? ""),
        ]
        if let (key, _) = texts.first(where: { !Form.Field.holds($0.text) }) {
            throw Form.Problem(key, "it has a control character, or is too long")
        }
        var filledFields = texts.map { Form.Field.text($0.key, $0.text) }
        filledFields += [
            .flag(.deadLetterQueue, order.hasDeadLetterQueue), .flag(.durable, order.isDurable),
            .flag(.autoDelete, order.isAutoDelete),
        ]
        if let type = order.type {
            let types = (monitor.capabilities?.queueTypes ?? []).map(\.rawValue)
            guard types.contains(type) else {
                throw Form.Problem(.type, "this broker has \(types.joined(separator: " and ")) queues")
            }
            filledFields.append(.choice(.type, types, type))
        }
        return filledFields
    }
}
