import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit

enum ConsumerRows {
    static let columns: [Column<ListedConsumer>] = [
        // Make the address searchable, because no column shows it for a client that has a name.
        .searched { $0.info.channelDetails?.address ?? $0.info.consumerTag },
        .name("QUEUE", 12, "the queue that it consumes", \.info.queue?.name).keptWhole,
        .field("queue", "the queue's full name", text: \.info.queue?.name),
        .field("vhost", "the vhost of the queue", text: \.info.queue?.vhost),
        .text("TAG", 8, 4, "the consumer tag", \.info.consumerTag).field("tag", "the full consumer tag")
            .wider((110, 20), (150, 32)),
        .text("CLIENT", 21, 3, "the client's name, else its product and address", \.client).wider((150, 32))
            .id("client"),
        .field("host", "the client's address", text: \.info.channelDetails?.peerHost),
        .count("CH", 3, 5, "the number of its channel on the connection", \.info.channelDetails?.number).id("channel"),
        .text("ACK", 6, 2, "the ack mode: manual or auto", \.ackMode).field("ack"),
        .number("PREF", 5, 1, "deliveries it may hold unacknowledged; ∞ for no limit") {
            prefetch($0).map { $0 == 0 ? .infinity : Double($0) }
        }.written { prefetch($0) == 0 ? "∞" : Figures.count(prefetch($0)) }.id("prefetch"),
        .field("prefetch", "deliveries it may hold; 0 for no limit", count: \.info.prefetchCount),
        .count("UNACK", 6, 0, "unacknowledged deliveries of its channel, which other consumers may share", \.unacked)
            .field("unacked", "unacknowledged deliveries of its channel").styled(.warning, if: \.isBlamed),
        .number(
            "LAST ACK", 8, 0, "time without an ack while it holds messages; > means at least, ! marks a problem"
        ) {
            $0.ackWait.map { $0.length / .seconds(1) }
        }.written { waitText($0) + ($0.isBlamed ? "!" : "") }.styled(.warning, if: \.isBlamed).id("last-ack"),
        .field(
            "no-ack", "seconds without an ack on its channel",
            count: { $0.ackWait.map { Int($0.length.components.seconds) } }),
        .text("USER", 9, 6, "the user of its connection", \.info.channelDetails?.user)
            .field("user", "the connected user"),
        .text("STATE", 8, 7, "the state that the broker reports: up, waiting, blocked …", \.info.activityStatus)
            .id("state"),
        .text("NODE", 18, 8, "the node it is connected to", \.info.channelDetails?.node).field("node"),
        .field("active", "'no' while another consumer is the single active one", flag: \.info.active),
        .field("exclusive", "whether it is the only consumer allowed on the queue", flag: \.info.exclusive),
    ]

    static func row(_ consumer: ListedConsumer, showsVhost: Bool) -> Row<ListedConsumer> {
        Row(
            consumer.ref, consumer, showsVhost: showsVhost, words: "\(consumer.info.title): \(summary(of: consumer))")
    }

    /// The prefetch limit that applies: 0 for no limit, and nil for an AMQP 1.0 link. A consumer with auto ack has no
    /// limit, whatever its prefetch.
    private static func prefetch(_ consumer: ListedConsumer) -> Int? {
        guard !consumer.info.isLink else { return nil }
        return consumer.info.ackRequired == false ? 0 : consumer.info.prefetchCount
    }

    /// The time without an ack, such as "42s", or ">42s" if that is only a lower bound. It is a hyphen if no ack is
    /// due, and `Figures.notProvided` if the time is unknown.
    static func waitText(_ consumer: ListedConsumer) -> String {
        if let wait = consumer.ackWait {
            if !wait.isLowerBound { return Figures.age(wait.length) }
            // A lower bound of less than a second says nothing, so it is not shown.
            if wait.length >= .seconds(1) { return ">" + Figures.age(wait.length) }
        }
        let usesAutoAck = consumer.info.ackRequired == false
        let owesNoAck = usesAutoAck || consumer.unacked == 0
        return owesNoAck ? "-" : Figures.notProvided
    }

    /// The description of a consumer mentions the time without an ack once it is this long.
    private static let notableAckWait = Duration.seconds(15)

    private static func summary(of consumer: ListedConsumer) -> String {
        if consumer.info.active == false { return "waiting: another consumer is the single active one." }
        if consumer.info.isLink { return "an AMQP 1.0 link. Its queue's detail shows the client and the credit." }
        if consumer.info.ackRequired == false { return "auto ack: messages in flight are lost if the client dies." }
        if consumer.info.consumerTag == "mqtt", consumer.info.channelDetails?.name == nil {
            return "an MQTT subscription. It has no channel; its queue shows what it holds."
        }
        guard let unacked = consumer.unacked else { return "no statistics for its channel." }
        guard unacked > 0 else { return "nothing unacknowledged on its channel." }
        guard let wait = consumer.ackWait, wait.length >= notableAckWait else {
            return "\(unacked.grouped) unacked on its channel."
        }
        let noAck = "no ack for \(wait.isLowerBound ? "at least " : "")\(Figures.age(wait.length))"
        return "\(unacked.grouped) unacked on its channel, \(noAck)."
    }
}

extension ObjectDetail {
    /// A consumer, with links to its queue, channel and connection.
    init(_ consumer: ListedConsumer) {
        self.init()
        let info = consumer.info
        title = [consumer.client ?? info.consumerTag, info.queue?.name].compactMap { $0 }.joined(separator: " on ")
        addLinks(of: consumer)
        head("CONSUMER")
        add("client", consumer.client)
        add("tag", info.consumerTag)
        add("vhost", info.queue?.vhost)
        add("user", info.channelDetails?.user)
        add("ack mode", consumer.ackMode)
        add(
            "prefetch",
            info.isLink ? "link credit (AMQP 1.0)" : info.prefetchCount.map { $0 == 0 ? "no limit" : $0.grouped }
        )
        add("exclusive", flag: info.exclusive)
        add("state", info.activityStatus)
        addChannelFigures(of: consumer)
    }

    private mutating func addLinks(of consumer: ListedConsumer) {
        let info = consumer.info
        let details = consumer.info.channelDetails
        // Each object is shown by its title, or by its name if it has no title.
        let links: [(ref: ObjectRef?, title: String?)] = [
            (info.queue.map(ObjectRef.queue), nil), (details?.name.map(ObjectRef.channel), consumer.channel?.title),
            (details?.connectionName.map(ObjectRef.connection), consumer.client),
        ]
        for case (let ref?, let title) in links {
            lines.append(.row("\(ref.noun) \(title ?? ref.name)", .text, Link(opens: ref)))
        }
    }

    private mutating func addChannelFigures(of consumer: ListedConsumer) {
        let role: ThemeRole = consumer.isBlamed ? .warning : .text
        head("ITS CHANNEL")
        add("unacknowledged", consumer.unacked.map(\.grouped), role)
        add("no ack for", ConsumerRows.waitText(consumer), role)
        add("consumers", consumer.channel?.consumerCount.map(\.grouped))
        add("delivered", consumer.channel?.messageStats?.deliverGet)
        add("acknowledged", consumer.channel?.messageStats?.ack)
    }
}
