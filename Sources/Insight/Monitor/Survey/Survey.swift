package import WarrenBasics
import WarrenCluster
package import WarrenDiagnosis
package import WarrenManagementModel

/// How a monitor diagnoses its broker.
package struct DiagnosisOptions: Sendable {
    /// How long a consumer may hold a message before that counts as a problem. Most other waiting times of the
    /// diagnosis are multiples of it. See ``Diagnosis/Diagnosis/init(patience:maxWaits:wallClock:)``.
    package var patience: Seconds
    /// The limits on the age of messages. The first that matches a queue applies.
    package var maxWaits: [MaxWait] = []
    /// Whether to poll as fast as is useful, for a short check. Lists are then read as often as they change, and
    /// requests for individual objects are not rate-limited.
    package var isHurried = false
    /// Whether ``MonitorState/queueUses`` is filled in, even if no screen asks for it.
    package var findsQueueUses = false
    /// Reads what the last run knew. It is called once, on the polling task, before the first request.
    package var recall: @Sendable () -> Knowledge? = { nil }
    /// Reads how many messages each of Warren's moves has acknowledged in each queue, also in other processes. It is
    /// called before the first request, and then from time to time.
    package var ownAcknowledgements: (@Sendable () -> [QueueID: [Int]])?
    /// Follows the broker's log until its task is cancelled, and reports each change; nil without a log.
    package var followLog: (@Sendable (_ report: @Sendable (Refusals) -> Void) async -> Void)?
    /// Called with every step of the diagnosis, so that the steps can be recorded.
    package var observer: (@Sendable (DiagnosisStep) -> Void)?

    package init(patience: Seconds = Diagnosis.defaultPatience) { self.patience = patience }
}

/// Drives a ``Diagnosis``: determines the queries that it needs, passes the answers to it, and reports which answers
/// are missing.
struct Survey: Sendable {
    /// Trends need a few readings soon after the start, so lists are read more often for this long.
    private static let earlyTime = Duration.seconds(20)
    /// The longest time for which other requests give way to those of the first verdict.
    private static let firstVerdictTime = Duration.seconds(5)
    /// A list whose default interval is at least this long holds settings, which may be read rarely if they are costly.
    /// A list with a shorter interval holds figures that keep changing, such as message counts.
    private static let settingsInterval = Duration.seconds(30)
    /// The ``Pace/costFactor`` for each kind of list. `inDoubt` is for a list that a rule must see again before it can
    /// decide, and `urgent` is for the queues and for a hurried check.
    private static let costFactors = (
        inDoubt: 5, urgent: PollingLimits.longListCostFactor, figures: 150, settings: 500
    )
    /// The longest interval for a list of figures. It must stay below two minutes, after which the diagnosis drops a
    /// timeline that has had no new value. Only the ``Budget`` can extend it, and that is reported as a gap.
    private static let maxFiguresInterval = Duration.seconds(100)
    private static let maxSettingsInterval = Duration.seconds(600)
    /// The interval for checking again on a list that the broker does not provide.
    private static let absentInterval = Duration.seconds(300)
    /// A list counts as overdue if it is still missing this long after its last answer has turned stale.
    private static let grace = Duration.seconds(10)
    /// The maximum time between two evaluations of the diagnosis if no answer arrives, as a multiple of `tick`.
    private static let maxTicksBetweenEvaluations = 1.5

    private let options: DiagnosisOptions
    private var diagnosis: Diagnosis
    private var objects = ObjectQueue()
    private var aftermath = AftermathWatch()
    /// The query for each list, and how often the diagnosis needs it.
    private var lists: [Source: (query: Query, pace: Pace)] = [:]
    /// The lists that the broker does not provide.
    private var absent: Set<Source> = []
    private var readAt: [Source: Duration] = [:]
    /// The base polling interval of the diagnosis. The intervals of the lists are multiples of it.
    private var tick = PollingLimits.minRemoteListInterval
    private var evaluatedAt = Duration.zero
    /// Whether there are readings that should not wait for the next regular evaluation.
    private(set) var needsEvaluation = false

    // The values that were last passed to the diagnosis, so that only changes are passed on.
    private var profile: BrokerProfile?
    private var contactFailure: String?
    private var nodes: [NodeReport]?
    private var nodesError: EndpointError?
    private var health = HealthChecks()
    private var overdue: [Source] = []
    private var rationed: [Source: Int] = [:]
    private var backlogs: [Backlog] = []

    init(_ options: DiagnosisOptions, wallClock: Seconds) {
        self.options = options
        diagnosis = Diagnosis(patience: options.patience, maxWaits: options.maxWaits, wallClock: wallClock)
        options.observer?(.begin(wallClock: wallClock))
    }

    mutating func restore(_ knowledge: Knowledge) { diagnosis.restore(knowledge) }

    // MARK: Needs

    /// Whether lists are read more often than usual, as they are just after the start and throughout a hurried check.
    func isEarly(at now: Duration) -> Bool { options.isHurried || now < Self.earlyTime }

    /// See ``Circumstances/awaitsFirstVerdict``.
    func awaitsFirstVerdict(at now: Duration) -> Bool { !diagnosis.log.hasLooked && now < Self.firstVerdictTime }

    /// See ``Circumstances/hasNewDefinitions``.
    func hasNewDefinitions(at now: Duration) -> Bool {
        guard let change = diagnosis.log.changes.last(where: \.isOfDefinition) else { return false }
        return now - .seconds(change.seenAt) < PollingLimits.maxInterval
    }

    /// The lists that a rule of the diagnosis must see again before it can decide.
    var listsInDoubt: Set<Source> { diagnosis.listsInDoubt }

    /// Updates `tick` and `lists` for this broker, and returns the lists that the diagnosis needs polled. The result
    /// changes only if the arguments or ``listsInDoubt`` change, or after the broker has reported a list as absent.
    mutating func listNeeds(_ broker: Circumstances, vhost: String?, isEarly: Bool) -> [Need] {
        let capabilities = broker.capabilities
        tick = max(
            capabilities.refreshInterval,
            capabilities.isEmbedded ? PollingLimits.defaultInterval : PollingLimits.minRemoteListInterval)
        var needs: [Need] = []
        for source in Source.allCases {
            let pace = pace(of: source, isEarly: isEarly, isEmbedded: capabilities.isEmbedded)
            lists[source] = query(for: source, broker, vhost: vhost).map { ($0, pace) }
            guard let query = lists[source]?.query else { continue }
            // Poll a list faster while a rule of the diagnosis needs to see it again before it can decide. `lists`
            // keeps the normal pace, so that the list does not become overdue sooner.
            let requestedPace =
                listsInDoubt.contains(source) ? Pace(interval: tick, costFactor: Self.costFactors.inDoubt) : pace
            // A check waits for the lists in doubt. The budget would only spread the same readings over more time.
            let isAwaited = options.isHurried && listsInDoubt.contains(source)
            let priority: Need.Priority =
                if source == .alarms { .nodes } else if isAwaited { .screen } else { .background }
            needs.append(Need(query: query, priority: priority, pace: requestedPace))
        }
        return needs
    }

    /// Admits as many waiting requests for individual objects as the budget allows, and returns a need for each
    /// admitted request. `roundTrip` and `queueCount` decide whether queues are read in batches.
    mutating func objectNeeds(roundTrip: Duration, queueCount: Int, at now: Duration) -> [Need] {
        var batching: ObjectQueue.Batching?
        if diagnosis.canAskForSamples {
            batching = ObjectQueue.minBatchSize(roundTrip: roundTrip, queueCount: queueCount).map {
                .samples(minCount: $0)
            }
        } else if options.isHurried, profile?.capabilities.has(.keptCounters) == false {
            batching = .list(queueCount: queueCount)
        }
        // A batch has no consumers. These must then come from their own list.
        if diagnosis.lacksConsumers { batching = nil }
        // Round the time down, so that the budget is refilled only once per tick.
        objects.admit(batching: batching, isRationed: !options.isHurried, at: now.rounded(.down, to: tick))
        return objects.admitted.map { Need(query: $0, priority: .background, pace: nil) }
    }

    /// The query for a list; nil if the list needs none. Where possible it is the same query that a panel would send,
    /// so that the two share the answer.
    private func query(for source: Source, _ broker: Circumstances, vhost: String?) -> Query? {
        switch source {
        case .overview: .overview
        case .nodes: .nodes
        case .alarms where profile?.usesAlarmCheck != true: nil
        case .vhosts: .vhosts
        case .queues where !broker.longLists.contains(.queues): .allQueues
        // The diagnosis needs all vhosts, so it can share the panel's counts only while no vhost is chosen.
        // RabbitMQ provides counts with or without Prometheus, but other brokers only with it.
        case .queues where vhost == nil && broker.counting != .off && broker.capabilities.has(.countsQueuesOverAPI):
            .counts(vhost: nil)
        case .queues where vhost == nil && broker.counting == .prometheus: .counts(vhost: nil)
        // Skip the separate list of settings, because the complete list of queues already contains them.
        case .settings where !broker.longLists.contains(.queues): nil
        case .exchanges where !broker.longLists.contains(.exchanges): .exchanges(vhost: nil)
        case .connections where !broker.longLists.contains(.connections): .connections(vhost: nil)
        case .channels where !broker.longLists.contains(.channels): .channels(vhost: nil)
        default: .survey(source)
        }
    }

    /// How often to read a list. Its interval scales with ``DiagnosisOptions/patience``. Lists of changing figures are
    /// read on every tick while `isEarly`, and so is every list of the embedded broker.
    private func pace(of source: Source, isEarly: Bool, isEmbedded: Bool) -> Pace {
        if source == .alarms { return Pace(interval: tick) }
        guard !absent.contains(source) else { return Pace(interval: Self.absentInterval) }
        let scaledInterval = source.interval * (options.patience / Diagnosis.defaultPatience)
        let usualInterval = max(tick, scaledInterval.rounded(.down, to: tick))
        let holdsChangingFigures = source.interval < Self.settingsInterval
        var pace: Pace
        if holdsChangingFigures {
            pace = Pace(
                interval: isEarly ? tick : usualInterval, costFactor: Self.costFactors.figures,
                maxInterval: Self.maxFiguresInterval)
        } else {
            pace = Pace(
                interval: usualInterval, costFactor: Self.costFactors.settings, maxInterval: Self.maxSettingsInterval)
        }
        if isEmbedded { pace.interval = tick }
        // The queues, and all lists of a hurried check, may take a larger share of the broker's time.
        if options.isHurried || source == .queues { pace.costFactor = Self.costFactors.urgent }
        return pace
    }

    // MARK: Answers

    /// The list that a query reads for the diagnosis; nil if it reads none.
    func source(of query: Query) -> Source? { lists.first { $0.value.query == query }?.key }

    /// Passes an answer to the diagnosis if the diagnosis has asked for it, and remembers which lists the broker does
    /// not provide.
    ///
    /// - Parameter isDivided: Whether the nodes behind the address contradict each other.
    mutating func receive(_ answer: Answer, to query: Query, isDivided: Bool, at now: Duration) {
        if case .absent(let source) = answer {
            absent.insert(source)
        } else if case .survey(let source) = query {
            absent.remove(source)
        }
        let answeredList = source(of: query)
        if let answeredList { readAt[answeredList] = now }
        let isForDiagnosis = answeredList != nil || objects.admitted.contains(query)
        guard isForDiagnosis else { return }
        if answeredList == .queues, isDivided || diagnosis.hasRivalsAtOneAddress {
            return record(.failed(.queues, reason: "the nodes behind this address give conflicting answers"), at: now)
        }
        let readings = answer.readings
        for reading in readings { record(reading, at: now) }
        objects.finish(query, with: readings)
    }

    /// Handles a failed query. A temporary failure of a list is not reported, because the query is retried and the list
    /// counts as overdue until then.
    mutating func receive(_ error: EndpointError, to query: Query, at now: Duration) {
        // The queues of a failed batch are requested again individually.
        if case .histories = query { return objects.finish(query, with: []) }
        if case .object(let request) = query { return receive(error, to: request, at: now) }
        guard !error.isTemporary else { return }
        // A failure of the node list is left to `recordClusterChanges`, which reports it with the states of the nodes.
        guard let source = source(of: query), source != .nodes else { return }
        record(.failed(source, reason: error.message), at: now)
    }

    /// Handles a failed request for one object. It is retried after a temporary failure, and otherwise reported as
    /// unanswered. A request for a queue is retried after any failure but a refusal, because the diagnosis would not
    /// ask for that queue again.
    private mutating func receive(_ error: EndpointError, to request: DetailRequest, at now: Duration) {
        if error.isTemporary { return objects.postpone(request, at: now) }
        if !error.isRefusal {
            record(.detailFailed(reason: error.reason), at: now)
            if case .queue = request { return objects.postpone(request, at: now) }
        }
        objects.finish(.object(request), with: [])
        record(.unanswered(request), at: now)
    }

    /// Passes a reading to the diagnosis, the options' observer and the ``AftermathWatch``, and notes whether the
    /// reading calls for an evaluation.
    mutating func record(_ reading: Reading, at now: Duration) {
        options.observer?(.record(reading, at: now / .seconds(1)))
        diagnosis.record(reading, at: now / .seconds(1))
        aftermath.record(reading, at: now / .seconds(1))
        switch reading {
        // After the early phase, these routine readings can wait for the next regular evaluation.
        case .overview, .resources, .logins, .userConnections, .channel, .channelCount, .links, .nodeCounters,
            .refusals:
            if isEarly(at: now) { needsEvaluation = true }
        default: needsEvaluation = true
        }
    }

    // MARK: Evaluation

    /// When the diagnosis is due even if no answer comes.
    var nextEvaluation: Duration {
        evaluatedAt + (options.isHurried ? PollingLimits.defaultInterval : tick * Self.maxTicksBetweenEvaluations)
    }

    /// Tells the diagnosis what has changed in `state`. Then, if a new reading calls for it or a tick has passed, runs
    /// the diagnosis, stores its results in `state`, and queues the objects that it wants to read next.
    mutating func evaluate(_ state: inout MonitorState, _ scheduler: Scheduler, _ focus: Focus, at now: Duration) {
        let findsQueueUses = options.findsQueueUses || focus.showsQueueUses
        if findsQueueUses != diagnosis.findsQueueUses { needsEvaluation = true }
        diagnosis.findsQueueUses = findsQueueUses
        recordClusterChanges(state, at: now)
        recordListChanges(state, scheduler, at: now)
        let nextTick = evaluatedAt.rounded(.down, to: tick) + tick
        // In a hurried check, `nextEvaluation` can come before the next tick. A pause stops regular evaluations.
        let isRegularEvaluationDue = !state.isPaused && now >= min(nextEvaluation, nextTick)
        guard needsEvaluation || isRegularEvaluationDue else { return }
        needsEvaluation = false
        evaluatedAt = now
        options.observer?(.evaluate(at: now / .seconds(1)))
        diagnosis.evaluate(at: now / .seconds(1))
        state.problems = diagnosis.log
        state.knowledge = diagnosis.knowledge
        state.isReviewingKnowledge = diagnosis.isReviewingKnowledge
        state.queueUses = diagnosis.queueUses
        state.aftermath = aftermath.evaluate(state, absences: diagnosis.absences, at: now / .seconds(1))
        objects.replaceWaiting(by: diagnosis.requests, at: now)
    }

    /// Passes the overdue and rationed lists and the shown backlogs to the diagnosis, if they have changed.
    private mutating func recordListChanges(_ state: MonitorState, _ scheduler: Scheduler, at now: Duration) {
        // Nothing is polled during a pause, so no list may become overdue then.
        let overdueSources = state.isPaused ? overdue : Source.allCases.filter { isOverdue($0, scheduler, at: now) }
        let previouslyOverdue = exchange(&overdue, with: overdueSources)
        if overdueSources != previouslyOverdue { record(.overdue(overdueSources), at: now) }
        let rationedIntervals = lists.filter { scheduler.isRationed($1.query, at: $1.pace) }.mapValues {
            Int(scheduler.interval(of: $0.query, at: $0.pace) / .seconds(1))
        }
        if exchange(&rationed, with: rationedIntervals) != rationedIntervals {
            record(.rationed(rationedIntervals), at: now)
        }

        let shownBacklogs = state.backlogs
        let previousBacklogs = exchange(&backlogs, with: shownBacklogs)
        if shownBacklogs != previousBacklogs { record(.backlogs(shownBacklogs), at: now) }
    }

    /// Whether the diagnosis has waited too long for a list: its last request failed temporarily, its first request
    /// hangs, or its last answer is too old.
    private func isOverdue(_ source: Source, _ scheduler: Scheduler, at now: Duration) -> Bool {
        guard let (query, pace) = lists[source] else { return false }
        let slot = scheduler[query]
        // A permanent failure does not count, because it has already been reported as a failure.
        if let error = slot.error { return error.isTemporary }
        guard let readAt = readAt[source] else {
            guard slot.isInFlight, let sentAt = slot.sentAt else { return false }
            // There is no answer yet, so count from the request. An interval of zero means the shortest one.
            return now > scheduler.expiry(ofAnswerAt: sentAt, interval: .zero) + Self.grace
        }
        let interval = scheduler.interval(of: query, at: pace)
        return now > scheduler.expiry(ofAnswerAt: readAt, interval: interval) + Self.grace
    }

    /// Tells the diagnosis what kind of broker this is. Call this before passing it any list.
    mutating func recordBroker(_ broker: EndpointCapabilities, at now: Duration) {
        let newProfile = BrokerProfile(broker)
        guard newProfile != profile else { return }
        profile = newProfile
        record(.broker(newProfile), at: now)
    }

    /// Passes the state of the connection and of the nodes to the diagnosis, if they have changed.
    private mutating func recordClusterChanges(_ state: MonitorState, at now: Duration) {
        // While a new attempt to connect is under way, the last failure still stands.
        let failure = state.status == .connecting ? contactFailure : state.status.error?.message
        let previousFailure = exchange(&contactFailure, with: failure)
        if failure != previousFailure { record(.contact(failure: failure), at: now) }
        if exchange(&health, with: state.health) != state.health { record(.health(state.health), at: now) }
        let reports = state.nodeReports
        // Report an error of the node list only if the broker itself has answered with it.
        let error = state.nodes.error.flatMap { $0.isUnanswered ? nil : $0 }
        guard reports != nodes || error != nodesError else { return }
        nodes = reports
        nodesError = error
        if let reports { record(.nodes(reports), at: now) }
        if let error { record(.failed(.nodes, reason: error.message), at: now) }
    }
}

extension Answer {
    /// The readings that it provides to the diagnosis. A partial list provides none.
    fileprivate var readings: [Reading] {
        switch self {
        case .readings(let readings): readings
        case .absent(let source): [source.empty]
        case .overview(let overview): [.overview(overview)]
        case .nodes(let nodes): [.resources(nodes.filter { $0.running != false }.map(NodeResources.init))]
        case .vhosts(let vhosts): [.vhosts(vhosts)]
        case .counts(let counted?): [.counts(counted.counts.entries)]
        case .queues(let page) where page.isComplete: [.queues(page.items)]
        case .exchanges(let page) where page.isComplete: [.exchanges(page.items)]
        case .connections(let page) where page.isComplete: [.connections(page.items)]
        case .channels(let page) where page.isComplete: [.channels(page.items)]
        default: []
        }
    }
}

extension EndpointError {
    package static let repeatedList = refused("a new list", reason: "it repeats an old one from its cache")

    /// Whether the broker has merely not answered yet, so that a retry may succeed.
    var isTemporary: Bool {
        if case .throttled = self { return true }
        return isUnanswered || self == .cancelled
    }
}

extension MonitorState {
    /// Marks the lists that the diagnosis knows to be old, so that the panels do not show them as live either.
    mutating func markRepeatedLists() {
        let resources: [Source: Resource] = [.queues: .queues, .connections: .connections, .channels: .channels]
        for case .repeated(let source) in problems.notChecked {
            guard let resource = resources[source], self[outlineOf: resource].sampledAt != nil else { continue }
            self[outlineOf: resource].isStale = true
            self[outlineOf: resource].error = .repeatedList
        }
    }

    /// The state of each node, in the form that the diagnosis takes; nil before the first answer about the nodes.
    var nodeReports: [NodeReport]? {
        guard nodes.value != nil || !cluster.nodes.isEmpty else { return nil }
        // Use the times of the nodes' states only if they were polled, because Warren's own timeline has a different
        // clock than the diagnosis.
        return NodeReport.all(in: cluster, listed: nodes.value ?? [], areDated: clusterLog.isPolled)
    }

    /// The backlogs of the loaded queues that have messages or an open problem, so that the text of a problem can quote
    /// their current figures. Stale figures are left out.
    fileprivate var backlogs: [Backlog] {
        guard !queues.isStale else { return [] }
        let troubledIDs = Set(problems.open.map(\.subject.id))
        let selected = queue.isStale ? [] : [queue.value].compactMap { $0 }
        let loadedQueues = (queues.value?.items ?? []) + (counted?.offPage ?? []) + selected
        let queuesWithCounts = loadedQueues.filter { $0.messagesReady != nil }
        let relevantQueues = queuesWithCounts.filter { $0.messages != 0 || troubledIDs.contains($0.id) }
        return relevantQueues.map { Backlog($0, growth: history.trend(of: $0.id)?.rate) }
    }
}

extension Source {
    /// How often this list is read at the default ``DiagnosisOptions/patience``.
    fileprivate var interval: Duration {
        switch self {
        case .overview, .nodes, .alarms, .vhosts, .queues, .exchanges, .channels: .seconds(10)
        case .connections, .shovels, .federationLinks, .streamReaders, .streamPublishers, .logins: .seconds(15)
        case .consumers: .seconds(25)
        case .bindings, .policies: .seconds(30)
        case .limits, .settings: .seconds(60)
        case .certificates: .seconds(300)
        }
    }
}
