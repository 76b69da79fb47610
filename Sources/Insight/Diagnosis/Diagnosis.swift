package import WarrenBasics
package import WarrenManagementModel

/// Seconds on the caller's clock, which may start at any fixed moment.
package typealias Seconds = Double

extension Seconds {
    init(milliseconds: Int) { self = Double(milliseconds) / 1_000 }
}

/// Turns what was read from a broker into a log of problems. It has no clock and no sockets: the same readings at the
/// same times give the same log.
///
/// ```swift
/// var diagnosis = Diagnosis()
/// diagnosis.record(.queues(queues), at: 5)
/// diagnosis.evaluate(at: 5)
/// for problem in diagnosis.log.open { print(problem.subject.name, problem.cause.summary) }
/// ```
///
/// The caller polls every ``Source``, and also fetches the objects listed in ``requests``.
package struct Diagnosis: Sendable {
    /// How long a consumer may hold a message before that counts as a problem, unless the caller chooses another time.
    package static let defaultPatience: Seconds = 60
    /// A certificate is reported this many days before it expires. Automatic renewal usually happens a month before.
    package static let certificateNoticeDays = 14

    /// The result of the last ``evaluate(at:)``.
    package private(set) var log = ProblemLog()
    /// The requests about single queues, clients and nodes that the caller should send next, the most urgent first.
    package private(set) var requests: [DetailRequest] = []
    /// The lists that a rule needs to see again before it can decide. They should be read soon, even if they are
    /// costly.
    package private(set) var listsInDoubt: Set<Source> = []
    /// Whether ``evaluate(at:)`` also finds the ``queueUses``. That takes a look at every queue and every route.
    package var findsQueueUses = false
    /// The use of each queue for which it is known; empty unless ``findsQueueUses`` is set.
    package private(set) var queueUses: [QueueID: QueueUse] = [:]
    /// The consumers and the traffic that have not returned since a disruption, even if that is no problem yet.
    package private(set) var absences: [Absence] = []
    /// Whether the rules of ``Layer/cause`` are applied. Tests turn this off to show that the symptoms alone are enough
    /// to detect a problem.
    var findsCauses = true
    private var observations = Observations()
    private var symptoms = SymptomMemory()
    private var balanceMemory = BalanceMemory()
    private var backlogWatch = BacklogWatch()
    private var lossLedger = LossLedger()
    private var endedTraffic = EndedTraffic()
    private var changes = ChangeLog()
    private var recovery = RecoveryWatch()
    /// The problems of an earlier run, until the first answers suggest that the same cluster answers.
    private var recalledProblems: [Problem] = []
    private var isRestored = false
    private let patience: Seconds
    private let waitLimits: WaitLimits
    private let wallClock: Seconds

    /// - Parameters:
    ///   - patience: How long a consumer may hold a message before that counts as a problem, unless it is known to take
    ///     longer. Most other waiting times are multiples of this.
    ///   - maxWaits: The limits on the age of messages. The first that matches a queue applies.
    ///   - wallClock: Seconds since 1970 at time 0.
    package init(patience: Seconds = defaultPatience, maxWaits: [MaxWait] = [], wallClock: Seconds = 0) {
        waitLimits = WaitLimits(maxWaits)
        self.patience = patience
        self.wallClock = wallClock
    }

    /// Whether the consumers must come with each ``DetailRequest/queue(_:)``, because their list is incomplete.
    package var lacksConsumers: Bool { observations.lacksConsumers }

    /// Whether the broker keeps the samples that come with a ``DetailRequest/queue(_:)``.
    package var canAskForSamples: Bool { observations.keepsSamples }

    /// What a later run can start from; nil until it is known which cluster answers.
    package var knowledge: Knowledge? {
        let identity = observations.identity
        guard log.hasLooked, !identity.isInDoubt, !identity.known.nodes.isEmpty else { return nil }
        return Knowledge(
            wallClock: wallClock, cluster: identity.known, definitions: changes.settledDefinitions,
            recovery: recovery.memory, backlogs: backlogWatch, losses: lossLedger, problems: log.open,
            waitLimits: waitLimits.secondsByPattern)
    }

    /// Whether the cluster of an earlier run, or one of its problems, is about to be confirmed or ruled out.
    package var isReviewingKnowledge: Bool {
        log.isReviewingRecalled || (isRestored && observations.identity.isInDoubt)
    }

    /// Whether two clusters answer at the address in use, so that no list can be trusted.
    package var hasRivalsAtOneAddress: Bool { observations.identity.rivalry.sharesAddress }

    /// Starts from what an earlier run with the same login knew. Call this before the first reading.
    package mutating func restore(_ knowledge: Knowledge) {
        guard let earlier = knowledge.shifted(toRunFrom: wallClock) else { return }
        isRestored = true
        observations.restore(earlier.cluster)
        changes = ChangeLog(earlier.definitions)
        if earlier.isRecent {
            recovery = RecoveryWatch(earlier.recovery, watchedUntil: earlier.cluster.seenAt)
            backlogWatch = earlier.backlogs ?? BacklogWatch()
            lossLedger = earlier.losses ?? LossLedger()
        }
        recalledProblems = earlier.recentProblems(underLimits: waitLimits.secondsByPattern)
    }

    /// Stores a reading. The log changes with the next ``evaluate(at:)``.
    package mutating func record(_ reading: Reading, at now: Seconds) {
        observations.record(reading, at: now)
        guard case .intervention(let change) = reading else { return }
        recovery.record(change, observations, at: now)
        backlogWatch.record(change, at: now)
    }

    /// Applies every rule to the readings so far, and updates ``log``, ``requests`` and ``listsInDoubt``.
    package mutating func evaluate(at now: Seconds) {
        if observations.identity.seemsUnchanged { log.recall(exchange(&recalledProblems, with: [])) }
        let endedLives = observations.takeEndedLives()
        let facts = Facts(
            observations, open: log.open, symptoms: symptoms, balanceMemory: balanceMemory, findsCauses: findsCauses,
            patience: patience,
            waitLimits: waitLimits, now: now,
            wallClock: wallClock)
        // The balances ask what Warren has purged, and the watch then asks the balances.
        facts.backlogWatch = backlogWatch
        backlogWatch.update(facts)
        facts.backlogWatch = backlogWatch
        endedTraffic.update(with: endedLives, facts)
        facts.endedTraffic = endedTraffic
        recovery.update(facts)
        absences = recovery.absences(facts)
        facts.absences = Dictionary(grouping: absences, by: \.queue)
        facts.unseenReturns = recovery.unseenReturns
        let detections = Problem.Kind.allCases.filter(facts.canApply).flatMap { $0.rule.find(in: facts) }
        symptoms.update(with: detections, facts)
        if facts.canApply(.messagesDisappear) { balanceMemory.update(facts) }
        changes.update(facts)
        let applicable = Self.keepingKinds(detections, facts).filter { !WaitLimitExceeded.replaces($0, facts) }
        let found = Self.withoutExplainedSymptoms(applicable, facts)
        let pastLosses = lossLedger.detections(beside: found, facts)
        log.update(with: (found + pastLosses).worstFirst, changes: changes.confirmed, facts)
        lossLedger.update(from: log, beside: found, facts)
        requests = DetailRequest.all(facts)
        queueUses = findsQueueUses ? facts.queueUses : [:]
        let possiblyUnusedQueues = queueUses.filter { $0.value == .awaitsHistory }.keys.sorted()
        if !possiblyUnusedQueues.isEmpty {
            let requested = Set(requests)
            requests += possiblyUnusedQueues.map(DetailRequest.queue).filter { !requested.contains($0) }
        }
        listsInDoubt = Set(facts.doubts.flatMap(\.lists))
    }

    /// Some causes are inferred from rates, and show only now and then if the traffic is uneven. While the work keeps
    /// waiting and nothing else explains that, the problem keeps its kind, with the symptom as its evidence.
    private static func keepingKinds(_ detections: [Detection], _ facts: Facts) -> [Detection] {
        let alarms = detections.filter { $0.severity > .info }
        let explained = Set(alarms.filter { $0.key.kind.rule.explains.contains(.workWaits) }.map(\.key.subject))
        let continued = alarms.compactMap { symptom -> Detection? in
            let subject = symptom.key.subject
            guard symptom.key.kind == .workWaits, !explained.contains(subject) else { return nil }
            let causes = [Problem.Kind.redeliveryLoop, .unackedGrowth, .slowConsumers].compactMap {
                facts.problem($0, of: subject)
            }
            guard let cause = causes.first(where: { $0.severity > .info }) else { return nil }
            var detection = symptom
            detection.key = cause.key
            return detection
        }
        return (continued + detections).worstFirst
    }

    /// Drops a general symptom, such as "work waits", if its severity is only `info` or if a more specific problem of
    /// the same queue explains it. That problem need not be among the detections, as long as it was found recently.
    private static func withoutExplainedSymptoms(_ detections: [Detection], _ facts: Facts) -> [Detection] {
        func generalSymptoms(explainedBy kind: Problem.Kind, of objects: [BrokerObject]) -> [Problem.Key] {
            kind.rule.explains.filter { $0.isGeneral }.flatMap { symptom in
                objects.map { Problem.Key(kind: symptom, subject: $0) }
            }
        }
        var explainedKeys: Set<Problem.Key> = []
        for detection in detections where detection.severity > .info {
            explainedKeys.formUnion(generalSymptoms(explainedBy: detection.key.kind, of: detection.objects))
        }
        for problem in facts.recentAlarms {
            explainedKeys.formUnion(generalSymptoms(explainedBy: problem.kind, of: problem.objects))
        }
        return detections.filter { detection in
            guard detection.key.kind.isGeneral else { return true }
            return detection.severity > .info && !explainedKeys.contains(detection.key)
        }
    }
}

/// One call to a ``Diagnosis``. Replaying a list of steps reproduces the same log.
package enum DiagnosisStep: Sendable, Codable {
    case begin(wallClock: Seconds)
    case record(Reading, at: Seconds)
    case evaluate(at: Seconds)
}
