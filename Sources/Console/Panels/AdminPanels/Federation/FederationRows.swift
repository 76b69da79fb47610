import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit

enum FederationRows {
    static let columns: [Column<FederationLink>] = [
        .field("name", "the federated exchange or queue", text: \.resource),
        .field("vhost", "the vhost it is in", text: \.vhost),
        .searched { "\($0.resource) \($0.upstream)" },
        .name("DESTINATION", 16, "the federated exchange or queue on this broker", \.resource),
        .text(
            "TYPE", 8, 2, "exchange: gets copies of the upstream's messages; queue: takes messages for its consumers",
            \.type
        ).field("type", "exchange or queue"),
        .text("UPSTREAM", 14, 0, "the name of the upstream", \.upstream).field("upstream"),
        .text("STATE", 9, 0, "running, starting, error, shutdown …", \.status)
            .field("state", "running, starting, error …").styled(\.role),
        .number("IN/s", 6, 1, "messages that arrive per second", \.published?.rate).field("in"),
        .count("MOVED", 6, 3, "messages that arrived since the link connected", \.published?.value).id("moved"),
        .count("UNCONF", 6, 6, "messages that arrived and are not yet confirmed here", \.channel?.messagesUnconfirmed)
            .id("unconfirmed"),
        .text("FROM", 24, 4, "the upstream's broker") { $0.uri.map(brokerTitle) }.styled(.dim).id("from"),
        .text("SOURCE", 16, 5, "the exchange or queue at the upstream", \.upstreamResource).styled(.dim).id("source"),
        .text("NODE", 18, 7, "the node that runs the link", \.node).field("node").styled(.dim),
    ]

    static func row(_ link: FederationLink, showsVhost: Bool) -> Row<FederationLink> {
        let needsAttention = link.role != .text
        return Row(
            link.ref, link, showsVhost: showsVhost, words: "\(link.ref.name): \(link.stateDescription)",
            role: needsAttention ? link.role : .dim)
    }
}

extension FederationLink {
    fileprivate var published: Measured? { channel?.messageStats?.publish }

    fileprivate var role: ThemeRole {
        switch status {
        case "running": .text
        case "starting": .warning
        default: .critical
        }
    }

    /// What the link is doing, worded to follow its name and a colon.
    fileprivate var stateDescription: String {
        switch status {
        case "running" where type == "queue": "takes messages from \(upstreamTitle) while consumers here wait for them."
        case "running": "gets the messages from \(upstreamTitle) that its bindings match."
        case "starting": "connecting to \(upstreamTitle)."
        default: "no messages arrive from \(upstreamTitle): \(error ?? status ?? "the broker reports no state")."
        }
    }
}

extension ObjectDetail {
    /// A federation link, with lines that open its exchange or queue and its channel.
    init(_ link: FederationLink) {
        self.init()
        let id = ObjectID(vhost: link.vhost, name: link.resource)
        let destination: ObjectRef = link.type == "queue" ? .queue(id) : .exchange(id)
        let channel: ObjectRef? = link.channel.map { .channel($0.name) }
        for case let ref? in [destination, channel] {
            lines.append(.row("\(ref.noun) \(ref.name)", .text, Link(opens: ref)))
        }
        head("LINK")
        add("state", link.status, link.role)
        let isRunning = link.status == "running"
        if !isRunning { add(paragraph: link.stateDescription.capitalizedFirst, link.role) }
        // LavinMQ keeps the last error after the link has recovered.
        if isRunning, let error = link.error { add(paragraph: "Last error: \(error)", .dim) }
        add("since", link.since)
        add("node", link.node)
        add("vhost", link.vhost)
        add("arrived", link.published)
        add("unconfirmed", link.channel?.messagesUnconfirmed.map(\.grouped))
        head("UPSTREAM")
        add("name", link.upstream)
        add("broker", link.uri)
        add(link.type, link.upstreamResource)
    }
}
