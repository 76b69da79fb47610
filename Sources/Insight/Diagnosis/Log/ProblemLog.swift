import WarrenBasics
package import WarrenManagementModel
package import WarrenTopology

/// The problems of a broker, and what could not be checked. This is the only place where a problem begins and ends.
package struct ProblemLog: Sendable, Codable {
    private static let maxEnded = 200

    /// The ongoing problems, in the order of their kinds.
    package private(set) var open: [Problem] = []
    /// The most recent problems that have ended, in the order in which they ended. Recordings do not include them.
    package private(set) var ended: [Problem] = []
    /// The parts of the broker that were not checked, and why. Empty only if everything was checked.
    package private(set) var notChecked: [Gap] = [.notRead]
    /// The queues that hold messages and are not meant to have consumers.
    package private(set) var roles: [QueueID: QueueRole] = [:]
    /// The age of the oldest message in each queue for which one is known. Nil in recordings from before version 0.5.
    package private(set) var ages: [QueueID: MessageAge]?
    /// The latest changes on the broker, in the order of their numbers. Recordings have them as events instead.
    package private(set) var changes: [ObservedChange] = []
    /// The queues whose figures leave some messages out.
    package private(set) var uncounted: [QueueID: UncountedTraffic] = [:]
    /// The protocols of connected clients whose messages are missing from the broker's totals.
    package private(set) var uncountedProtocols: [String] = []
    /// What has become of the recent messages. Nil until the queues have been read, and in recordings from before
    /// version 0.6.
    package private(set) var balance: BalanceSheet?
    /// Whether the first check is complete: the broker has answered or refused the requests for all lists, and for all
    /// queues that looked suspicious.
    /// Once true, it stays true.
    package private(set) var hasLooked = false
    /// When ``hasLooked`` became true.
    private var lookedAt: Seconds?
    /// Whether the next readings will show if a problem of an earlier run has ended.
    private(set) var isReviewingRecalled = false
    /// Changes whenever any other property may have changed.
    package private(set) var revision = 0

    private enum CodingKeys: CodingKey {
        case open, notChecked, roles, ages, uncounted, uncountedProtocols, balance, hasLooked, revision
    }

    package init() {}

    /// Leaves out the problems and figures that this version does not know. An unknown gap still counts as one.
    package init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        open = try fields.decode([Skippable<Problem>].self, forKey: .open).compactMap(\.value)
        notChecked = try fields.decode([Skippable<Gap>].self, forKey: .notChecked).map { $0.value ?? .notRead }
        roles = try fields.decodeKnownValues(.roles) ?? [:]
        ages = try fields.decodeKnownValues(.ages)
        uncounted = try fields.decodeKnownValues(.uncounted) ?? [:]
        uncountedProtocols = try fields.decodeIfKnown(.uncountedProtocols) ?? []
        balance = try fields.decodeIfKnown(.balance)
        hasLooked = try fields.decode(Bool.self, forKey: .hasLooked)
        revision = try fields.decode(Int.self, forKey: .revision)
    }

    /// Makes a log from only a list of nodes, or from the reason why the broker does not respond.
    package init(nodes: [NodeInfo], contactFailure: String? = nil, at now: Seconds) {
        var diagnosis = Diagnosis()
        diagnosis.record(.nodes(nodes.map { NodeReport($0, state: $0.state) }), at: now)
        diagnosis.record(.contact(failure: contactFailure), at: now)
        diagnosis.evaluate(at: now)
        self = diagnosis.log
    }

    /// The problem of a former alarm, if it has ended or has become a note. Nil if it is not over, because another
    /// problem of the same object has replaced it, or because it has merely grown old.
    package func end(ofAlarm key: Problem.Key) -> Problem? {
        (ended + open).last { $0.identity == key }.flatMap { $0.isSuperseded || $0.hasLapsed ? nil : $0 }
    }

    /// Opens the problems of an earlier run. Each keeps its start if a rule finds it again, and otherwise ends as any
    /// other problem does.
    mutating func recall(_ problems: [Problem]) {
        let openKeys = Set(open.map(\.key))
        for var problem in problems where !openKeys.contains(problem.key) {
            problem.isRecalled = true
            open.append(problem)
        }
    }

    /// Applies the detections of one evaluation: begins or continues their problems, ends the problems that are over,
    /// links effects to their causes, and notes what was not checked.
    mutating func update(with detections: [Detection], changes: [ObservedChange], _ facts: Facts) {
        self.changes = changes
        let hadProblems = !open.isEmpty
        // The problems of another cluster have not ended, so they vanish without a trace.
        if facts.observed.identity.successor != nil { open.removeAll(where: \.isRecalled) }
        var previousProblems = Dictionary(open.map { ($0.key, $0) }, uniquingKeysWith: { _, last in last })
        // The first readings of a run show little, so they must not play down what an earlier run has found.
        let weighty = detections.uniqued(on: \.key).filter { detection in
            guard let old = previousProblems[detection.key], old.isRecalled else { return true }
            return detection.severity >= old.severity || hasEnded(old, facts)
        }
        let detectedKeys = Set(weighty.map(\.key))
        open = weighty.map { detection in
            let vaguerKey = detection.key.vaguer.flatMap { detectedKeys.contains($0) ? nil : $0 }
            let oldKey = previousProblems[detection.key] == nil ? vaguerKey : detection.key
            return Problem(detection, continuing: oldKey.flatMap { previousProblems.removeValue(forKey: $0) }, facts)
        }
        endOrKeep(undetected: Array(previousProblems.values), facts)
        for index in open.indices where open[index].lacksFreshData(facts.observed) { open[index].freshness = .stale }
        for index in open.indices { open[index].cite(changes, facts) }
        sortOpenProblems()
        linkToCauses(slack: facts.periods.recent)
        let hasCoverageChanged = updateCoverage(facts)
        isReviewingRecalled = open.contains(where: \.isRecalled) && !isFirstLookOld(facts)
        let sheet = facts.canApply(.messagesDisappear) ? BalanceSheet(facts, problems: open) : nil
        let hasBalanceChanged = exchange(&balance, with: sheet) != sheet
        // The figures of an open problem may change at every evaluation, so they are not compared.
        if hadProblems || !open.isEmpty || hasCoverageChanged || hasBalanceChanged { revision += 1 }
    }

    /// Ends the problems that their rules no longer find, or keeps them open until that is certain.
    private mutating func endOrKeep(undetected: [Problem], _ facts: Facts) {
        let now = facts.now
        // Anyone can forge a refusal in the log, so one must not end another problem.
        let newProblems = open.filter { $0.foundAt == now && $0.kind != .clientRefused }
        let newSubjects = Set(newProblems.filter { $0.severity > .info }.map(\.subject))
        let newKinds = Set(newProblems.map(\.kind))
        let undetectedProblems = undetected.sorted {
            ($0.foundAt, $0.subject.id) < ($1.foundAt, $1.subject.id)
        }
        for var problem in undetectedProblems {
            // A problem of the whole broker is superseded once the object at fault is found. Any other problem is
            // superseded by a new warning or critical problem of its subject.
            problem.isSuperseded =
                problem.subject == .broker ? newKinds.contains(problem.kind) : newSubjects.contains(problem.subject)
            guard problem.isSuperseded || hasEnded(problem, facts) else {
                // A problem of the cluster stays open only for lack of readings. Others wait out the clearing time.
                problem.freshness = problem.kind.isOfCluster || problem.isRecalled ? .stale : .clearing
                open.append(problem)
                continue
            }
            problem.freshness = .current
            // A problem of the cluster lasts until it is seen to be over. Any other ended when it was last seen.
            problem.end = problem.kind.isOfCluster || problem.isRecalled ? now : problem.seenAt
            // Screening may omit the queues of a node that does not answer, so a missing queue then proves nothing.
            problem.hasLostQueue =
                problem.kind == .queueDown && !facts.observed.isScreened
                && facts.observed.queues[problem.subject.id] == nil
            ended = ended.suffix(Self.maxEnded - 1) + [problem]
        }
    }

    private mutating func sortOpenProblems() {
        let rankByKind = Dictionary(uniqueKeysWithValues: zip(Problem.Kind.allCases, 0...))
        func place(of problem: Problem) -> (Int, ObjectID, String) {
            (rankByKind[problem.kind] ?? 0, problem.subject.id, problem.key.detail ?? "")
        }
        open.sort { place(of: $0) < place(of: $1) }
    }

    /// Updates what was not checked or not counted, and the roles and ages of the queues. Returns whether any of that changed.
    private mutating func updateCoverage(_ facts: Facts) -> Bool {
        let previousState = (notChecked, roles, ages, uncounted, uncountedProtocols, hasLooked)
        notChecked = Gap.all(facts)
        let nonWorkQueuesWithMessages = facts.queues.filter { $0.latest.total > 0 && $0.role != .work }
        roles = Dictionary(uniqueKeysWithValues: nonWorkQueuesWithMessages.map { ($0.id, $0.role) })
        ages = Dictionary(uniqueKeysWithValues: facts.queues.compactMap { queue in queue.age.map { (queue.id, $0) } })
        uncounted = facts.uncounted
        uncountedProtocols = UncountedTraffic.protocols(facts)
        let isFirstCheckComplete = !notChecked.contains { $0.awaitsFirstResponses }
        if isFirstCheckComplete, !hasLooked {
            hasLooked = true
            lookedAt = facts.now
        }
        return previousState != (notChecked, roles, ages, uncounted, uncountedProtocols, hasLooked)
    }

    /// Whether a problem that its rule no longer finds has ended. Most problems end once newer readings have not shown
    /// them for a while. Without newer readings nothing is known, so they stay open.
    private func hasEnded(_ problem: Problem, _ facts: Facts) -> Bool {
        let observed = facts.observed
        if problem.isRecalled, !hasLooked { return false }
        // A node whose state is unknown may still have the problem.
        if problem.subject.type == .node,
            observed.nodes.contains(where: { $0.name == problem.subject.name && $0.state == .unknown })
        {
            return false
        }
        if problem.kind == .brokerUnreachable { return true }
        if problem.kind == .clientRefused, ClientRefused.gap(facts) != nil { return false }
        // Any other problem of the cluster also ends at once, provided that the broker answers. Otherwise its rule
        // fails to find it only because there are no readings.
        if problem.kind.isOfCluster { return observed.contactFailure == nil }
        let isQueueDeleted = problem.subject.type == .queue && observed.queues[problem.subject.id] == nil
        // Its backlog may have been lost with it, which is no good end.
        if isQueueDeleted { return !facts.backlogWatch.isJudging(problem.subject.id) }
        // A mere note needs no clearing time, because it raises no alarm if it returns.
        if problem.severity == .info { return true }
        // States and a node's figures are reported rather than inferred, so their problems need no clearing time.
        let isReported = [.queueDown, .vhostDown].contains(problem.kind) || problem.subject.type == .node
        let clearingTime = isReported ? 0 : facts.clearingTime
        let hasNewerReadings = problem.kind.rule.needs.allSatisfy { (observed.readAt[$0] ?? 0) > problem.seenAt }
        let hasCleared = hasNewerReadings && facts.now > problem.seenAt + clearingTime
        guard problem.isRecalled, !isReported else { return hasCleared }
        let isInDoubt = notChecked.contains { $0.leavesOpen(problem.subject) }
        let isOutdated = facts.now - problem.seenAt > Knowledge.recentTime
        return isFirstLookOld(facts) && (isOutdated || (hasCleared && !isInDoubt))
    }

    /// Whether the rules have had the clearing time to find a problem of an earlier run again.
    private func isFirstLookOld(_ facts: Facts) -> Bool { facts.now > (lookedAt ?? .infinity) + facts.clearingTime }

    /// Sets each problem's parent to the first problem that explains it, or to that problem's own parent. One pass is
    /// enough, because ``open`` is sorted so that causes come before their effects.
    ///
    /// - Parameter slack: A problem of the cluster can still explain an effect that seems to have begun up to this long
    ///   before it.
    private mutating func linkToCauses(slack: Seconds) {
        var causesByObject: [BrokerObject: [Int]] = [:]
        var clusterCauses: [Int] = []
        for (index, problem) in open.enumerated() {
            // All of these are indices into `open`.
            let causesOnSameObjects = problem.objects.flatMap { causesByObject[$0] ?? [] }
            let earlierClusterCauses = clusterCauses.filter { open[$0].begin - slack <= problem.begin }
            let candidates = causesOnSameObjects + earlierClusterCauses
            let causeIndex = candidates.filter {
                open[$0].kind.rule.explains.contains(problem.kind) && open[$0].cause.canExplain(problem.kind)
            }.min()
            open[index].parent = causeIndex.map { open[$0].parent ?? open[$0].key }
            let canExplainOthers =
                problem.severity > .info && problem.stoppedAt == nil && !problem.kind.rule.explains.isEmpty
            guard canExplainOthers else { continue }
            if problem.kind.isOfCluster { clusterCauses.append(index) }
            for object in problem.objects { causesByObject[object, default: []].append(index) }
        }
    }
}

extension Problem {
    /// A problem names at most this many consumers of each of this many queues.
    private static let maxConsumers = 5
    private static let maxConsumedQueues = 3

    private static func consumers(of objects: [BrokerObject], _ facts: Facts) -> [Consumer] {
        objects.filter { $0.type == .queue }.prefix(maxConsumedQueues).flatMap { queue in
            let clients = facts.queue(queue.id)?.consumers.compactMap(\.client) ?? []
            return clients.uniqued(on: \.name).prefix(maxConsumers).map { Consumer(client: $0, queue: queue.name) }
        }
    }

    /// Whether the readings that show this problem are out of date, because the broker is unreachable or a list that
    /// its rule needs has not arrived.
    fileprivate func lacksFreshData(_ observed: Observations) -> Bool {
        // The broker and its nodes are asked directly, so their states depend on no list. Alarms are the exception,
        // because they normally come with the list of nodes.
        if kind.isOfCluster, kind != .alarm { return false }
        if kind == .clientRefused { return freshness == .clearing && observed.refusals?.failure != nil }
        if observed.contactFailure != nil { return true }
        // If listing the nodes fails, the alarms can still be read separately. So only an overdue list counts.
        if kind == .alarm { return observed.overdue.contains(.nodes) || observed.isStale(.alarms) }
        return kind.rule.needs.contains(where: observed.isStale)
    }

    /// Creates the problem for a detection. If it continues an open problem, it keeps that problem's start.
    fileprivate init(_ detection: Detection, continuing old: Problem?, _ facts: Facts) {
        // A problem whose severity rises above `info` counts as a new problem.
        let hasBecomeAlarm = old?.severity == .info && detection.severity > .info
        let old = hasBecomeAlarm ? nil : old
        let begin = facts.now - detection.lasted
        // The start of the problem is known only if the evidence also covers some time before that start.
        let chartStart = detection.chart.map { facts.now - $0.timeline.span }
        let knownFrom = chartStart ?? facts.observed.startedAt ?? facts.now
        let evidenceStart = min(knownFrom, facts.observed.startedAt ?? .infinity)
        let hasEarlierEvidence = begin > evidenceStart + facts.lag
        self.init(
            key: detection.key, severity: detection.severity, objects: detection.objects, cause: detection.cause,
            begin: old?.begin ?? begin,
            isBeginKnown: old?.isBeginKnown ?? detection.isBeginKnown ?? hasEarlierEvidence,
            foundAt: old?.foundAt ?? facts.now, seenAt: facts.now,
            chart: detection.severity > .info ? detection.chart.flatMap(Chart.init) : nil)
        stoppedAt = detection.stoppedFor.map { facts.now - $0 }
        formerKey = old?.identity == key ? nil : old?.identity
        precedingChanges = old?.precedingChanges ?? []
        if severity > .info, cause.clients.isEmpty { consumers = Self.consumers(of: objects, facts) }
        if kind.isAboutWaiting, subject.type == .queue {
            // An age of a few seconds would only play the problem down.
            oldestMessage = facts.queue(subject.id)?.age.flatMap { Seconds($0.seconds) < facts.lag ? nil : $0 }
        }
        guard subject.type == .queue, let backlog = facts.observed.backlogs[subject.id] else { return }
        chart?.end(with: backlog)
    }
}

extension Problem.Key {
    /// The key that the same problem has until the exchange at fault is found.
    var vaguer: Self? {
        subject.type == .exchange ? Self(kind: kind, subject: BrokerObject(.vhost, subject.vhost)) : nil
    }
}

extension Gap {
    /// Whether it says that too little is known of an object to rule out a problem.
    fileprivate func leavesOpen(_ subject: BrokerObject) -> Bool {
        switch self {
        case .undecided(let objects): objects.contains(subject)
        case .progressUnseen(let ids), .waitUnknown(let ids), .jobMayHang(let ids):
            ids.contains { .queue($0) == subject }
        default: false
        }
    }
}
