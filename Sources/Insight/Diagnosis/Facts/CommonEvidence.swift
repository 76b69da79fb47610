import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// What becomes of a message that a queue dead-letters.
enum DeadLetterFate: Hashable, Sendable {
    /// The message is kept in these queues. The list may be empty if the route is not known.
    case kept(in: [String])
    case noExchange
    /// The policy that sets the dead-letter exchange does not apply, because another policy has a higher priority.
    case displaced(policy: String)
    case missingExchange(String)
    /// The exchange has no matching binding. `key` is nil if the messages keep their original routing keys, which are
    /// not known.
    case noRoute(exchange: String, key: String?)

    var isLost: Bool { if case .kept = self { false } else { true } }

    var verb: String { isLost ? "drops" : "dead-letters" }

    /// Whether a dead-letter exchange is configured but does not work.
    var isBroken: Bool { isLost && self != .noExchange }

    /// The objects to link to a problem: the queues that keep the messages, or the exchange at which they are lost.
    func objects(in vhost: String) -> [BrokerObject] {
        switch self {
        case .kept(let queues): queues.map { BrokerObject(.queue, $0, in: vhost) }
        // The default exchange, whose name is empty, is not linked.
        case .noExchange, .displaced, .noRoute(exchange: "", key: _): []
        case .missingExchange(let exchange), .noRoute(let exchange, _): [BrokerObject(.exchange, exchange, in: vhost)]
        }
    }

    /// Says where the messages go, as in "they go to orders.dlq", or why they are lost.
    var clause: String {
        switch self {
        case .kept(let queues): queues.isEmpty ? "they are dead-lettered" : "they go to \(queues.listed)"
        case .noExchange: "no dead-letter exchange"
        case .displaced(let policy): "another policy overrides \(policy), which sets its dead-letter exchange"
        case .missingExchange(let exchange): "the dead-letter exchange \(exchange) does not exist"
        case .noRoute("", let key): "the dead-letter queue \(key ?? "named by their key") does not exist"
        case .noRoute(let exchange, let key): "\(exchange) has no binding\(key.map { " for the key \($0)" } ?? "")"
        }
    }

    /// How to stop the loss; nil if the messages are kept.
    var remedy: Remedy? {
        switch self {
        case .kept: nil
        case .noExchange: Remedy("Give the queue a dead-letter exchange with a policy, so that such messages are kept.")
        case .displaced(let policy):
            Remedy("Only one policy applies to a queue. Give \(policy) the higher priority, or merge the two.")
        case .missingExchange(let exchange): Remedy("Declare the exchange \(exchange) and bind a queue to it.")
        case .noRoute("", _): Remedy("Declare that queue, or correct dead-letter-routing-key.")
        case .noRoute(let exchange, let key):
            Remedy(
                "Bind a queue to \(exchange)\(key.map { " with the key \($0)" } ?? ""), or set dead-letter-routing-key."
            )
        }
    }
}

/// The messages at the head of a queue, which it drops when it is full.
struct QueueHead: Hashable, Sendable {
    let hasPriorities: Bool

    /// Describes these messages in a sentence, as in "drops its oldest messages".
    var adjective: String { hasPriorities ? "most urgent" : "oldest" }
}

/// When a growing queue will reach its limit.
struct Forecast: Hashable, Sendable {
    let limit: QueueLimit
    let seconds: Seconds
    /// Whether the full queue rejects new publishes, rather than removing messages from its head.
    let refuses: Bool
    let fate: DeadLetterFate
    let head: QueueHead

    var sentence: String {
        let consequence = refuses ? "refuses publishes" : "\(fate.verb) its \(head.adjective) messages"
        return "In \(seconds.asAge) the queue reaches its limit of \(limit.words), and then \(consequence)."
    }
}

extension Double {
    /// Ages are capped at this many seconds, so that converting them to a `Duration` cannot overflow.
    private static let maxAgeSeconds = 1e9
    /// The lowest rate that is shown per second. Lower rates are shown per minute.
    static let minRatePerSecond = 0.1

    /// Formats this number of seconds in whole units: "45s", "12m".
    var asAge: String { Figures.wholeAge(.seconds(Swift.max(0, Swift.min(Self.maxAgeSeconds, self + 0.5)))) }

    /// Formats this number of seconds as the period over which a rate is averaged: "3m average".
    var asAverage: String { "\(asAge) average" }

    /// This growth per second, formatted as whole messages per minute without a unit: "+30", "-1.2k", "0".
    package var asGrowth: String {
        let count = Int(Swift.min(abs(self) * Backlog.period, Double(QueueCounts.maxCount)).rounded())
        guard count > 0 else { return "0" }
        return (self > 0 ? "+" : "-") + Figures.count(count)
    }

    /// Formats this rate like ``perSecond``, but names the messages: "2.5 messages/s".
    var messagesPerSecond: String { perSecond.replacing("/", with: " messages/") }

    /// Formats this rate with its unit: "2.5/s", or "3/min" if the rate is below 0.1 per second.
    var perSecond: String {
        guard self > 0, self < Self.minRatePerSecond else { return "\(Figures.rate(self))/s" }
        // Even lower rates are rounded up to 0.1 per minute.
        let perMinute = Swift.max(0.1, self * 60)
        return "\(Figures.rate(perMinute))/min"
    }
}
