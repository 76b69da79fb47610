import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// A reported loss whose counters have ended with their node or their queue, so that no rule can find it again.
struct PastLoss: Cause, LossOutsideBalances, Codable {
    fileprivate let key: Problem.Key
    let lostCount: Int
    let how: String
    fileprivate var beganAt, stoppedAt: Seconds
    /// The seconds since it stopped.
    fileprivate var age: Seconds = 0

    var summary: String { lostCount.asPastLoss(how, ago: age) }
    var figure: String { "\(lostCount.brief) lost earlier" }
    var evidence: [String] { ["Warren saw the loss before its node restarted, or before its queue was deleted."] }
    var remedies: [Remedy] { [Remedy("Have the publishers send the messages again, if they can.")] }
}

/// Keeps each reported loss for its ten minutes, also for a later run.
struct LossLedger: Sendable, Codable {
    @KnownElements private var losses: [PastLoss] = []

    mutating func shift(by offset: Seconds) {
        for index in losses.indices {
            losses[index].beganAt += offset
            losses[index].stoppedAt += offset
        }
    }

    /// Notes the losses that the rules have just found. `detections` are those of the rules.
    mutating func update(from log: ProblemLog, beside detections: [Detection], _ facts: Facts) {
        let rows = Dictionary(grouping: log.balance?.rows ?? [], by: \.place)
        let found = log.open.compactMap { problem -> PastLoss? in
            guard Self.keeps(problem.kind, problem.severity), problem.seenAt == facts.now,
                let row = rows[problem.subject]?.first
            else { return nil }
            return PastLoss(
                key: problem.key, lostCount: row.count, how: row.how, beganAt: problem.begin,
                stoppedAt: problem.stoppedAt ?? facts.now)
        }
        let foundLosses = detections.filter { Self.keeps($0.key.kind, $0.severity) }
        let recent = losses.filter { (0..<Balance.span).contains(facts.now - $0.stoppedAt) }
        let unplaced = recent.filter { loss in !foundLosses.contains { $0.places(loss, now: facts.now) } }
        losses = (found + unplaced).uniqued(on: \.key.subject)
    }

    /// A detection for each loss that nothing on the broker shows any more. `found` are those of the rules.
    func detections(beside found: [Detection], _ facts: Facts) -> [Detection] {
        guard !losses.isEmpty, facts.observed.identity.successor == nil, !facts.observed.identity.isInDoubt else {
            return []
        }
        let foundLosses = found.filter { Self.keeps($0.key.kind, $0.severity) }
        let unseen = losses.filter { loss in
            !foundLosses.contains { $0.key.subject == loss.key.subject || $0.places(loss, now: facts.now) }
        }
        return unseen.filter { hasLostCounters($0, facts) }.map { entry in
            var loss = entry
            loss.age = facts.now - entry.stoppedAt
            let detection = Detection(
                key: loss.key, severity: .warning, objects: [loss.key.subject], cause: loss,
                lasted: facts.now - loss.beganAt, chart: nil)
            return detection.stopped(ago: loss.age)
        }
    }

    /// ``BacklogWatch`` remembers the lost backlogs.
    private static func keeps(_ kind: Problem.Kind, _ severity: Problem.Severity) -> Bool {
        kind.losesMessages && kind != .backlogLost && severity > .info
    }

    private func hasLostCounters(_ loss: PastLoss, _ facts: Facts) -> Bool {
        let subject = loss.key.subject
        // Until the clearing time is over, a rule may find that the loss goes on.
        let age = facts.now - loss.stoppedAt
        guard age >= facts.clearingTime, age < Balance.span, facts.showsVhost(of: subject) else { return false }
        // A loss that begins with its node can seem to be older than the node, by one lag.
        let hasRestarted = facts.observed.resources.values.contains {
            $0.lifetime.map { $0.lowerBound > loss.beganAt + facts.lag } == true
        }
        let isDeleted = subject.type == .queue && facts.has(.queues) && facts.observed.queues[subject.id] == nil
        return hasRestarted || isDeleted
    }
}

extension Detection {
    /// Whether this has found the exchange of a vhost's loss, with counters that reach back to that loss.
    fileprivate func places(_ loss: PastLoss, now: Seconds) -> Bool {
        let countedFor = chart?.timeline.span ?? 0
        return key.vaguer == loss.key && countedFor >= now - loss.stoppedAt
    }
}

extension Facts {
    fileprivate func showsVhost(of subject: BrokerObject) -> Bool {
        subject == .broker || showsVhost(subject.vhostName)
    }
}
