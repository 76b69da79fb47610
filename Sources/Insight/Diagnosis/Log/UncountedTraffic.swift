import Foundation
import WarrenManagementModel
import WarrenTopology

/// The messages of a queue that its counters do not include. RabbitMQ counts only those of AMQP 0-9-1 clients.
package struct UncountedTraffic: Hashable, Sendable, Codable {
    /// What is known of the messages that are missing in one direction.
    package enum Rate: Hashable, Sendable, Codable {
        /// Messages per second, by the delivery counts of AMQP 1.0 links.
        case measured(Double)
        case unknown

        /// Adds a rate to a running total, which is nil at first. The sum is unknown if either part is.
        fileprivate static func + (left: Rate?, right: Rate) -> Rate {
            guard let left else { return right }
            if case (.measured(let one), .measured(let other)) = (left, right) { return .measured(one + other) }
            return .unknown
        }
    }

    /// The rate of arriving messages that the counters miss; nil if all publishes are counted.
    package var incoming: Rate?
    /// The rate of deliveries that the counters miss; nil if all deliveries are counted.
    package var outgoing: Rate?

    /// The names of the protocols that connected clients use and whose messages RabbitMQ does not count.
    static func protocols(_ facts: Facts) -> [String] {
        let observed = facts.observed
        return Set(observed.clients.connections.values.compactMap { $0.info.uncountedProtocol(on: observed.traits) })
            .sorted()
    }

    /// The uncounted traffic of each queue that has any: dead letters on every broker, and on RabbitMQ also the
    /// messages of AMQP 1.0, MQTT and stream clients, of local shovels and, since 4.4, of STOMP clients.
    static func all(_ facts: Facts) -> [QueueID: UncountedTraffic] {
        var traffic: [QueueID: UncountedTraffic] = [:]
        // No counter includes the dead letters that arrive in a queue. An empty queue is assumed to get none.
        for id in facts.deadLetterSources.keys {
            let hasMessages = (facts.observed.queues[id]?.latest?.total ?? 0) > 0
            if hasMessages { traffic[id] = UncountedTraffic(incoming: .unknown) }
        }
        guard facts.observed.traits.has(.countsOnlyAMQP091) else { return traffic }
        for (queues, rate) in linkInflows(facts) + mqttInflows(facts) + stompInflows(facts) + localShovelInflows(facts)
        {
            for id in queues { traffic[id, default: UncountedTraffic()].incoming = traffic[id]?.incoming + rate }
        }
        let streamVhosts = vhosts(withClients: { $0.protocol == "stream" }, facts)
        for (id, record) in facts.observed.queues.records {
            if record.type == .stream, streamVhosts.contains(id.vhost) {
                traffic[id] = UncountedTraffic(incoming: .unknown, outgoing: .unknown)
            } else if let rate = outgoingRate(of: id, record, facts) {
                traffic[id, default: UncountedTraffic()].outgoing = rate
            }
        }
        return traffic
    }

    /// Uncounted messages from one source. Each of `queues` receives them at `rate`.
    typealias Inflow = (queues: [QueueID], rate: Rate)

    /// What AMQP 1.0 links publish.
    private static func linkInflows(_ facts: Facts) -> [Inflow] {
        facts.observed.clients.connections.values.flatMap { connection -> [Inflow] in
            guard let vhost = connection.info.vhost else { return [] }
            return connection.links.values.compactMap { inflow(from: $0, in: vhost, facts) }
        }
    }

    /// What one link publishes; nil if it is a consumer, or if its address names no queue or exchange. The rate is
    /// unknown unless every message is certain to reach all the queues.
    static func inflow(from link: Timeline<Link>, in vhost: String, _ facts: Facts) -> Inflow? {
        guard let latest = link.last, !latest.isConsumer else { return nil }
        // An address is /queues/NAME, /exchanges/NAME or /exchanges/NAME/KEY (RabbitMQ, "AMQP 1.0"). A message for a
        // queue is routed as if it were published to the default exchange.
        let parts = (latest.address ?? "").split(separator: "/").compactMap { String($0).removingPercentEncoding }
        guard parts.count > 1 else { return nil }
        let isQueueAddress = parts[0] == "queues"
        let name = parts[1]
        let key = parts.dropFirst(2).first
        let (queues, isExact) =
            isQueueAddress
            ? routedQueues(from: "", key: name, in: vhost, facts)
            : routedQueues(from: name, key: key, in: vhost, facts)
        return (queues, isExact ? rate(of: link, facts) : .unknown)
    }

    /// What MQTT clients may publish. Their topics are not known, so it may reach any queue bound to `amq.topic`.
    private static func mqttInflows(_ facts: Facts) -> [Inflow] {
        vhosts(withClients: \.isMQTT, facts).map { vhost in
            (routedQueues(from: "amq.topic", key: nil, in: vhost, facts).queues, .unknown)
        }
    }

    /// What STOMP clients may publish. Not even their vhost is known, so it may reach any queue that has no counted
    /// publishes. In the others, the balance shows it as a surplus.
    private static func stompInflows(_ facts: Facts) -> [Inflow] {
        let observed = facts.observed
        guard observed.traits.has(.omitsSTOMP), observed.clients.connections.values.contains(where: \.info.isSTOMP)
        else {
            return []
        }
        return [(Array(observed.queues.records.filter { $0.value.latest?.published == 0 }.keys), .unknown)]
    }

    private static func localShovelInflows(_ facts: Facts) -> [Inflow] {
        let localShovels = facts.observed.forwarding.shovels.values.map(\.forwarder).filter {
            $0.destinationProtocol == "local"
        }
        return localShovels.map { (facts.targets(of: $0) ?? [], .unknown) }
    }

    /// The rate of deliveries to a queue's uncounted consumers; nil if it has none. It can be measured only if all of
    /// them are AMQP 1.0 links.
    private static func outgoingRate(of id: QueueID, _ record: QueueRecord, _ facts: Facts) -> Rate? {
        guard let uncountedConsumers = record.consumers?.count(where: { !$0.isCounted }), uncountedConsumers > 0 else {
            return nil
        }
        let rates = (facts.consumingLinks[id] ?? []).map { rate(of: $0.history, facts) }
        let areAllLinks = rates.count == uncountedConsumers
        return areAllLinks ? rates.reduce(nil, +) : .unknown
    }

    private static func vhosts(withClients matches: (ConnectionInfo) -> Bool, _ facts: Facts) -> Set<String> {
        Set(facts.observed.clients.connections.values.map(\.info).filter(matches).compactMap(\.vhost))
    }

    /// The queues that a message to an exchange may reach, and whether it is certain to reach all of them. A nil `key`
    /// stands for any routing key.
    private static func routedQueues(from exchange: String, key: String?, in vhost: String, _ facts: Facts) -> (
        queues: [QueueID], isExact: Bool
    ) {
        guard let routing = facts.routing else { return ([], false) }
        let route = routing.route(from: ObjectID(vhost: vhost, name: exchange), keys: key.map { [Array($0.utf8)] })
        return (route.queues.map { QueueID(vhost: vhost, name: $0.wrappedValue) }, route.isExact)
    }

    /// A link's recent deliveries per second; unknown until it has been read twice, and once it is no longer read.
    private static func rate(of link: Timeline<Link>, _ facts: Facts) -> Rate {
        guard link.span > 0, facts.now - link.end <= facts.lag else { return .unknown }
        // Clamp the rate at 0, because the delivery count wraps around at 2³².
        return .measured(max(0, link.map(\.deliveryCount).rate(over: facts.lag)))
    }
}
