import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Messages that consumers reject, or that a queue dead-letters for another reason, end up in no queue.
struct DeadLettersLost: ProblemRule {
    static let kind = Problem.Kind.deadLettersLost
    static let layer = Layer.cause
    static let needs: [Source] = [.queues, .bindings]

    let loss: QueueLoss
    /// Whether the dead letters keep their own routing keys, and whether they can return to a queue that they have left.
    let keepKeys, canReturn: Bool

    static func find(in facts: Facts) -> [Detection] {
        facts.balances.losses.compactMap { loss in
            switch loss.reason {
            case .rejected, .givenUp, .notDeadLettered: break
            case .refused, .overflowed, .expired, .unknown: return nil
            }
            let members = loss.members.compactMap(facts.queue)
            let cause = Self(
                loss: loss, keepKeys: facts.queue(loss.queue)?.rules.deadLetterKey == nil,
                canReturn: members.contains { $0.balanceTargets?.contains(loss.queue) == true })
            return loss.detection(
                cause, loss.isDeliberate ? .info : .critical, with: loss.fate.objects(in: loss.queue.vhost))
        }
    }

    var size: Double { loss.perSecond }

    var summary: String {
        if let pastSummary = loss.pastSummary { return pastSummary }
        let rate = loss.perSecond.messagesPerSecond
        return switch loss.reason {
        case .givenUp(let framework): "\(rate) are lost after their last retry: \(framework) keeps no copy"
        case .notDeadLettered(let targets): "\(rate) are lost: its dead letters do not all arrive in \(targets.listed)"
        case .rejected(let limit?): "\(rate) reach the delivery limit of \(limit) and are dropped: \(loss.fate.clause)"
        default: "\(rate) are rejected and lost: \(loss.fate.clause)"
        }
    }

    var figure: String {
        if let pastFigure = loss.pastFigure { return pastFigure }
        let rate = loss.perSecond.briefRate
        return switch loss.reason {
        case .givenUp: "\(rate) out of retries"
        case .notDeadLettered: "\(rate) as dead letters"
        case .rejected(deliveryLimit: _?): "\(rate) at delivery limit"
        default: "\(rate) are rejected"
        }
    }

    var evidence: [String] {
        guard case .notDeadLettered = loss.reason else { return loss.evidence }
        let ownKeys = "Dead letters keep their routing keys, and the dead-letter exchange may not route all of them."
        let cycle = "RabbitMQ drops a dead letter that returns to a queue without having been rejected on the way."
        return loss.evidence + [keepKeys ? ownKeys : nil, canReturn ? cycle : nil].compactMap { $0 }
    }

    var remedies: [Remedy] {
        let checkLog = Remedy("Check the consumer's log for the cause.")
        switch loss.reason {
        // A dead-letter exchange would also get the original of each message that the framework retries, so that task
        // would run twice.
        case .givenUp(let framework):
            return [Remedy("Give \(framework) a queue for failed messages (a failure transport)."), checkLog]
        case .notDeadLettered:
            let bind = Remedy("Bind a queue to the dead-letter exchange for every key, or set dead-letter-routing-key.")
            let breakCycle = Remedy(
                "Keep messages from expiring or overflowing in a queue whose dead letters return to it.")
            return [keepKeys ? bind : nil, canReturn ? breakCycle : nil, checkLog].compactMap { $0 }
        default: return [loss.fate.remedy, checkLog].compactMap { $0 }
        }
    }
}
