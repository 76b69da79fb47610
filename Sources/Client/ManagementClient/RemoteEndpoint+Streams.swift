package import WarrenManagementModel

extension RemoteEndpoint: StreamInspecting {
    /// Lists the streams, up to one page of them. Their readers and publishers are included if the broker has the
    /// plugin `rabbitmq_stream_management`.
    package func streams(vhost: String?) async throws(EndpointError) -> [StreamInfo] {
        let scope = vhost.map { "/" + $0.percentEncoded } ?? ""
        let queues = try await queuesIncludingStreams(scope, Self.title(ofVhost: vhost) ?? "the list of streams")
        var streams = Array(queues.filter { $0.queue.type == .stream }.prefix(EndpointCapabilities.largestPage))
        if streams.isEmpty { return streams }
        // Both lists are nil if the broker lacks the plugin.
        guard let readers: [ObjectID: [StreamReader]] = try await clients("consumers", scope, \.queue),
            let publishers: [ObjectID: [StreamPublisher]] = try await clients("publishers", scope, \.queue)
        else { return streams }
        for index in streams.indices {
            streams[index].readers = await addingClientNames(
                to: readers[streams[index].queue.id] ?? [], at: \.connection)
            streams[index].publishers = await addingClientNames(
                to: publishers[streams[index].queue.id] ?? [], at: \.connection)
        }
        return streams
    }

    /// A list of queues that includes the streams, and may include other types too. `scope` is the vhost's part of the
    /// path, or empty for all vhosts.
    private func queuesIncludingStreams(_ scope: String, _ resource: String) async throws(EndpointError) -> [StreamInfo]
    {
        // LavinMQ's queues have no type to sort by.
        guard try await capabilities().has(.sortsQueuesByType) else {
            return try await get("/api/queues\(scope)", resource, tag: "management")
        }
        // The API cannot filter by type. Sorting by type in reverse puts the streams first, because "stream" is the
        // last type in the alphabet.
        let query = "page=1&page_size=\(EndpointCapabilities.largestPage)&sort=type&sort_reverse=true"
        let page: Page<StreamInfo> = try await get("/api/queues\(scope)?\(query)", resource, tag: "management")
        return page.items
    }

    /// The "consumers" or "publishers" (`kind`) of the stream protocol, grouped by their stream; nil if the broker
    /// lacks the plugin that lists them.
    private func clients<Client: Decodable & Sendable>(
        _ kind: String, _ scope: String, _ stream: (Client) -> ObjectID
    ) async throws(EndpointError) -> [ObjectID: [Client]]? {
        do throws(EndpointError) {
            let all: [Client] = try await get("/api/stream/\(kind)\(scope)", "the streams' \(kind)", tag: "management")
            return Dictionary(grouping: all, by: stream)
        } catch .notFound {
            return nil
        }
    }
}
