import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit

enum ShovelRows {
    static let columns: [Column<ShovelInfo>] = [
        .field("name", "the shovel's full name", text: \.name).searched,
        .field("vhost", "the vhost it is in", text: \.vhost),
        .name("SHOVEL", 14, "the shovel's name; a static one, from a configuration file, with its node", \.ref.name),
        .text(
            "STATE", 10, 0, "running, starting, flow (slowed down), terminated …; no status: no node reports it",
            \.stateText
        ).field("state", "running, starting, terminated …").styled(\.role),
        .text("SOURCE", 18, 1, "the queue or exchange that it takes messages from", \.source.title).wider((150, 28))
            .id("source"),
        .field("source", "its source queue or exchange", text: \.source.name),
        .text("DESTINATION", 18, 2, "the queue or exchange that it publishes to", \.destination.title).wider((150, 28))
            .id("destination"),
        .field("destination", "its destination queue or exchange", text: \.destination.name),
        .count("MOVED", 6, 3, "messages moved since it started", \.forwarded).field("moved"),
        .count("PEND", 5, 6, "messages that it holds until the destination takes more", \.pending)
            .field("pending", "messages that it holds"),
        .text("FROM", 24, 5, "the source's broker") { $0.source.uri.map(brokerTitle) }.styled(.dim).id("from"),
        .text("TO", 24, 4, "the destination's broker") { $0.destination.uri.map(brokerTitle) }.styled(.dim).id("to"),
        .text("NODE", 18, 7, "the node that runs it", \.node).field("node").styled(.dim),
    ]

    static func row(_ shovel: ShovelInfo, showsVhost: Bool) -> Row<ShovelInfo> {
        let needsAttention = shovel.role != .text
        return Row(
            shovel.ref, shovel, showsVhost: showsVhost, words: "\(shovel.name): \(shovel.stateDescription)",
            role: needsAttention ? shovel.role : .dim)
    }
}

extension ShovelInfo {
    fileprivate var role: ThemeRole {
        switch state {
        case "running": .text
        case "starting", "flow", "blocked", "paused": .warning
        default: .critical
        }
    }

    /// What the shovel is doing, worded to follow its name and a colon.
    fileprivate var stateDescription: String {
        switch state {
        case "running": "moves messages from \(source.words) to \(destination.words)."
        // RabbitMQ 3.10 never reports why a shovel cannot connect.
        case "starting" where reason == nil: "starting. If this persists, it cannot connect; the broker's log says why."
        case "flow", "blocked": "slowed down: \(destination.words) takes no more messages, or its broker has an alarm."
        case "paused": "paused by a user; it moves nothing until it is resumed."
        case nil: "defined, but no node reports it, so it moves nothing. The broker's log says why."
        // RabbitMQ prints the reason as an Erlang term, so remove the quotes around its strings.
        case let state?: "\(state): \(reason?.replacing("\"", with: "") ?? "the broker gives no reason")."
        }
    }

    /// "on-confirm", "on-publish" or "no-ack"; nil if the definition is unknown.
    var ackMode: String? { definition.map { $0["ack-mode"]?.stringValue ?? "on-confirm" } }
}

extension ShovelInfo.End {
    fileprivate var name: String? { queue ?? exchange ?? address }

}

extension ObjectDetail {
    init(_ shovel: ShovelInfo) {
        self.init()
        add("state", shovel.stateText, shovel.role)
        let isRunning = shovel.state == "running"
        if !isRunning { add(paragraph: shovel.stateDescription.capitalizedFirst, shovel.role) }
        // LavinMQ keeps the last error after the shovel has recovered.
        if isRunning, let reason = shovel.reason {
            add(paragraph: "Last error: \(reason)", .dim)
        }
        add("since", shovel.since)
        add("node", shovel.node)
        add("vhost", shovel.vhost ?? "none: a static shovel")
        add("moved", shovel.forwarded.map(\.grouped))
        add("pending", shovel.pending.map(\.grouped))
        if let remaining = shovel.remaining { add("left to move", remaining.grouped) }
        add("ack mode", shovel.ackMode)
        addEnds(of: shovel)
        addDefinition(of: shovel)
    }

    private mutating func addEnds(of shovel: ShovelInfo) {
        for (title, end) in [("SOURCE", shovel.source), ("DESTINATION", shovel.destination)] {
            head(title)
            add("broker", end.uri)
            let fields = [
                ("queue", end.queue), ("exchange", end.exchange), ("routing key", end.key), ("address", end.address),
            ]
            for case (let label, let value?) in fields { add(label, value) }
        }
    }

    /// Adds the shovel's definition, or says why the console does not have it.
    private mutating func addDefinition(of shovel: ShovelInfo) {
        guard let definition = shovel.definition else {
            head("DEFINITION")
            let isStaticShovel = shovel.vhost == nil
            let reason = isStaticShovel ? "in the node's advanced.config" : "requires the policymaker tag"
            lines.append(.row(reason, .dim, nil))
            return
        }
        add(arguments: definition, "DEFINITION")
    }
}
