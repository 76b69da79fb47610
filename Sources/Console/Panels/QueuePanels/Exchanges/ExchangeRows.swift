import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

enum ExchangeRows {
    static let columns: [Column<ExchangeInfo>] = [
        .field("name", "the exchange's full name", text: \.name).searched,
        .field("vhost", "the vhost it is in", text: \.vhost),
        .name("EXCHANGE", 20, "the exchange's name; the default one has none") { ObjectRef.exchange($0.id).name }
            .keptWhole,
        .text("TYPE", 8, 0, "how it routes: direct, fanout, topic, headers, or a plugin's type", \.type)
            .field("type", "direct, fanout, topic, headers …"),
        .text(
            "ALTERNATE", 16, 4, "the alternate exchange: gets the messages that match no binding", \.alternateExchange
        )
        .field("alternate", "the exchange that gets unroutable messages").written { $0.alternateExchange ?? "" }
        .styled(.dim).hiddenIfEmpty,
        .number("IN/s", 6, 1, "messages published to it per second", \.publishIn?.rate)
            .field("in", "messages published into it per second").styled(.dim, if: isUnused),
        .number("OUT/s", 6, 2, "messages routed per second, counted once for each queue") {
            isUnused($0) ? nil : $0.publishOut?.rate ?? 0
        }.styled(.dim, if: isUnused).id("out"),
        .field("out", "messages routed per second", number: \.publishOut?.rate),
        .count("IN", 6, 5, "messages published to it so far", \.publishIn?.value).id("published"),
        .text("POLICY", 10, 6, "the policy that applies", \.policy).field("policy").written { $0.policy ?? "" }
            .hiddenIfEmpty,
        .field("durable", "whether it survives a restart", flag: \.durable),
        .field("auto-delete", "whether it is deleted when its last binding is removed", flag: \.autoDelete),
        .field("internal", "whether only exchanges publish to it", flag: \.internal),
    ]

    static func row(_ exchange: ExchangeInfo, _ monitor: MonitorState) -> Row<ExchangeInfo> {
        let ref = ObjectRef.exchange(exchange.id)
        let words = "\(ref.name): \(routingDescription(exchange))"
        var row = Row(ref, exchange, showsVhost: monitor.showsVhost, words: words)
        // Every vhost has the same built-in exchanges, which would otherwise fill the list.
        let hasBindings = monitor.wiring.value?.bindings(from: exchange.id)?.isEmpty == false
        let hasHadMessages = (exchange.publishIn?.value ?? 0) > 0
        row.isFoldable = exchange.id.isBuiltInExchange && !hasBindings && !hasHadMessages
        return row
    }

    /// Whether the exchange has no statistics. RabbitMQ reports none before the first message.
    private static func isUnused(_ exchange: ExchangeInfo) -> Bool {
        exchange.publishIn == nil && exchange.publishOut == nil
    }

    /// How the exchange routes messages, as the rest of a sentence that begins with its name.
    private static func routingDescription(_ exchange: ExchangeInfo) -> String {
        let routingRule =
            switch exchange.type {
            case "direct": "to bindings whose key equals the routing key"
            case "fanout": "to all bindings and ignores the routing key"
            case "topic": "to bindings whose pattern matches the routing key"
            case "headers": "to bindings whose arguments match the headers"
            case "x-consistent-hash": "by a hash of the routing key; a binding's key is its weight"
            default: "by the rules of its plugin"
            }
        if exchange.name.isEmpty { return "routes to the queue whose name is the routing key." }
        let alternateNote = exchange.alternateExchange.map { "; unroutable messages go to \($0)" } ?? ""
        return "routes \(routingRule)\(alternateNote)."
    }

}

extension ObjectDetail {
    /// Describes an exchange. Its bindings are added only if `detail`, which is requested separately, has arrived for
    /// this exchange.
    init(_ exchange: ExchangeInfo, _ detail: Detail?) {
        self.init()
        add("type", exchange.type)
        add("vhost", exchange.vhost)
        add("durable", flag: exchange.durable)
        add("auto-delete", flag: exchange.autoDelete)
        add("internal", flag: exchange.internal)
        add("policy", exchange.policy ?? "none")
        add("published in", exchange.publishIn)
        add("to queues", exchange.publishOut)
        add(arguments: exchange.arguments, "ARGUMENTS")
        guard let detail, detail.target == .exchange(exchange.id) else { return }
        add(bindings: detail.outgoing, "OUTGOING BINDINGS", .destination)
        if !detail.incoming.isEmpty { add(bindings: detail.incoming, "INCOMING BINDINGS", .source) }
    }
}
