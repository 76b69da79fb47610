import WarrenManagementModel
import WarrenTopology

/// The publishers of a vhost that are getting nacks. The broker does not report which queue refuses them.
struct RefusedPublishers: Sendable {
    /// The rates of a vhost and of its channels can differ by this factor through sampling alone.
    private static let samplingMargin = 1.2

    private(set) var clients: [Client] = []
    /// Their libraries; those of all the vhost's clients if no channel lives long enough to show its nacks.
    private(set) var libraries: [ClientLibrary] = []
    /// The library whose clients appear to reconnect after each nack.
    private(set) var reconnecting: ClientLibrary?

    init() {}

    init(in vhost: String, _ facts: Facts) {
        let channels = facts.channels(in: vhost).filter { channel in
            if channel.info.refusedRate != nil { return true }
            let unconfirmed = channel.history.map { $0.published - $0.accepted }
            return channel.info.hasHadRefusals
                && unconfirmed.change(over: facts.patience) > channel.info.messagesUnconfirmed ?? 0
        }
        clients = channels.compactMap { facts.client(of: $0.info) }
        let connections = facts.observed.clients.connections
        let librariesInVhost = connections.values.filter { $0.info.vhost.exact == vhost.exact }.compactMap {
            ClientLibrary($0.info)
        }
        libraries = clients.isEmpty ? librariesInVhost : facts.libraries(of: clients)
        // A publisher that reconnects is in no list, so the vhost must have publishes that no listed channel explains.
        let published =
            facts.observed.vhosts[vhost.exact]?.history.map(\.published).rate(over: facts.periods.recent) ?? 0
        let listed = facts.channels(in: vhost).reduce(0) { $0 + ($1.info.messageStats?.publish?.rate ?? 0) }
        if published > Self.samplingMargin * listed, facts.observed.connectionsCreated.rises(over: facts.periods.recent)
        {
            reconnecting = librariesInVhost.first(where: \.reconnectsAfterNack)
        }
    }

    var evidence: [String] {
        var sentences: [String] = []
        if !clients.isEmpty {
            sentences.append("In this vhost, messages from \(clients.map(\.name).distinctNames.listed) get a nack.")
        }
        if let reconnecting {
            sentences.append(
                "New connections keep arriving, probably because \(reconnecting.name) reconnects after each nack.")
        }
        return sentences
    }
}

extension Facts {
    /// The libraries of these clients, as far as they are known.
    func libraries(of clients: [Client]) -> [ClientLibrary] {
        clients.compactMap { observed.clients.connections[$0.connection] }.compactMap { ClientLibrary($0.info) }
    }
}

extension Remedy {
    /// The setting with which each library reports a loss; nil if there is no library.
    static func setting(_ handling: KeyPath<ClientLibrary, ClientLibrary.Handling>, in libraries: [ClientLibrary])
        -> Remedy?
    {
        guard !libraries.isEmpty else { return nil }
        return Remedy((ClientLibrary.advice(handling, for: libraries) + [ClientLibrary.caveat]).joined(separator: " "))
    }

    /// Comes before any advice to close a consumer's connection, after which many workers exit or stop consuming.
    static let restartWorker = Remedy("Restart the worker. That is safer than closing its connection.")
}
