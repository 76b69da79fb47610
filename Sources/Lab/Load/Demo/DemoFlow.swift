internal import Foundation

/// One stream of messages in the demo's shop: its queue, the services that publish and consume, and its rate.
struct DemoFlow: Sendable {
    /// How the flow's publishers learn that the broker has stored a message.
    enum Safety: Sendable { case confirms, transactions }

    enum Kind: Sendable { case classic, quorum }

    /// A deliberate fault of the flow's consumer, which lasts until the user repairs it.
    enum Trouble: Hashable, Sendable {
        /// The consumer acknowledges this many deliveries a second, until the queue is purged.
        case slow(perSecond: Double)
        /// The consumer holds this many deliveries and acknowledges none, until the user closes its connection.
        case stuck(prefetch: UInt16)
    }

    let queue: String
    var kind = Kind.classic
    /// Index of the node on which the queue is declared: its home node or first leader.
    let home: Int
    /// The maximum number of ready messages (`x-max-length`). Every queue has a limit, so that the demo can run for
    /// days.
    let maxLength: Int32
    /// Whether the full queue drops its oldest message. Otherwise it refuses new ones.
    var dropsOldest = false
    /// The exchange that the flow publishes to; empty for the default exchange.
    var exchange = ""
    /// The routing key of its publishes, or nil to use the queue's name.
    var key: String?
    /// The queue's dead-letter exchange. Only flows that have one publish orders with a ``DemoFlaw``.
    var deadLetterExchange: String?
    var perSecond = 0.0
    var document = DemoDocument.order(currency: "EUR")
    var safety = Safety.confirms
    var publishers: [DemoService] = []
    var consumers: [DemoService] = []
    var consumerTag = ""
    /// The prefetch of each consumer, or 0 for no limit. The default is high, so that consumers keep up on a busy
    /// machine.
    var prefetch: UInt16 = 300
    var trouble: Trouble?
    /// A consumer fault that comes and goes without the user. It lasts one minute in every ten, and first appears in
    /// the given minute of the demo.
    var episode: (minute: Int, trouble: Trouble)?
    var rhythm = DemoRhythm.steady

    /// Whether the flow is checked for lost messages. This requires a consumer that is never slow or stuck.
    var isAudited: Bool { !consumers.isEmpty && trouble == nil && episode == nil }

    /// The flows of the shop. The two queues with a slow or stuck consumer fill up within a minute. The other queues'
    /// limits are high enough to hold the backlog that builds up while a consumer fails over from an unresponsive node.
    ///
    /// The consumer of a classic queue connects to the queue's home node if it can. On any other node, the broker would
    /// list the consumer without the name of its connection.
    static let all = [
        DemoFlow(
            queue: "orders.eu", kind: .quorum, home: 1, maxLength: 20_000, exchange: "orders", key: "order.eu.new",
            deadLetterExchange: "orders.dlx", perSecond: 400,
            publishers: [DemoService("checkout-eu-1", node: 0), DemoService("checkout-eu-2", node: 2)],
            consumers: [DemoService("warehouse-eu-1", node: 2), DemoService("warehouse-eu-2", node: 0)],
            consumerTag: "pack-orders", rhythm: .wave(period: 47)),
        DemoFlow(
            queue: "orders.us", kind: .quorum, home: 0, maxLength: 10_000, exchange: "orders", key: "order.us.new",
            perSecond: 200, document: .order(currency: "USD"), publishers: [DemoService("checkout-us", node: 2)],
            consumers: [DemoService("warehouse-us", node: 1)], consumerTag: "pack-orders", rhythm: .wave(period: 130)),
        DemoFlow(
            queue: "invoices", home: 2, maxLength: 3_000, dropsOldest: true, perSecond: 200, document: .invoice,
            publishers: [DemoService("billing", node: 0)], consumers: [DemoService("pdf-printer", node: 2)],
            consumerTag: "print-invoices", trouble: .slow(perSecond: 80)),
        DemoFlow(
            queue: "mail", home: 1, maxLength: 5_000, perSecond: 150, document: .mail,
            publishers: [DemoService("notifier", node: 0)], consumers: [DemoService("mailer", node: 1)],
            consumerTag: "send-mail", prefetch: 0),
        DemoFlow(
            queue: "payments", home: 1, maxLength: 5_000, perSecond: 100, document: .payment,
            publishers: [DemoService("cashier", node: 2)], consumers: [DemoService("pay-2", node: 1)],
            consumerTag: "pay-2", trouble: .stuck(prefetch: 10)),
        DemoFlow(
            queue: "audit.tx", home: 0, maxLength: 5_000, perSecond: 60, document: .booking, safety: .transactions,
            publishers: [DemoService("bookkeeper", node: 1)], consumers: [DemoService("archiver", node: 0)],
            consumerTag: "archive-bookings"),
        DemoFlow(
            queue: "shipping.label-printing", home: 0, maxLength: 2_000, perSecond: 20, document: .booking,
            publishers: [DemoService("dispatcher", node: 1)], consumers: [DemoService("label-printer", node: 0)],
            consumerTag: "print-labels", episode: (5, .stuck(prefetch: 300)), rhythm: .wave(period: 75)),
        DemoFlow(
            queue: "marketing.newsletters", home: 1, maxLength: 5_000, dropsOldest: true, perSecond: 40,
            document: .mail,
            publishers: [DemoService("campaigns", node: 0)], consumers: [DemoService("bulk-mailer", node: 1)],
            consumerTag: "send-newsletters", episode: (9, .slow(perSecond: 15)), rhythm: .bursts(period: 40)),
        DemoFlow(queue: "orders.eu.dlq", home: 2, maxLength: 1_000, dropsOldest: true),
    ]

    /// The exchanges besides the default one: name and type.
    static let exchanges = [("orders", "topic"), ("orders.dlx", "fanout"), (unroutable.exchange, "fanout")]
    /// Bindings: exchange, key, queue.
    static let bindings = [
        ("orders", "*.eu.#", "orders.eu"), ("orders", "*.us.#", "orders.us"), ("orders.dlx", "", "orders.eu.dlq"),
    ]
    /// A service that publishes without confirms to an exchange without bindings.
    static let unroutable = (service: DemoService("activity-log", node: 1), exchange: "activity", perSecond: 12.0)
}

/// A client of the demo, with a connection of its own.
struct DemoService: Sendable {
    /// The name of its connection.
    let name: String
    /// Index of the node that it prefers.
    let node: Int

    init(_ name: String, node: Int) {
        self.name = name
        self.node = node
    }
}

/// How the rate of a flow changes with time. Periods are in seconds.
enum DemoRhythm: Sendable {
    case steady
    case wave(period: Double)
    /// A much higher rate for the last seconds of each period.
    case bursts(period: Double)

    /// How far a wave moves the rate up and down, as a share of the average.
    private static let waveAmplitude = 0.35
    private static let burstSeconds = 5.0
    private static let burstFactor = 8.0

    /// The factor by which the flow's rate is multiplied, `seconds` after the publisher began.
    func factor(at seconds: Double) -> Double {
        switch self {
        case .steady: return 1
        case .wave(let period): return 1 + Self.waveAmplitude * sin(2 * .pi * seconds / period)
        case .bursts(let period):
            let secondsIntoPeriod = seconds.truncatingRemainder(dividingBy: period)
            let isInBurst = secondsIntoPeriod >= period - Self.burstSeconds
            return isInBurst ? Self.burstFactor : 1
        }
    }
}
