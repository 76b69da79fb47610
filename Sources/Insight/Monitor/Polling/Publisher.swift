/// Decides which states are published. For each of them the console makes its rows and draws them, so the answers of one
/// refresh are published together.
struct Publisher {
    enum Decision: Equatable {
        case publish, skip
        /// Skip, and send ``MonitorCore/Event/woken`` at this time unless a state is published before.
        case hold(until: Duration)
    }

    /// The user waits for the answers that come this soon after a command.
    private static let commandTime: Duration = .seconds(1)
    /// Answers of single nodes are published at most this often, unless they are urgent.
    private static let nodesInterval: Duration = .milliseconds(900)

    private var publishedAt = Duration.zero
    private var commandAt = Duration.zero
    private var heldUntil: Duration?

    /// `core` has applied the event.
    mutating func decide(after event: MonitorCore.Event, _ core: MonitorCore, isUrgent: Bool) -> Decision {
        let now = core.state.time
        if case .command = event { commandAt = now }
        if !isUrgent, heldUntil.map({ $0 > now }) ?? true {
            switch event {
            // Most timers only begin a request, and most answers of single nodes change nothing.
            case .woken: return .skip
            case .heard where !core.showsEachSecond || now - publishedAt < Self.nodesInterval: return .skip
            case .finished where core.poller.awaitsAnswer && now - commandAt > Self.commandTime:
                guard heldUntil == nil else { return .skip }
                let end = now + PollingLimits.gatheringTime
                heldUntil = end
                return .hold(until: end)
            default: break
            }
        }
        (publishedAt, heldUntil) = (now, nil)
        return .publish
    }
}
