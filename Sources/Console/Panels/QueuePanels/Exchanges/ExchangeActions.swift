import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

extension Action {
    static let tree = Action(
        name: "tree", defaultKeys: ["Z", .function(5)], label: "tree",
        description: "show exchanges, bindings and queues as a tree",
        group: .view, footerRank: 3,
        run: { state in
            let openExchange = state.list.opened == nil ? nil : state.targetExchange
            return [.open(.tree(from: openExchange))]
        })

    static let declareExchange = Action(
        name: "declare-exchange", defaultKeys: ["c"], label: "declare",
        description: "declare an exchange",
        group: .change, isDangerous: true, footerRank: 2,
        run: { state in
            let vhost = state.pageRequest.vhost ?? state.targetExchange?.vhost ?? "/"
            return [.form(.declareExchange(vhost: vhost, at: state.now))]
        })

    static let deleteExchange = Action(
        name: "delete-exchange", defaultKeys: [.control("d")], label: "delete",
        description: "delete the exchange with its bindings",
        group: .change, isDangerous: true, needsSelection: true, needs: [.deletableExchange], footerRank: 4,
        naming: .target,
        run: { state in state.act(on: state.targetExchange) { [.confirm(.deleteExchange($0))] } })

    /// Publishes to the selected exchange or, in the Queues panel, to the selected queue through the default exchange.
    package static let publish = Action(
        name: "publish", defaultKeys: ["P"], label: "publish",
        description: "publish a message",
        group: .change, isDangerous: true, operation: .publish, needsSelection: true,
        needs: [.notInternal, QueueCheck.hasMajority.asPrecondition],
        footerRank: 6, naming: .target,
        run: { state in
            let queue = state.targetQueue
            let bodies = state[ExchangesPanel.self].publishedBodies
            let defaultExchange = queue.map { ObjectID(vhost: $0.vhost, name: "") }
            return state.act(on: defaultExchange ?? state.targetExchange) {
                [.form(.publish(to: $0, key: queue?.name ?? "", after: bodies, at: state.now))]
            }
        })
}

extension Precondition {
    fileprivate static let deletableExchange = Precondition { state in
        state.targetExchange?.isBuiltInExchange == true ? "built-in exchanges cannot be deleted" : nil
    }

    fileprivate static let notInternal = Precondition { state in
        guard let id = state.targetExchange else { return nil }
        let exchange = state.monitor.exchanges.value?.items.first { $0.id == id }
        return exchange?.internal == true ? "it is internal: only other exchanges publish to it" : nil
    }
}

extension ObjectID {
    /// Whether this names the default exchange or one of the `amq.*` exchanges, which every vhost has.
    var isBuiltInExchange: Bool { name.isEmpty || name.hasPrefix("amq.") }
}

extension PanelContext {
    /// The selected or open exchange.
    var targetExchange: ObjectID? { target(as: ObjectRef.exchange) }
}

extension ConsoleOrder {
    static func declareExchange(_ id: ObjectID, _ settings: ExchangeSettings) -> ConsoleOrder {
        ConsoleOrder(.declareExchange(id, settings), creates: .exchange(id))
    }

    static func deleteExchange(_ id: ObjectID) -> ConsoleOrder {
        ConsoleOrder(.deleteExchange(id), removes: .exchange(id))
    }

    /// Also remembers the body for the next publish form.
    package static func publish(_ id: ObjectID, _ message: OutgoingMessage) -> ConsoleOrder {
        ConsoleOrder(
            .publish(id, message),
            willStart: { _ in
                let body = String(decoding: message.payload, as: UTF8.self)
                return [ExchangesPanel.change { $0.remember(body) }]
            })
    }
}

extension Form {
    package static func declareExchange(vhost: String, at now: Duration) -> Form {
        Form(
            "Declare an exchange", verb: "Declare",
            fields: [
                .text(.name), .vhost(vhost), .choice(.type, ["direct", "fanout", "topic", "headers"]),
                .flag(.durable, true), .flag(.autoDelete, false), .flag(.isInternal, false),
                .text(.alternate).completing(.exchanges()).hint("the exchange that gets what this one cannot route"),
                .arguments(.arguments, known: .exchangeArguments),
            ], at: now
        ) { fields throws(Problem) in
            try check(name: fields[.name].text, field: .name, what: "an exchange")
            if fields[.vhost].text.isEmpty { throw Problem(.vhost, "a vhost is required; the default one is \"/\"") }
            var arguments = try arguments(fields[.arguments].text, field: .arguments, known: .exchangeArguments)
            if !fields[.alternate].text.isEmpty { arguments["alternate-exchange"] = .string(fields[.alternate].text) }
            return .declareExchange(
                ObjectID(vhost: fields[.vhost].text, name: fields[.name].text),
                ExchangeSettings(
                    type: fields[.type].text, durable: fields[.durable].isOn, autoDelete: fields[.autoDelete].isOn,
                    internal: fields[.isInternal].isOn, arguments: arguments))
        }
    }

    /// The form that publishes one message. `bodies` are the bodies that were published earlier, newest first.
    package static func publish(to exchange: ObjectID, key: String, after bodies: [String] = [], at now: Duration)
        -> Form
    {
        Form(
            "Publish to \(exchange.name.isEmpty ? "the default exchange" : exchange.name)", verb: "Publish",
            fields: [
                exchange.name.isEmpty
                    ? .text(.routingKey, key).completing(.queues(in: exchange.vhost)) : .text(.routingKey, key),
                .lines(.body, earlier: bodies), .flag(.persistent, true),
                .text(.contentType, "text/plain").completing(.fixed(["application/json", "text/plain"])),
                .text(.headers).hint("name=value pairs, separated by spaces"),
                .text(.replyTo).completing(.queues(in: exchange.vhost)).hint("the queue for the reply to a request"),
                .text(.correlationID).hint("a text that the reply will repeat"),
                .text(.properties).completing(.fixed(otherProperties.map { $0 + "=" }, areWords: true))
                    .hint("name=value pairs, such as priority=5 expiration=60000"),
            ], at: now
        ) { fields throws(Problem) in
            try check(key: fields[.routingKey].text, field: .routingKey)
            if exchange.name.isEmpty, fields[.routingKey].text.isEmpty {
                throw Problem(.routingKey, "enter the queue's name as the key")
            }
            let body = Array(fields[.body].text.utf8)
            let properties = try properties(in: fields).json
            return .publish(
                exchange, OutgoingMessage(routingKey: fields[.routingKey].text, payload: body, properties: properties))
        }.about { fields in
            ((try? properties(in: fields))?.headerWarnings ?? []).map { $0 + "." }
        }
    }

    /// The properties that have fields of their own in the publish form.
    private static let propertyFields: KeyValuePairs<FieldKey, String> = [
        .contentType: "content_type", .replyTo: "reply_to", .correlationID: "correlation_id",
    ]

    private static let otherProperties = OutgoingProperties.names.filter { name in
        name != "delivery_mode" && !propertyFields.contains { $0.value == name }
    }

    private static func properties(in fields: [Field]) throws(Problem) -> OutgoingProperties {
        var settings = propertyFields.map { (field: $0.key, name: $0.value, text: fields[$0.key].text) }
            .filter { !$0.text.isEmpty }
        for (name, value) in try arguments(fields[.properties].text, field: .properties).sorted(by: { $0.key < $1.key })
        {
            settings.append((.properties, name, value.stringValue ?? value.json))
        }
        var properties = OutgoingProperties(isPersistent: fields[.persistent].isOn)
        for (field, name, text) in settings {
            do { try properties.set(name, to: text) } catch { throw Problem(field, error.text) }
        }
        let headers = try arguments(fields[.headers].text, field: .headers)
        do { try properties.setHeaders(headers) } catch { throw Problem(.headers, error.text) }
        return properties
    }
}
