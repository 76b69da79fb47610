import Management

/// What a queue does at its length limit, by its arguments and the settings of its policies.
struct OverflowRules: Hashable, Sendable {
    let maxLength: Int?
    let maxBytes: Int?
    /// Whether a full queue refuses new messages. Otherwise it drops its oldest ones.
    let refuses: Bool
    let deadLetterExchange: String?
    let deadLetterKey: String?

    /// `policy` has the settings of both policies; nil stands for those that the broker reports.
    init(_ queue: QueueInfo, policy: [String: JSONValue]? = nil) {
        let policy = policy ?? queue.effectivePolicyDefinition ?? [:]
        func text(_ key: String) -> String? { (queue.arguments["x-" + key] ?? policy[key])?.stringValue }
        // A stream has no length limit: it discards whole segments.
        maxLength = queue.isStream ? nil : queue.smallest("max-length", with: policy)
        maxBytes = queue.isStream ? nil : queue.smallest("max-length-bytes", with: policy)
        // A quorum queue prefers the policy's mode, and takes `reject-publish-dlx` for `drop-head`.
        refuses =
            queue.type == "quorum"
            ? policy["overflow"]?.stringValue ?? text("overflow") == "reject-publish"
            : text("overflow")?.hasPrefix("reject-publish") == true
        (deadLetterExchange, deadLetterKey) = (text("dead-letter-exchange"), text("dead-letter-routing-key"))
    }

    var hasLimit: Bool { maxLength != nil || maxBytes != nil }

    /// How many of some ready messages are above the limits. For the limit in bytes it is an estimate, by the mean size
    /// of the messages in `queue`.
    func excess(of ready: Int, in queue: QueueInfo) -> Int {
        var room = max(0, maxLength ?? .max)
        if let maxBytes, let (bytes, count) = both(queue.messageBytesReady, queue.messagesReady), count > 0, bytes > 0 {
            room = min(room, max(0, maxBytes) / max(1, bytes / count))
        }
        return max(0, max(0, ready) - room)
    }
}

extension QueueInfo {
    /// A limit that an argument and a policy may both set: the smaller one counts.
    func smallest(_ key: String, with policy: [String: JSONValue]) -> Int? {
        [arguments["x-" + key], policy[key]].compactMap { $0?.integerValue }.min()
    }
}
