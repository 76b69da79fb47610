import WarrenChanges
import WarrenConsoleKit
package import WarrenManagementModel
package import WarrenPanelKit

extension Form {
    /// The form that declares a queue, by default in `vhost`. The preselected type follows the default queue type of
    /// the vhost that is entered, which is looked up in `vhosts`.
    package static func declareQueue(
        vhost: String, among vhosts: [VhostInfo] = [], endpoint: EndpointCapabilities?, at now: Duration
    ) -> Form {
        @Sendable func queue(_ fields: [Field]) throws(Problem) -> NewQueue {
            let options = try queueOptions(in: fields)
            do { return try NewQueue(options, among: vhosts, on: endpoint) } catch {
                throw Problem(error.field.key, error.text)
            }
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
                .text(.messageTTL).hint("when messages expire, such as 30s, 5m or 1d; empty for no limit"),
                .flag(.durable, true), .flag(.autoDelete, false), .arguments(.arguments, known: .queueArguments),
                .flag(.byPolicy, false).hint("sets the limits and the dead-letter queue without arguments"),
            ], at: now
        ) { fields throws(Problem) in
            let order = try queue(fields).order
            return ConsoleOrder(order, creates: .queue(order.target)).withPreview
        }
        .about { (try? queue($0).sentences) ?? [] }
    }

    private static func queueOptions(in fields: [Field]) throws(Problem) -> NewQueue.Options {
        func number(_ key: FieldKey, _ parse: (String) -> Int?, expected: String) throws(Problem) -> Int? {
            if fields[key].text.isEmpty { return nil }
            guard let number = parse(fields[key].text) else { throw Problem(key, "enter \(expected), or nothing") }
            return number
        }
        var options = NewQueue.Options(QueueID(vhost: fields[.vhost].text, name: fields[.name].text))
        options.type = QueueType(rawValue: fields[.type].text)
        options.hasDeadLetterQueue = fields[.deadLetterQueue].isOn
        options.maxLength = try number(.maxLength, { Int($0) }, expected: "a whole number of messages")
        options.messageTTL = try number(
            .messageTTL, NewQueue.Options.seconds, expected: "a time such as 30s, 5m, 2h or 1d")
        options.usesPolicy = fields[.byPolicy].isOn
        options.isDurable = fields[.durable].isOn
        options.isAutoDelete = fields[.autoDelete].isOn
        options.arguments = try arguments(fields[.arguments].text, field: .arguments, known: .queueArguments)
        return options
    }
}

extension NewQueue.Field {
    fileprivate var key: FieldKey {
        switch self {
        case .name: .name
        case .vhost: .vhost
        case .type: .type
        case .deadLetterQueue: .deadLetterQueue
        case .maxLength: .maxLength
        case .messageTTL: .messageTTL
        case .durable: .durable
        case .autoDelete: .autoDelete
        }
    }
}
