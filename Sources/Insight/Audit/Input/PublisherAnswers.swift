import WarrenManagementModel
import WarrenTopology

/// The nacks and returns that publishers have had. "Recent" means the last ten minutes where the broker keeps samples,
/// and otherwise the life of the channel.
struct PublisherAnswers: Sendable {
    /// The most requests for the samples of one kind of object. The other objects are judged by their totals.
    private static let maxRequests = 20

    /// The names of the channels that have recently had nacks.
    var refusedChannels: Set<String> = []
    /// The messages that were recently returned to each channel, by its name.
    var returnsByChannel: [String: Int] = [:]
    /// The unroutable messages of each vhost in which no open channel has had any. They come from short-lived channels.
    var unlistedUnroutable: [String: (returned: Int, dropped: Int)] = [:]

    static func read(for snapshot: BrokerSnapshot, vhost: String?, at endpoint: any Inspecting)
        async throws(EndpointError) -> PublisherAnswers
    {
        var answers = PublisherAnswers()
        let samples = snapshot.broker.has(.keptCounters) ? endpoint as? any Surveying : nil
        await answers.findRefusedChannels(among: snapshot.channels, samples)
        let returning = snapshot.channels.filter { ($0.messageStats?.returnUnroutable?.value ?? 0) > 0 }
        for (index, channel) in returning.enumerated() {
            // Without its samples, as when it has just closed, all of a channel's returns count.
            let past = index < maxRequests ? try? await samples?.past(ofChannel: channel.name) : nil
            answers.returnsByChannel[channel.name] =
                past?.rise(of: "return_unroutable") ?? channel.messageStats?.returnUnroutable?.value
        }
        if let samples {
            let vhosts = try await endpoint.reader.vhosts().filter { vhost == nil || vhost.exact == $0.name.exact }
            await answers.findUnlistedUnroutable(in: vhosts, beside: snapshot.channels, samples)
        }
        return answers
    }

    private mutating func findRefusedChannels(among channels: [ChannelInfo], _ samples: (any Surveying)?) async {
        for (index, channel) in channels.filter(\.hasHadRefusals).enumerated() {
            let past = index < Self.maxRequests ? try? await samples?.past(ofChannel: channel.name) : nil
            if let published = past?.rise(of: "publish"), let confirmed = past?.rise(of: "confirm"),
                published &- confirmed <= channel.messagesUnconfirmed ?? 0
            {
                continue
            }
            refusedChannels.insert(channel.name)
        }
    }

    private mutating func findUnlistedUnroutable(
        in vhosts: [VhostInfo], beside channels: [ChannelInfo], _ samples: any Surveying
    ) async {
        let reportedChannels = channels.filter {
            returnsByChannel[$0.name, default: 0] > 0 || ($0.messageStats?.dropUnroutable?.value ?? 0) > 0
        }
        let explained = Set(reportedChannels.compactMap(\.vhost))
        var requestCount = 0
        for vhost in vhosts where !explained.contains(vhost.name) {
            var returned = vhost.messageStats?.returnUnroutable?.value ?? 0
            var dropped = vhost.messageStats?.dropUnroutable?.value ?? 0
            guard returned > 0 || dropped > 0 else { continue }
            requestCount += 1
            if requestCount <= Self.maxRequests, let past = try? await samples.past(ofVhost: vhost.name) {
                returned = past.continuedRise(of: "return_unroutable")
                dropped = past.continuedRise(of: "drop_unroutable")
            }
            if returned > 0 || dropped > 0 { unlistedUnroutable[vhost.name] = (returned, dropped) }
        }
    }
}

extension KeptCounters {
    /// How much a counter has risen over the whole span; nil if its object is younger, so that its total is recent.
    fileprivate func rise(of name: String) -> Int? {
        guard let count = figures[name]?.count, count >= Self.span / Self.step else { return nil }
        return self[name, at: 0] - self[name, at: count - 1]
    }

    /// How much a counter has risen, or 0 if that was only a few messages at one time, as after a mistake by hand.
    fileprivate func continuedRise(of name: String) -> Int {
        let indices = (figures[name] ?? []).indices.reversed()
        let times = indices.map { -Double($0 * Self.step) }
        guard let loss = Loss(times: times, differences: indices.map { self[name, at: $0] }) else { return 0 }
        return loss.duration > 0 || loss.count > Balance.tolerance + 1 ? loss.count : 0
    }
}
