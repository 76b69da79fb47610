import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit

enum ConnectionRows {
    static let columns: [Column<ConnectionInfo>] = [
        .field("name", "the connection's full name", text: \.name).searched,
        .field("client", "the name its client gave it", text: \.client.given),
        .name("CONNECTION", 21, "the client's name, else its product and address", \.title),
        .text("USER", 10, 2, "the user it authenticated as", \.user).field("user", "the connected user"),
        .text("STATE", 8, 0, "running, flow (slowed down), blocked (memory or disk alarm), closing …", \.state)
            .field("state", "running, flow, blocked, closing …").styled(.warning, if: isThrottled),
        .count("CHAN", 4, 1, "open channels", \.channels).field("channels", "channels open"),
        .number("FROM/s", 7, 3, "bytes received from the client per second", \.received?.rate)
            .field("received", "bytes received per second").written { Figures.wholeBytes($0.received?.rate) },
        .number("TO/s", 7, 4, "bytes sent to the client per second", \.sent?.rate)
            .field("sent", "bytes sent per second").written { Figures.wholeBytes($0.sent?.rate) },
        .text("ADDRESS", 21, 6, "the client's address and port", \.address).id("address"),
        .text("VHOST", 8, 5, "the vhost it opened", \.vhost).field("vhost", "the vhost it is in"),
        .text("PROTOCOL", 11, 7, "its protocol", \.protocol).field("protocol", "such as \"AMQP 0-9-1\""),
        .text("TLS", 3, 8, "whether it is encrypted") { $0.ssl.map { $0 ? "yes" : "no" } }.id("tls"),
        .text("LIBRARY", 18, 7, "the library the client says it uses", library).id("library"),
        .text("NODE", 16, 9, "the node it is connected to", \.node).field("node"),
        .field("host", "the client's address", text: \.peerHost),
        .field("port", "the client's port", count: \.peerPort),
        .field("pending", "bytes waiting to be sent", count: \.sendPending),
        .field("tls", "whether it is encrypted", flag: \.ssl),
    ]

    static func row(_ connection: ConnectionInfo) -> Row<ConnectionInfo> {
        Row(
            .connection(connection.name), connection, words: "\(connection.title): \(stateDescription(of: connection))",
            role: connection.state == "blocked" ? .warning : .dim)
    }

    private static func isThrottled(_ connection: ConnectionInfo) -> Bool {
        ["blocked", "blocking", "flow"].contains(connection.state)
    }

    private static func library(_ connection: ConnectionInfo) -> String? {
        guard let product = connection.clientProperties["product"]?.stringValue else { return nil }
        guard let version = connection.clientProperties["version"]?.stringValue else { return product }
        return "\(product) \(version)"
    }

    private static func stateDescription(of connection: ConnectionInfo) -> String {
        switch connection.state {
        case "blocked": "blocked by a memory or disk alarm."
        case "blocking": "will be blocked when it publishes: there is a memory or disk alarm."
        case "flow": "slowed down: it publishes faster than the broker can handle."
        case "closing", "closed": "is being closed."
        case "running" where connection.isMQTT:
            "an MQTT client of user \(connection.user ?? Figures.notProvided). Rates exclude its messages."
        case nil: "user \(connection.user ?? Figures.notProvided); the broker does not report its state."
        case "running": "\(channelCountText(connection.channels)), user \(connection.user ?? Figures.notProvided)."
        case let state?: "state \(state)."
        }
    }

    private static func channelCountText(_ channels: Int?) -> String {
        switch channels {
        case nil: "channels not reported"
        case 1: "1 channel"
        case let count?: "\(count.grouped) channels"
        }
    }
}

extension ObjectDetail {
    /// A connection with its channels and client properties. `channels` may include those of other connections, which
    /// are ignored.
    init(_ connection: ConnectionInfo, _ channels: [ChannelInfo]) {
        self.init()
        title = connection.title
        add("name", connection.name)
        add("client name", connection.client.given ?? "none")
        add("state", connection.state)
        add("user", connection.user)
        add("vhost", connection.vhost)
        add("node", connection.node)
        add("protocol", connection.protocol)
        add("authentication", connection.authMechanism)
        add("encrypted", flag: connection.ssl)
        // A `channel_max` of 0 means that there is no limit.
        let channelLimit = connection.channelMax.flatMap { $0 > 0 ? " of \($0)" : nil } ?? ""
        add("channels", connection.channels.map { $0.grouped + channelLimit })
        add("largest frame", connection.frameMax.map(Figures.bytes))
        add("heartbeat", connection.timeout.map { $0 == 0 ? "none" : "\($0) s" })
        add("received", traffic(connection.received))
        add("sent", traffic(connection.sent))
        add("sends waiting", connection.sendPending.map(\.grouped))
        addChannels(channels.filter { $0.connectionName == connection.name })
        addClientProperties(of: connection)
    }

    private mutating func addChannels(_ channels: [ChannelInfo]) {
        guard !channels.isEmpty else { return }
        head("CHANNELS")
        for channel in channels {
            let mode = ChannelRows.mode(channel)
            let unacked = Figures.count(channel.messagesUnacknowledged)
            let prefetch = Figures.count(channel.prefetchCount)
            lines.append(
                .row(
                    "(\(channel.number ?? 0))  \(mode)  unacked \(unacked)  prefetch \(prefetch)",
                    .text, Link(opens: .channel(channel.name))))
        }
    }

    private mutating func addClientProperties(of connection: ConnectionInfo) {
        var properties = connection.clientProperties
        let capabilities = properties.removeValue(forKey: "capabilities")
        add(arguments: properties, "CLIENT PROPERTIES")
        if case .object(let fields)? = capabilities { add(arguments: fields, "CLIENT CAPABILITIES") }
    }

    /// The total bytes, followed by the bytes per second.
    private func traffic(_ measured: Measured?) -> String? {
        measured.map { "\(Figures.bytes($0.value))  \(Figures.wholeBytes($0.rate))/s" }
    }
}
