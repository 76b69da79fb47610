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

        fileprivate static func + (left: Rate?, right: Rate) -> Rate {
            guard let left else { return right }
            if case (.measured(let one), .measured(let other)) = (left, right) { return .measured(one + other) }
            return .unknown
        }
    }

    /// Nil if all publishes are counted.
    package var incoming: Rate?
    /// Nil if all deliveries are counted.
    package var outgoing: Rate?

    static func protocols(_ facts: Facts) -> [String] {
        guard facts.observed.broker?.isRabbitMQ == true else { return [] }
        let protocolNames = facts.observed.connections.values.map(\.info).compactMap { connection -> String? in
            if connection.isMQTT { return "MQTT" }
            if connection.hasSessions { return "AMQP 1.0" }
            return connection.protocol == "stream" ? "stream" : nil
        }
        return Set(protocolNames).sorted()
    }

    static func all(_ facts: Facts) -> [QueueID: UncountedTraffic] {
        var traffic: [QueueID: UncountedTraffic] = [:]
        func add(_ rate: Rate, into queues: some Sequence<QueueID>) {
            for id in queues { traffic[id, default: UncountedTraffic()].incoming = traffic[id]?.incoming + rate }
        }
        func routedQueues(from exchange: String, key: String?, in vhost: String) -> (queues: [QueueID], isExact: Bool) {
            let route = facts.routing?.route(
                from: ObjectID(vhost: vhost, name: exchange), keys: key.map { [Array($0.utf8)] })
            return (route?.queues.map { QueueID(vhost: vhost, name: $0.wrappedValue) } ?? [], route?.isExact == true)
        }
        // No counter includes the dead letters that arrive in a queue.
        let deadLetterTargets = facts.deadLetterSources.keys.filter {
            (facts.observed.queues[$0]?.latest?.total ?? 0) > 0
        }
        add(.unknown, into: deadLetterTargets)
        guard facts.observed.broker?.isRabbitMQ == true else { return traffic }
        var vhostsByProtocol: (mqtt: Set<String>, stream: Set<String>) = ([], [])
        for connection in facts.observed.connections.values {
            guard let vhost = connection.info.vhost else { continue }
            if connection.info.isMQTT { vhostsByProtocol.mqtt.insert(vhost) }
            if connection.info.protocol == "stream" { vhostsByProtocol.stream.insert(vhost) }
            for link in connection.links.values where link.last?.isConsumer == false {
                // RabbitMQ, "AMQP 1.0": /queues/NAME, /exchanges/NAME or /exchanges/NAME/KEY.
                let parts = (link.last?.address ?? "").split(separator: "/").compactMap {
                    String($0).removingPercentEncoding
                }
                guard parts.count > 1 else { continue }
                let (queues, isExact) =
                    parts[0] == "queues"
                    ? routedQueues(from: "", key: parts[1], in: vhost)
                    : routedQueues(from: parts[1], key: parts.dropFirst(2).first, in: vhost)
                add(isExact ? rate(of: link, facts) : .unknown, into: queues)
            }
        }
        for vhost in vhostsByProtocol.mqtt {
            add(.unknown, into: routedQueues(from: "amq.topic", key: nil, in: vhost).queues)
        }
        for shovel in facts.observed.shovels.values.map(\.forwarder) where shovel.destinationProtocol == "local" {
            add(.unknown, into: facts.targets(of: shovel) ?? [])
        }
        for (id, record) in facts.observed.queues.records {
            if record.type == .stream, vhostsByProtocol.stream.contains(id.vhost) {
                traffic[id] = UncountedTraffic(incoming: .unknown, outgoing: .unknown)
            } else if let uncountedConsumers = record.consumers?.count(where: { !$0.isCounted }), uncountedConsumers > 0
            {
                let rates = (facts.consumingLinks[id] ?? []).map { rate(of: $0.history, facts) }
                traffic[id, default: UncountedTraffic()].outgoing =
                    rates.count == uncountedConsumers ? rates.reduce(nil, +) : .unknown
            }
        }
        return traffic
    }

    private static func rate(of link: Timeline<Link>, _ facts: Facts) -> Rate {
        // Clamp the rate at 0, because the delivery count wraps around at 2³².
        link.span > 0 ? .measured(max(0, link.map(\.deliveryCount).rate(over: facts.lag))) : .unknown
    }
}
