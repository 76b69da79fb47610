import WarrenBasics
package import WarrenManagementModel

extension ClusterTimeline.Event {
    /// If an event may have happened at least this long before it was seen, its text says so.
    private static let minStatedUncertainty: Milliseconds = 3_000
    /// Times are capped at this, so that converting them to a `Duration` cannot overflow.
    private static let maxUncertainty = Milliseconds(1e12)

    /// The queue that the event is about, or else its node, or else the console.
    package var subject: String { queue ?? (node.isEmpty ? "console" : node) }

    /// What happened, as text to show after ``subject``, such as "went silent" or "leader lost".
    package var words: String {
        let term = term.map { ", term \($0)" } ?? ""
        if case .link(_, let other, let fault)? = fault {
            let isObservation = kind == .observed
            let condition =
                switch fault {
                case .slow: "is slow"
                case .cut: isObservation ? "was already cut" : "is cut"
                default: isObservation ? "is no longer known to be cut" : "works again"
                }
            return "the link to \(other) \(condition)"
        }
        // Events from Warren's own cluster already describe what happened to a node, so use their text.
        if state == nil, [.nodeDown, .nodeUp, .nodeServing].contains(kind), !text.isEmpty { return text }
        let phrase: String
        switch kind {
        case .nodeDown where state == .silent: phrase = "went silent"
        case .nodeDown where state == .stopped: phrase = "was stopped"
        case .nodeDown: phrase = "is down"
        case .nodeUp: phrase = "starts"
        case .nodeServing: phrase = "is back in service"
        case .minority:
            // Only events from Warren's own cluster have no state, and its nodes close connections in a minority.
            phrase = "cannot reach a majority" + (state == nil ? ", closes client connections" : "")
        case .drained: phrase = "goes into maintenance"
        case .cut where isOfOneLink: return text + " is cut"
        case .cut: phrase = "cut off"
        case .healed where isOfOneLink: return text + " works again"
        case .healed: phrase = "its links work again"
        case .leaderLost where queue == nil: return "is no longer the metadata leader"
        case .leaderElected where queue == nil: return "is the metadata leader" + term
        case .leaderLost: phrase = "leader lost"
        case .leaderElected: phrase = "\(node) elected" + term
        case .promoted: phrase = "mirror \(node) promoted"
        case .unavailable: phrase = "stored only on \(node)" + (text.isEmpty ? ", which cannot be reached" : "")
        case .available: phrase = "back on \(node)"
        case .confined: return "available only through \(text); no other node has its new messages"
        case .caughtUp: phrase = queue == nil ? "has caught up" : "\(node) has caught up"
        case .mirrorLost: phrase = "continues without mirror \(node)"
        case .dataLost: phrase = "\(node) has lost its data, starts empty"
        case .joined: phrase = "joined the cluster"
        case .removed: phrase = "was removed from the cluster"
        case .restarted:
            // Adding 999 ms rounds up to whole seconds.
            let maxDowntime = Figures.wholeAge(.milliseconds(min(at - earliest + 999, Self.maxUncertainty).count))
            return "has restarted, as its uptime shows; it was down for up to \(maxDowntime)"
        case .split: phrase = "split brain: the network is back, but the two sides still run separately"
        case .observed: phrase = observation
        }
        return [phrase + uncertainty, text].filter { !$0.isEmpty }.joined(separator: "; ")
    }

    /// A suffix such as " (or up to 5s earlier)". An event is dated when it was seen, but it may have happened at any
    /// time since the previous response. Empty if that time is short.
    private var uncertainty: String {
        if kind == .observed || at - earliest < Self.minStatedUncertainty { return "" }
        return " (or up to \(Figures.wholeAge(.milliseconds(min(at - earliest, Self.maxUncertainty).count))) earlier)"
    }

    /// The text of an `observed` event, which records a state that was found rather than a change that was seen.
    private var observation: String {
        if node.isEmpty { return "monitoring interrupted: no node answered, or the console was not running" }
        guard let state, state != .unknown else { return "its state is no longer known" }
        if queue != nil { return "was already unavailable when first seen" }
        if state == .running { return "is visible again and running" }
        return notBefore == nil ? "was already \(state.rawValue) when first seen" : "is now \(state.rawValue)"
    }
}

extension Incident {
    /// The verb that follows the subject's name: "crashed", "lost its leader".
    package func verb(_ currentState: NodeState?) -> String {
        switch (cause.kind, cause.fault) {
        case (_, .node(_, .powerLoss)?): return "lost power"
        case (_, .link(_, _, .slow)?): return "has a slow link"
        case (.cut, _): return cause.isOfOneLink ? "lost a link" : "was cut off"
        case (.minority, _): return "lost its majority"
        case (.restarted, _): return "restarted"
        case (.nodeDown, _): break
        default: return "lost its leader"
        }
        let recordedState = cause.state
        // An injected fault determines the node's state. Otherwise use the recorded state, or else the current one.
        let stateAfterFailure = cause.fault == nil ? (recordedState ?? currentState) : cause.state(after: .running)
        return switch stateAfterFailure {
        case .crashed: "crashed"
        case .paused: "paused"
        case .stopped: "was stopped"
        // That the node is silent now does not show that it failed by going silent.
        case .silent where recordedState != nil: "went silent"
        default: "went down"
        }
    }
}
