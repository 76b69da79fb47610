/// One client connection: an item of `/api/connections`.
///
/// For a connection that has just opened, the broker may report only the name.
package struct ConnectionInfo: Hashable, Sendable, Codable {
    /// Its name, "HOST:PORT -> HOST:PORT". A request to close the connection uses this name.
    package var name: String
    package var vhost: String?
    /// The user it authenticated as.
    package var user: String?
    package var node: String?
    /// "starting", "tuning", "opening", "running", "flow", "blocking", "blocked", "closing" or "closed".
    package var state: String?
    /// "AMQP 0-9-1", "MQTT 3.1.1" …
    package var `protocol`: String?
    /// How it authenticated: "PLAIN", "AMQPLAIN", "EXTERNAL" …
    package var authMechanism: String?
    package var ssl: Bool?
    /// The version of TLS: "tlsv1.2" or "tlsv1.3".
    package var sslProtocol: String?
    /// The distinguished name in the client's certificate.
    package var peerCertSubject: String?
    /// The distinguished name of the authority that signed the client's certificate.
    package var peerCertIssuer: String?
    /// The validity period of the client's certificate.
    package var peerCertValidity: String?
    package var peerHost: String?
    package var peerPort: Int?
    /// The number of open channels.
    package var channels: Int?
    /// The largest channel number agreed on.
    package var channelMax: Int?
    /// The largest frame agreed on, bytes.
    package var frameMax: Int?
    /// The heartbeat interval agreed on, seconds; 0 means none.
    package var timeout: Int?
    /// When it was opened, milliseconds since 1970.
    package var connectedAt: Int?
    /// Bytes received, in total and per second.
    package var received: Measured?
    /// Bytes sent, in total and per second.
    package var sent: Measured?
    /// The amount of outgoing data that is waiting to be written to the socket (`send_pend`).
    package var sendPending: Int?
    /// The properties that the client sent when it connected.
    package var clientProperties: [String: JSONValue]

    /// Whether its client speaks MQTT, also over WebSocket.
    package var isMQTT: Bool {
        guard let name = `protocol` else { return false }
        return name.hasPrefix("MQTT") || name.hasPrefix("Web MQTT")
    }

    /// Whether its client speaks STOMP, also over WebSocket.
    package var isSTOMP: Bool { `protocol`?.contains("STOMP") == true }

    /// The name of its protocol if the broker's counters leave out its messages; otherwise nil.
    package func uncountedProtocol(on broker: BrokerTraits) -> String? {
        guard broker.has(.countsOnlyAMQP091) else { return nil }
        if isMQTT { return "MQTT" }
        if hasSessions { return "AMQP 1.0" }
        if isSTOMP { return broker.has(.omitsSTOMP) ? "STOMP" : nil }
        return `protocol` == "stream" ? "stream" : nil
    }

    /// A connection of which only the name is known.
    package init(name: String) {
        self.name = name
        clientProperties = [:]
    }

    enum CodingKeys: String, CodingKey {
        case name, vhost, user, node, state, `protocol`, ssl, channels, timeout
        case authMechanism = "auth_mechanism"
        case sslProtocol = "ssl_protocol"
        case peerCertSubject = "peer_cert_subject"
        case peerCertIssuer = "peer_cert_issuer"
        case peerCertValidity = "peer_cert_validity"
        case peerHost = "peer_host"
        case peerPort = "peer_port"
        case channelMax = "channel_max"
        case frameMax = "frame_max"
        case connectedAt = "connected_at"
        case sendPending = "send_pend"
        case clientProperties = "client_properties"
    }

    /// - Throws: Unless the JSON is an object with the name.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        name = try container.decode(String.self, forKey: .name)
        vhost = container.text(.vhost)
        node = container.text(.node)
        state = container.text(.state)
        `protocol` = container.text(.protocol)
        authMechanism = container.word(.authMechanism)
        ssl = container.lenient(.ssl)
        sslProtocol = container.text(.sslProtocol)
        peerCertSubject = container.text(.peerCertSubject)
        peerCertIssuer = container.text(.peerCertIssuer)
        peerCertValidity = container.text(.peerCertValidity)
        peerHost = container.word(.peerHost)
        // A shovel or a federation link inside the broker has no peer host, and reports "none" as its user, which
        // `word` turns into nil. For other clients, "none" could be a real user, so `text` keeps it.
        user = peerHost == nil ? container.word(.user) : container.text(.user)
        peerPort = container.count(.peerPort)
        channels = container.count(.channels)
        channelMax = container.count(.channelMax)
        frameMax = container.count(.frameMax)
        timeout = container.count(.timeout)
        connectedAt = container.count(.connectedAt)
        sendPending = container.count(.sendPending)
        clientProperties = container.table(.clientProperties)
        // MQTT has neither channels nor frames. Drop these limits, because a 0 would be read as AMQP's "no limit".
        if isMQTT {
            channelMax = nil
            frameMax = nil
        }
        let counters = try decoder.container(keyedBy: FieldName.self)
        received = counters.measured("recv_oct")
        sent = counters.measured("send_oct")
    }

    /// Writes the connection in RabbitMQ's shape.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(name, forKey: .name)
        try container.encodeIfPresent(vhost, forKey: .vhost)
        try container.encodeIfPresent(user, forKey: .user)
        try container.encodeIfPresent(node, forKey: .node)
        try container.encodeIfPresent(state, forKey: .state)
        try container.encodeIfPresent(`protocol`, forKey: .protocol)
        try container.encodeIfPresent(authMechanism, forKey: .authMechanism)
        try container.encodeIfPresent(ssl, forKey: .ssl)
        if ssl != nil {
            // RabbitMQ writes null for a connection without TLS or without a certificate.
            try container.encode(sslProtocol, forKey: .sslProtocol)
            try container.encode(peerCertSubject, forKey: .peerCertSubject)
            try container.encode(peerCertIssuer, forKey: .peerCertIssuer)
            try container.encode(peerCertValidity, forKey: .peerCertValidity)
        }
        try container.encodeIfPresent(peerHost, forKey: .peerHost)
        try container.encodeIfPresent(peerPort, forKey: .peerPort)
        try container.encodeIfPresent(channels, forKey: .channels)
        try container.encodeIfPresent(channelMax, forKey: .channelMax)
        try container.encodeIfPresent(frameMax, forKey: .frameMax)
        try container.encodeIfPresent(timeout, forKey: .timeout)
        try container.encodeIfPresent(connectedAt, forKey: .connectedAt)
        try container.encodeIfPresent(sendPending, forKey: .sendPending)
        try container.encode(clientProperties, forKey: .clientProperties)
        var counters = encoder.container(keyedBy: FieldName.self)
        try counters.encode(received, "recv_oct")
        try counters.encode(sent, "send_oct")
    }
}
