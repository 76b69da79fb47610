public import ManagementModel

extension ClusterTimeline.Event {
    /// The earliest time at which the event may have happened.
    var earliest: Double { notBefore ?? at }

    /// Whether a cut or its repair concerns a single link. An injected one has a text only then.
    var isOfOneLink: Bool { isInjected && !text.isEmpty }

    /// The queue that the event is about, or else its node.
    public var subject: String { queue ?? node }

    /// What happened, in words.
    public var words: String {
        let base: String
        switch kind {
        case .nodeDown: return text.isEmpty ? "is down" : text
        case .nodeUp: return text.isEmpty ? "starts" : text
        case .nodeServing: return text.isEmpty ? "serves again" : text
        case .minority: base = "cannot reach a majority, closes client connections"
        case .drained: base = "goes into maintenance"
        case .cut where isOfOneLink: return text.hasSuffix(": slow") ? text : text + " is cut"
        case .cut: base = "cut off"
        case .healed where isOfOneLink: return text + " works again"
        case .healed: base = "its links work again"
        case .leaderLost where text == "of the metadata": return "no longer leads the metadata"
        case .leaderElected where text == "of the metadata":
            return "leads the metadata" + (term.map { ", term \($0)" } ?? "")
        case .leaderLost: base = "leader lost"
        case .leaderElected: base = "\(node) elected" + (term.map { ", term \($0)" } ?? "")
        case .promoted: base = "mirror \(node) promoted"
        case .unavailable: base = "stored only on \(node)" + (text.isEmpty ? ", which cannot be reached" : "")
        case .available: base = "back on \(node)"
        case .caughtUp: base = queue == nil ? "has caught up" : "\(node) has caught up"
        case .mirrorLost: base = "continues without mirror \(node)"
        case .dataLost: base = "\(node) has lost its data, starts empty"
        }
        return [base, text].filter { !$0.isEmpty }.joined(separator: "; ")
    }
}

extension Loss {
    /// The text of the `nodeDown` event of a node that was drained first.
    static let maintenanceStop = "stopped for maintenance"

    /// The text of the `nodeDown` event of a node that no longer answers.
    static let silence = "went silent"

    /// Texts of a `nodeDown` event that can follow the node's name.
    private static let verbs: Set<String> = [
        "crashed", "lost its power", "paused", "stopped", maintenanceStop, silence,
    ]

    /// The verb that follows the subject's name: "crashed", "lost its leader". `state`: the state of the node now.
    public func verb(_ state: FaultState.State?) -> String {
        switch cause.kind {
        case .nodeDown where Self.verbs.contains(cause.text): cause.text
        case .nodeDown:
            switch state {
            case .crashed: "crashed"
            case .paused: "paused"
            case .running, .minority, .starting, .down, .draining, .stopped, .silent, .cutOff, nil: "went down"
            }
        case .cut where cause.text.hasSuffix(": slow"): "has a slow link"
        case .cut: cause.isOfOneLink ? "lost a link" : "was cut off"
        case .minority: "lost its majority"
        default: "lost its leader"
        }
    }
}
