import WarrenBasics
import WarrenConsoleKit
package import WarrenManagementModel
import WarrenPanelKit

/// The columns and rows of the list of streams.
enum StreamRows {
    static let columns: [Column<StreamInfo>] = [
        .field("name", "the stream's full name", text: \.queue.name).searched,
        .field("vhost", "the vhost it is in", text: \.queue.vhost),
        .name("STREAM", 20, "the stream's name", \.queue.name).keptWhole,
        .count(
            "MSGS", 6, 0, "the messages that it keeps; RabbitMQ also counts readers' stored offsets",
            \.queue.messages
        ).field("messages", "the messages that it keeps"),
        .number(
            "IN/s", 6, 2, "messages published over AMQP per second; the stream protocol is not counted",
            \.queue.messageStats?.publish?.rate
        ).id("in"),
        .count("READERS", 8, 1, "its consumers, over AMQP or the stream protocol", \.queue.consumers)
            .field("readers", "its consumers"),
        .count("LAG", 6, 0, "how many messages its slowest stream protocol reader is behind", \.lag)
            .field("lag", "how far its slowest reader is behind"),
        .count("PUBS", 5, 4, "its publishers over the stream protocol", \.publishers?.count).id("publishers"),
        .count("SEGS", 5, 5, "its segment files; retention deletes whole segments", \.segments)
            .field("segments", "its segment files"),
        .count("MEMBERS", 8, 3, "running members / all members", \.queue.online?.count)
            .written { both($0.queue.online, $0.queue.members).map { "\($0.count)/\($1.count)" } }
            .styled(.warning) { !$0.downMembers.isEmpty }.id("members"),
        .text("RETENTION", 20, 6, "the age and the size above which old segments are deleted") {
            $0.retention ?? "none"
        }.id("retention"),
        .text("LEADER", 22, 7, "the node that writes it") { $0.queue.leader ?? $0.queue.node }.field("leader")
            .minTableWidth(120),
    ]

    static func row(_ stream: StreamInfo, showsVhost: Bool) -> Row<StreamInfo> {
        let (words, role) = description(of: stream)
        return Row(.stream(stream.queue.id), stream, showsVhost: showsVhost, words: words, role: role)
    }

    /// The sentence under the list, and its colour. It reports members that are down, or else the slowest reader's lag,
    /// or else the number of messages.
    private static func description(of stream: StreamInfo) -> (String, ThemeRole) {
        let name = stream.queue.name
        guard stream.downMembers.isEmpty else {
            return ("\(name): no member runs on \(stream.downMembers.joined(separator: ", ")).", .warning)
        }
        let growth = stream.retention == nil ? " Without an age or size limit it grows until the disk is full." : ""
        let slowestReader = stream.readers?.max { ($0.lag ?? 0) < ($1.lag ?? 0) }
        if let slowestReader, let lag = slowestReader.lag, lag > 0 {
            return ("\(name): the reader \(slowestReader.title) is \(Figures.messages(lag)) behind.\(growth)", .dim)
        }
        let messages = stream.queue.messages.map(stream.queue.streamCount) ?? "its messages"
        return ("\(name) keeps \(messages).\(growth)", .dim)
    }
}

extension StreamInfo {
    /// The lag of the slowest reader whose offset the broker reports.
    var lag: Int? { readers?.compactMap(\.lag).max() }

    var downMembers: [String] { (queue.members ?? []).filter { queue.online?.contains($0) == false } }

    /// The retention limits from the arguments and the policy, such as "7D, 20G"; nil if there are none.
    var retention: String? {
        var names = ["max-age", "max-length-bytes"]
        // RabbitMQ's streams ignore `max-length`. They are recognised by having members, which LavinMQ's streams lack.
        if queue.members == nil { names.append("max-length") }
        var limits: [String] = []
        for name in names {
            for case let value? in [queue.arguments["x-\(name)"], queue.effectivePolicyDefinition?[name]] {
                limits.append(name == "max-length-bytes" ? Figures.bytes(value.integerValue) : "\(value)")
            }
        }
        return limits.isEmpty ? nil : limits.joined(separator: ", ")
    }
}

extension StreamReader {
    /// Its name, or else its address.
    package var title: String { properties["name"]?.stringValue ?? connection?.clientTitle ?? Figures.notProvided }
}
