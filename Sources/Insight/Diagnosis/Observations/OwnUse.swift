import WarrenBasics
import WarrenManagementModel

extension ClientTable {
    /// The unacknowledged messages that Warren's own connections hold in each vhost that has any.
    var ownHolds: [ExactName: Int] {
        let own = Set(connections.values.filter(\.info.isWarrensOwn).map(\.info.name))
        guard !own.isEmpty else { return [:] }
        var holds: [ExactName: Int] = [:]
        for channel in channels.values.map(\.info) where channel.connectionName.map(own.contains) == true {
            let held = channel.messagesUnacknowledged.asCount
            if held > 0, let vhost = channel.vhost { holds[vhost.exact, default: 0] += held }
        }
        return holds
    }
}

extension QueueRecord {
    /// Whether its unacknowledged messages are all Warren's, which holds `ownCount` in the vhost.
    func isHeld(byOwn ownCount: Int?) -> Bool {
        guard let ownCount, let unacked = latest?.unacked, (1...ownCount).contains(unacked) else { return false }
        return consumers?.allSatisfy(\.isWarrensOwn) != false
    }
}

extension QueueFacts {
    /// Whether Warren's own moves, conversions and browsing are all that has ever taken its messages.
    var isOnlyReadByWarren: Bool {
        guard !record.hadApplication else { return false }
        if areAllAcknowledgementsOwn { return true }
        guard let use = record.ownUse else { return false }
        // The lists that show Warren at work are read less often than the counters.
        let margin = facts.periods.recent
        let settledBefore = history.value(ago: history.end - use.lowerBound + margin)?.settled ?? 0
        let reads = history.map { $0.settled + $0.emptyPolls }
        return settledBefore == 0 && reads.changedAt <= use.upperBound + margin
    }

    /// Whether the broker's count of acknowledgements is exactly that of some consecutive moves of Warren's.
    ///
    /// The count may lack the oldest moves, because it starts again with the broker, and the newest, because it lags.
    /// After a rebuild it may include those of the old queue: RabbitMQ keeps the counters of a queue that is declared
    /// again within seconds.
    private var areAllAcknowledgementsOwn: Bool {
        let settled = latest.settled
        guard settled > 0, let counts = facts.observed.ownAcknowledgements[id] else { return false }
        var total = 0
        var earlierTotals: Set<Int> = [0]
        for count in counts {
            total &+= count
            if earlierTotals.contains(total &- settled) { return true }
            earlierTotals.insert(total)
        }
        return false
    }
}
