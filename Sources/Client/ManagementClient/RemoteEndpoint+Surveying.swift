package import WarrenManagementModel

extension RemoteEndpoint: Surveying {
    /// The query string that asks for the recent samples of these series, such as "lengths" or "msg_rates".
    private static func samplesQuery(_ series: String..., span: Int = KeptCounters.span, step: Int = KeptCounters.step)
        -> String
    {
        "?" + series.map { "\($0)_age=\(span)&\($0)_incr=\(step)" }.joined(separator: "&")
    }

    /// Reads a queue with its recent samples (`GET /api/queues/VHOST/NAME` with `lengths_age` and `msg_rates_age`).
    package func queueWithPast(_ id: QueueID) async throws(EndpointError) -> (queue: QueueInfo, past: KeptCounters) {
        let answer = try await queueWithSamples(id, span: KeptCounters.span, step: KeptCounters.step)
        var queue = answer.queue
        if let consumers = queue.consumerDetails { queue.consumerDetails = await addingClientNames(to: consumers) }
        return (queue, answer.samples)
    }

    /// Like ``queueWithPast(_:)``, but without the names of the consumers' clients, which may take another request.
    package func queueWithSamples(_ id: QueueID, span: Int, step: Int) async throws(EndpointError) -> (
        queue: QueueInfo, samples: KeptCounters, timestamp: Int?
    ) {
        let query = Self.samplesQuery("lengths", "msg_rates", span: span, step: step)
        let answer: WithSamples<QueueInfo> = try await getObject(
            Self.path("queues", id) + query, Self.title("queue", id))
        return (answer.object, answer.samples.counters, answer.samples.timestamp)
    }

    /// Reads several queues with their recent samples. The request is `GET /api/queues` with `lengths_age` and
    /// `msg_rates_age`, filtered by a regular expression that matches the queues' names.
    package func queuesWithPast(_ ids: [QueueID]) async throws(EndpointError) -> [(
        queue: QueueInfo, past: KeptCounters
    )] {
        let patterns = Set(ids.map(\.name)).sorted().map { Self.pattern(matching: $0) }
        let filter = "^(\(patterns.joined(separator: "|")))$".percentEncoded
        // The filter also matches queues with the same names in other vhosts. There may be hundreds of those, so the
        // page has room for only some of them.
        let roomForNamesakes = ids.count
        let pageSize = min(ids.count + roomForNamesakes, EndpointCapabilities.largestPage)
        let paging = "&page=1&page_size=\(pageSize)&use_regex=true&name=\(filter)"
        let vhosts = ids.map(\.vhost).distinctNames
        let scope = vhosts.count == 1 ? "/" + vhosts[0].percentEncoded : ""
        let page: Page<WithSamples<QueueInfo>> = try await getObject(
            "/api/queues" + scope + Self.samplesQuery("lengths", "msg_rates") + paging, "the history of the queues")
        return page.items.filter { ids.contains($0.object.id) }.map { ($0.object, $0.samples.counters) }
    }

    /// A regular expression that matches a name, and possibly others. Every byte except an ASCII letter or digit
    /// becomes a wildcard, so nothing needs escaping.
    private static func pattern(matching name: String) -> String {
        String(
            name.utf8.map { byte in
                let character = Character(Unicode.Scalar(byte))
                guard character.isASCII else { return "." }
                return character.isLetter || character.isNumber ? character : "."
            })
    }

    /// Reads a channel's recent samples (`GET /api/channels/NAME` with `msg_rates_age`).
    package func past(ofChannel name: String) async throws(EndpointError) -> KeptCounters {
        try await past("/api/channels/\(name.percentEncoded)", "channel '\(name)'", tag: "monitoring")
    }

    /// Reads a vhost's recent samples (`GET /api/vhosts/NAME` with `msg_rates_age`).
    package func past(ofVhost name: String) async throws(EndpointError) -> KeptCounters {
        if try await capabilities().user?.has(.administrator) != false {
            return try await past("/api/vhosts/\(name.percentEncoded)", "vhost '\(name)'", tag: "administrator")
        }
        // Only an administrator may read a single vhost, but the list has the same samples.
        let vhosts: [WithSamples<VhostName>] = try await get(
            "/api/vhosts" + Self.samplesQuery("msg_rates"), "the history of the vhosts", tag: "management")
        guard let vhost = vhosts.first(where: { $0.object.name.exact == name.exact }) else {
            throw .notFound("vhost '\(name)'")
        }
        return vhost.samples.counters
    }

    /// Reads a node's recent samples (`GET /api/nodes/NAME` with `node_stats_age`).
    package func past(ofNode name: String) async throws(EndpointError) -> KeptCounters {
        let path = "/api/nodes/\(name.percentEncoded)" + Self.samplesQuery("node_stats")
        let samples: Samples = try await get(path, "node '\(name)'", tag: "monitoring")
        return samples.counters
    }

    private func past(_ path: String, _ resource: String, tag: String) async throws(EndpointError) -> KeptCounters {
        let samples: Samples = try await get(path + Self.samplesQuery("msg_rates"), resource, tag: tag)
        return samples.counters
    }

    /// Lists the connections of one user (`GET /api/connections/username/NAME`).
    package func connections(ofUser name: String) async throws(EndpointError) -> [ConnectionInfo] {
        do throws(EndpointError) {
            return try await get(
                "/api/connections/username/\(name.percentEncoded)", "the connections of user '\(name)'",
                tag: "monitoring")
        } catch .notFound, .notBegun {
            // Either the user has no connections, or the name cannot be part of a URL, or the broker is too old to know
            // this request.
            return []
        }
    }

    /// Reads how many channels a connection has (`GET /api/connections/NAME`).
    package func channelCount(ofConnection name: String) async throws(EndpointError) -> Int? {
        struct Connection: Decodable { let channels: Int? }
        let path = "/api/connections/\(name.percentEncoded)"
        return (try await get(path, "connection '\(name)'", tag: "monitoring") as Connection).channels
    }

    /// Lists the connection and channel limits of all users (`GET /api/user-limits`).
    package func userLimits() async throws(EndpointError) -> [LimitInfo] {
        struct Limits: Decodable {
            let user: String
            let value: [String: Int]
        }
        let users: [Limits] = try await get("/api/user-limits", "the limits of users", tag: "administrator")
        return users.flatMap { user in user.value.map { LimitInfo(owner: user.user, name: $0.key, value: $0.value) } }
    }

    /// Lists the consumers that use the stream protocol (`GET /api/stream/consumers`).
    package func streamReaders() async throws(EndpointError) -> [StreamReader]? { try await streamClients("consumers") }

    /// Lists the publishers that use the stream protocol (`GET /api/stream/publishers`).
    package func streamPublishers() async throws(EndpointError) -> [StreamPublisher]? {
        try await streamClients("publishers")
    }

    /// Lists the "consumers" or "publishers" (`kind`) of the stream protocol; nil if the broker lacks the plugin for
    /// it.
    private func streamClients<Client: Decodable & Sendable>(_ kind: String) async throws(EndpointError) -> [Client]? {
        do throws(EndpointError) {
            return try await get("/api/stream/\(kind)", "the \(kind) of streams", tag: "management")
        } catch .notFound {
            return nil
        }
    }
}

private struct WithSamples<Object: Decodable & Sendable>: Decodable {
    let object: Object
    let samples: Samples

    init(from decoder: any Decoder) throws {
        object = try Object(from: decoder)
        samples = try Samples(from: decoder)
    }
}

/// The name is missing while a vhost is being deleted (docs/findings/vhost-listed-without-name.sh).
private struct VhostName: Decodable {
    let name: String?
}
