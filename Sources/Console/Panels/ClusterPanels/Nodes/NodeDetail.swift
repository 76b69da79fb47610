extension ObjectDetail {
    init(_ node: NodeInfo, _ context: NodeContext = NodeContext(), stop: StopAnswer? = nil) {
        self.init()
        let state = context.state(of: node)
        add("state", state?.rawValue, state?.role ?? .text)
        if let evidence = context.evidence(of: node.name) { add("known because it", evidence) }
        if let stop { add("safe to stop", stop.text, stop.role) }
        add("maintenance", flag: node.beingDrained)
        add("release", node.version)
        add("type", node.type)
        add("up for", node.uptime.map { Figures.age(.milliseconds($0)) })
        let roles = context.roles(of: node.name)
        let scope = context.isWhole ? "" : " of those loaded"
        add("leads queues", roles.map { $0.leaders.grouped + scope })
        add("follows queues", roles.map { $0.followers.grouped + scope })
        add("mirrors", roles.map { "\($0.mirrors.grouped), \($0.inSync.grouped) in sync\(scope)" })
        add(
            "replication lag",
            context.lag(of: node.name).map { $0 == 1 ? "1 entry" : "\($0.grouped) entries" })
        add("links", context.linkWords(of: node), context.faultyLinks(of: node.name)?.first == nil ? .text : .critical)
        if let sides = context.partition {
            add("partition", sides, .critical)
        } else if node.hasFigures || !node.partitions.isEmpty {
            add(
                "partitioned from", node.partitions.isEmpty ? "none" : node.partitions.joined(separator: ", "),
                node.partitions.isEmpty ? .text : .critical)
        }
        add("memory", Figures.bytes(node.memUsed))
        add("memory limit", Figures.bytes(node.memLimit))
        add("memory alarm", flag: node.memAlarm)
        add("disk free", Figures.bytes(node.diskFree))
        add("disk limit", Figures.bytes(node.diskFreeLimit))
        add("disk alarm", flag: node.diskFreeAlarm)
        add("file descriptors", both(node.fdUsed, node.fdTotal).map { "\($0.grouped) of \($1.grouped)" })
        add("sockets", node.socketsUsed.map(\.grouped))
        add("run queue", node.runQueue.map(\.grouped))
        add("processors", node.processors.map(\.grouped))
    }
}
