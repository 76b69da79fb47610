import WarrenBasics
package import WarrenManagementModel

/// The clients that use a queue, according to the broker's statistics, which are a few seconds old.
package struct QueueClients {
    private(set) var consumers: [String] = []
    /// The clients that may be publishing to the queue; nil if it receives no messages. Brokers do not report who
    /// publishes to a queue, so these are all clients that publish in its vhost.
    package private(set) var publishers: [String]?

    /// Whether a client has used the queue in the last minutes without being a consumer.
    private(set) var recentUse: RecentUse

    /// Reads a queue's clients. Pass true as `isGrowing` if the queue's length was seen to rise. The statistics alone
    /// can miss incoming messages, because they do not count dead letters as publishes.
    package static func read(
        _ id: QueueID, isGrowing: Bool = false, at endpoint: any Inspecting
    ) async throws(EndpointError) -> QueueClients {
        let queue = try await endpoint.queue(vhost: id.vhost, name: id.name)
        let consumers = queue.consumerDetails ?? []
        let getsMessages = isGrowing || (queue.messageStats?.publish?.rate ?? 0) > 0
        var connections: [ConnectionInfo] = []
        var channels: [ChannelInfo] = []
        do throws(EndpointError) {
            // The lists of connections and channels only supply names, so fetch them only if there are clients to name.
            if getsMessages || !consumers.isEmpty { connections = try await endpoint.reader.connections(in: id.vhost) }
            if getsMessages { channels = try await endpoint.reader.channels(in: id.vhost) }
        } catch let error where error.isRefusal {
            // The clients are still reported, only without their names.
        }
        let publishers = publisherNames(of: channels, among: connections)
        let consumerNames = consumers.map { consumer in
            ClientIdentity(consumer.channelDetails, among: connections)?.words ?? "the tag \(consumer.consumerTag)"
        }
        return QueueClients(
            consumers: consumerNames, publishers: getsMessages ? publishers : nil,
            recentUse: try await RecentUse.read(queue, at: endpoint))
    }

    /// The names of the clients whose channels are publishing now.
    private static func publisherNames(of channels: [ChannelInfo], among connections: [ConnectionInfo]) -> [String] {
        channels.filter { ($0.messageStats?.publish?.rate ?? 0) > 0 }.map { channel in
            ClientIdentity(channel.connectionDetails, among: connections)?.words ?? "channel \(channel.name)"
        }
    }

    /// The clients as text, such as "it is consumed by …"; nil if the queue seems unused.
    package var summary: String? {
        func names(_ clients: [String]) -> String { Figures.some(Set(clients).sorted()) }
        var parts: [String] = []
        if !consumers.isEmpty { parts.append("it is consumed by \(names(consumers))") }
        if recentUse.isPolled { parts.append("it was recently read with basic.get") }
        if publishers == nil, recentUse.isPublishedTo { parts.append("it has recently got messages") }
        if let publishers {
            let candidates = publishers.isEmpty ? "" : ", and the publishers in its vhost are \(names(publishers))"
            parts.append("it gets messages" + candidates)
        }
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }
}
