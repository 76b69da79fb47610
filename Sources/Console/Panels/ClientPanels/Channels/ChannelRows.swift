import WarrenBasics
package import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenPanelKit

package enum ChannelRows {
    package static let columns: [Column<ChannelInfo>] = [
        .field("name", "the channel's full name", text: \.name).searched,
        .name("CHANNEL", 21, "the client's name (or product and address) and the channel number", \.title),
        .text("USER", 9, 5, "the user of its connection", \.user).field("user", "the connected user"),
        .text("MD", 2, 1, "C confirms, T transactions, F slowed down", mode).spelled {
            [
                $0.confirm == true ? "confirms" : nil, $0.transactional == true ? "transactions" : nil,
                $0.state == "flow" ? "slowed" : nil,
            ]
        }.id("mode"),
        .number("PREF", 5, 2, "prefetch of each consumer; ∞ no limit; * shared by all consumers of the channel") {
            prefetch($0).number
        }.written { prefetch($0).text }.id("prefetch"),
        .count("UNACK", 6, 0, "deliveries not acknowledged", \.messagesUnacknowledged).field("unacked"),
        .count("UNCONF", 6, 0, "publishes not confirmed yet", \.messagesUnconfirmed)
            .field("unconfirmed", "publishes not confirmed")
            .written { $0.confirm == false ? "-" : Figures.count($0.messagesUnconfirmed) },
        .number("PUB/s", 6, 1, "messages published per second", \.messageStats?.publish?.rate).field("publish"),
        .number("CNF/s", 6, 3, "publisher confirms per second", \.messageStats?.confirm?.rate)
            .field("confirmed", "publishes confirmed per second")
            .written { $0.confirm == false ? "-" : Figures.rate($0.messageStats?.confirm?.rate) },
        .number("DLV/s", 6, 6, "deliveries per second", \.messageStats?.deliverGet?.rate)
            .field("deliver", "messages delivered per second"),
        .number("ACK/s", 6, 4, "acknowledgements per second", \.messageStats?.ack?.rate).field("ack"),
        .number("UNRTE/s", 7, 6, "published messages per second that reach no queue", \.unroutableRate)
            .field("unroutable"),
        .count("CONS", 4, 7, "consumers", \.consumerCount).field("consumers", "consumers on it"),
        .text("ADDRESS", 21, 8, "the client's address and port", \.connectionDetails?.address).id("address"),
        .text("STATE", 8, 8, "the channel's state: running, idle, flow …", \.state)
            .field("state", "running, idle, flow …"),
        .text("VHOST", 8, 9, "the vhost of its connection", \.vhost).field("vhost", "the vhost it is in"),
        .text("NODE", 16, 10, "the node it is connected to", \.node).field("node"),
        .field("prefetch", "deliveries each consumer may hold", count: \.prefetchCount),
        .field("uncommitted", "publishes of an open transaction", count: \.messagesUncommitted),
        .field("confirms", "whether its publishes are confirmed", flag: \.confirm),
        .field("tx", "whether it is transactional", flag: \.transactional),
    ]

    package static func row(_ channel: ChannelInfo) -> Row<ChannelInfo> {
        Row(.channel(channel.name), channel, words: "\(channel.title): \(summary(of: channel))")
    }

    /// The letters of the MD column: C for confirms, T for transactions, F for flow control; a hyphen for none.
    package static func mode(_ channel: ChannelInfo) -> String {
        var mode = ""
        if channel.confirm == true { mode += "C" }
        if channel.transactional == true { mode += "T" }
        if channel.state == "flow" { mode += "F" }
        return mode.isEmpty ? "-" : mode
    }

    /// The PREF column as text, and as a number to sort by. A limit that is shared by the whole channel takes
    /// precedence, and is marked with "*".
    private static func prefetch(_ channel: ChannelInfo) -> (text: String, number: Double?) {
        if let sharedLimit = channel.globalPrefetchCount, sharedLimit > 0 {
            return ("\(Figures.count(sharedLimit))*", Double(sharedLimit))
        }
        guard let consumerLimit = channel.prefetchCount else { return (Figures.notProvided, nil) }
        return consumerLimit == 0 ? ("∞", .infinity) : (Figures.count(consumerLimit), Double(consumerLimit))
    }

    /// The most important fact about a channel, worded to follow its title. Signs of lost messages come first.
    private static func summary(of channel: ChannelInfo) -> String {
        if let rate = channel.refusedRate {
            return "about \(Figures.rate(rate))/s of its publishes are refused: a queue is full or down."
        }
        if let rate = channel.unroutableRate, rate > 0 {
            let isReturned = (channel.messageStats?.dropUnroutable?.rate ?? 0) == 0
            return "publishes \(Figures.rate(rate))/s that reach no queue and are "
                + (isReturned ? "returned to it." : "dropped.")
        }
        let publishRate = channel.messageStats?.publish?.rate ?? 0
        if publishRate > 0, channel.confirm == false, channel.transactional != true {
            let rateText = Figures.rate(publishRate)
            return "publishes \(rateText)/s without confirms: the publisher will not notice lost messages."
        }
        if channel.transactional == true {
            let uncommittedPublishes = Figures.count(channel.messagesUncommitted)
            let uncommittedAcks = Figures.count(channel.acksUncommitted)
            return "transactional; \(uncommittedPublishes) publishes and \(uncommittedAcks) acks not committed."
        }
        guard let consumers = channel.consumerCount else { return "the broker reports no statistics for it." }
        return switch consumers {
        case 0: "no consumer."
        case 1: "1 consumer."
        default: "\(consumers.grouped) consumers."
        }
    }
}

extension MessageStats {
    /// Messages per second that are dropped or returned because they reach no queue; nil if neither is counted.
    var unroutableRate: Double? {
        let rates = [dropUnroutable?.rate, returnUnroutable?.rate].compactMap { $0 }
        return rates.isEmpty ? nil : rates.reduce(0, +)
    }
}

extension ChannelInfo {
    var unroutableRate: Double? { messageStats?.unroutableRate }
}

extension ObjectDetail {
    init(_ channel: ChannelInfo) {
        self.init()
        title = channel.title
        if let connection = channel.connectionName {
            let client = channel.connectionDetails?.clientTitle ?? connection
            lines.append(.row("connection \(client)", .text, Link(opens: .connection(connection))))
        }
        add("name", channel.name)
        add("state", channel.state)
        add("user", channel.user)
        add("vhost", channel.vhost)
        add("node", channel.node)
        add("confirms", flag: channel.confirm)
        add("transactions", flag: channel.transactional)
        add("prefetch", channel.prefetchCount.map { $0 == 0 ? "no limit" : "\($0) for each consumer" })
        add("shared prefetch", channel.globalPrefetchCount.map { $0 == 0 ? "no limit" : "\($0)" })
        add("unacknowledged", channel.messagesUnacknowledged.map(\.grouped))
        add("unconfirmed", channel.messagesUnconfirmed.map(\.grouped))
        add("publishes to commit", channel.messagesUncommitted.map(\.grouped))
        add("acks to commit", channel.acksUncommitted.map(\.grouped))
        if let since = channel.idleSince { add("idle since", since) }
        add(channel.messageStats)
        add(consumers: channel.consumerDetails)
    }
}
