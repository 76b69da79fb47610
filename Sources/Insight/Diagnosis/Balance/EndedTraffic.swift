import WarrenManagementModel
import WarrenTopology

/// The last ten minutes of the queues whose counters have ended. It is kept by vhost, because there may be thousands.
struct EndedTraffic: Sendable {
    private struct Flow: Sendable {
        var published = 0
        var finished = 0
        var growth = 0
    }

    private static let step = Seconds(KeptCounters.step)

    /// For each vhost, the flow of each step, by the time at which that begins.
    private var flows: [String: [Seconds: Flow]] = [:]

    mutating func update(with lives: [QueueTable.EndedLife], _ facts: Facts) {
        for life in lives where life.record.type != .stream && life.record.uncountedAt == nil && !life.id.isWarrensOwn {
            add(life, facts)
        }
        let start = facts.now - Balance.span
        flows = flows.mapValues { $0.filter { $0.key >= start } }.filter { !$0.value.isEmpty }
    }

    func totals(at now: Seconds) -> [String: BalanceSheet.Totals] {
        flows.mapValues { steps in
            var totals = BalanceSheet.Totals(seconds: Int(now - (steps.keys.min() ?? now)))
            totals.published = steps.values.reduce(0) { $0 + $1.published }
            totals.finished = steps.values.reduce(0) { $0 + $1.finished }
            totals.growth = steps.values.reduce(0) { $0 + $1.growth }
            return totals
        }
    }

    private mutating func add(_ life: QueueTable.EndedLife, _ facts: Facts) {
        let history = life.record.history
        // Nothing says where the messages of a queue without counted publishes came from.
        guard let first = history.rows.first?.value, let last = history.last, last.published > 0 else { return }
        let isNew = life.record.firstSeen != facts.observed.queues.firstListedAt
        let wasSeenToBegin = isNew && life.record.beginsWithItsLife(facts)
        var end = last
        end.setLevels(ready: min(last.stored, life.survivors), unacked: 0, total: 0)
        var previous = wasSeenToBegin ? StatsSample(nil) : first
        for (time, sample) in history.rows.map({ ($0.time, $0.value) }) + [(facts.now, end)] {
            let stepStart = (time / Self.step).rounded(.down) * Self.step
            var flow = flows[life.id.vhost]?[stepStart] ?? Flow()
            flow.published += sample.published - previous.published
            flow.finished += sample.settled - previous.settled
            flow.growth += sample.stored - previous.stored
            flows[life.id.vhost, default: [:]][stepStart] = flow
            previous = sample
        }
    }
}
