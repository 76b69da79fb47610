import WarrenBasics
import WarrenCluster
import WarrenDiagnosis
import WarrenManagementModel

/// Decides which node to ask what, and when. This is a pure state machine that runs alongside the ``Scheduler`` and is
/// not subject to its limits.
///
/// - Every node gets a heartbeat each second: at its own URL, or else at the address that its listener gives.
/// - While all is well, one node per second is asked for the members of a few quorum queues that together cover every
///   node. Without such queues, each node is asked for its list of nodes every 5 s.
/// - After a change, or while an answer is late, every node is asked for both, and Raft's terms show the elections.
/// - At most one question of each kind is in flight to each node. If it is not known which node answers at an address,
///   a late question may have gone to the silent node itself, so more are sent.
struct NodeWatch: Sendable {
    /// One question, to the endpoint with this index.
    struct Question: Hashable, Sendable {
        enum Kind: Hashable, Sendable {
            /// Which node is behind the endpoint.
            case site
            case heartbeat(neighbour: String?)
            /// The broker's product and capabilities, for a console that has had no overview yet.
            case identity
            /// The members of each queue in `queues`, requested concurrently. If `queues` is empty, the members of any
            /// quorum queue.
            case members
            /// The list of nodes without its statistics.
            case nodes
            /// The Raft terms of the quorum queues, from this node's Prometheus metrics.
            case terms(node: String)
            /// The queues' message counts, from the Prometheus metrics of `nodes`.
            case depths
            /// The broker's health checks. ``HealthWatch`` plans this question.
            case health
        }

        let kind: Kind
        let endpoint: Int
        /// Distinguishes concurrent questions of the same kind. It is normally 0, and higher for a question that is
        /// sent while an earlier one is overdue.
        var extra = 0
        var queues: [QueueID] = []
        var nodes: [String] = []
        /// Whether a question for the site also asks for the ID of its cluster.
        var asksForClusterID = false
    }

    enum Answer: Sendable {
        case site(node: String?, neighbours: [String], clusterID: String? = nil)
        case heartbeat(Heartbeat)
        case members([QueueID: [ReplicaStatus]])
        case terms([QueueID: Int])
        case depths([QueueCounts.Entry])
        case identity(EndpointCapabilities)
        case nodes([NodeInfo])
        case health(HealthChecks)
        /// The request failed. The error is nil if the endpoint does not support this kind of question.
        case failed(EndpointError?)
    }

    /// The current state of the cluster and of the monitor, from which the next questions are chosen.
    struct Situation {
        var cluster: Cluster
        /// When the state of a node, or its answer, last changed.
        var changedAt: Duration?
        /// The quorum queues whose members can be requested. `leaderless` has the IDs of those that have no leader.
        var queues: [QueueLeadership]
        var leaderless: [QueueID]
        /// The endpoint that the scheduler uses.
        var endpoint: Int
        /// Whether the scheduler's request for the list of nodes, or its first request to the endpoint, is overdue.
        var isListLate = false
        /// Whether the monitor has no overview yet because its first request has stalled, as when a node is silent.
        var isStalledAtStartup = false
        /// Whether the broker's product and capabilities must be asked for, because the overview has not revealed them.
        var needsIdentity = false
        /// How long the quickest answers take.
        var roundTrip = Duration.zero
    }

    /// Identifies a series of questions of which at most one is in flight.
    private struct Lane: Hashable, Sendable {
        let kind: Question.Kind
        let endpoint: Int
        let extra: Int

        init(_ question: Question) {
            kind = question.kind
            endpoint = question.endpoint
            extra = question.extra
        }
    }

    /// The state of a ``Lane``: when its last question was sent, whether that is still unanswered, and any back-off.
    private struct Slot: Sendable {
        var askedAt: Duration?
        var isOpen = false
        var notBefore = Duration.zero

        func dueTime(after interval: Duration) -> Duration { max(askedAt.map { $0 + interval } ?? .zero, notBefore) }
    }

    /// What is known about the node behind one endpoint.
    private struct Site: Sendable {
        var node: String?
        var neighbours: [String] = []
        /// Nil once a question has failed, because another cluster may answer the next.
        var clusterID: String?
        /// Whether several nodes answer there, as behind a load balancer.
        var isShared = false
        /// The number of consecutive answers that have named `node`.
        var answers = 0
    }

    private static let interval = Duration.seconds(1)
    /// The time between questions while a queue awaits an election, and between heartbeats just after a change.
    private static let shortInterval = Duration.milliseconds(200)
    /// How long the short interval is used after a change.
    private static let fastPacePeriod = Duration.milliseconds(1_500)
    /// How often a node is asked for its list of nodes while all is well. The longer interval applies if the reports of
    /// queue members already cover all nodes.
    private static let calmListInterval = (usual: Duration.seconds(5), withMembers: Duration.seconds(30))
    /// The pause before asking again which node is behind a URL, as long as no answer has named a node.
    private static let unnamedSiteRetry = Duration.seconds(5)
    /// The pause after the broker has crashed on a request for members.
    private static let crashRetry = Duration.seconds(3)
    /// The pause after a broker had no members or no list of nodes to report.
    private static let unsupportedRetry = Duration.seconds(5)
    /// Slows down requests for Prometheus metrics that are expensive for the broker. If a reply takes 400 ms, the next
    /// request is sent no sooner than 5 × 400 ms = 2 s after the previous one.
    private static let metricsCostFactor = 5
    /// At most this many quorum queues are tried in search of one whose members can be read.
    fileprivate static let maxQueuesTried = 5
    /// An answer that takes this much longer than the round trip probably waits for a silent node.
    static let lateAfter = Duration.milliseconds(500)
    /// How long after a change in the cluster all nodes are polled frequently.
    private static let alertTime = Duration.seconds(20)
    /// The pause before retrying a neighbour that has never answered a heartbeat, and before checking again which node
    /// is behind a URL.
    private static let longPause = Duration.seconds(60)

    /// The maximum number of additional questions of one kind in flight while an earlier one is overdue. It applies if
    /// there is only one address, which may be a load balancer.
    private static let maxExtraLanes = 7
    /// While fewer than this many questions of one kind are unanswered, the next is sent as soon as the previous one is
    /// overdue. After that, they are sent once a second.
    private static let maxQuickQuestions = 4
    /// A single address may be a load balancer until this many answers in a row have named the same node.
    private static let answersToTrustAddress = 6
    /// The time used for a question that has never been asked, so that it sorts before all others.
    private static let neverAsked = Duration.seconds(-1)

    private var sites: [Site]
    /// Whether the whole cluster is reached through one address, which may therefore be a load balancer's.
    private var hasSingleAddress: Bool { sites.count == 1 }
    private var slots: [Lane: Slot] = [:]
    /// The neighbour nodes that have answered at least once. Until a neighbour has answered, a failed heartbeat proves
    /// nothing, because a firewall may be blocking it.
    private var reached: Set<String> = []
    private var queuesAskedAt: [QueueID: Duration] = [:]
    private var membersAskedAt: Duration?
    /// False while requests for queue members fail, as they do on RabbitMQ 3.13.7 and 4.2.5 while a member's node is
    /// down.
    private(set) var getsMembers = true

    init(endpoints: Int) { sites = [Site](repeating: Site(), count: endpoints) }

    /// The node behind an endpoint; nil if that is not known, or if the address may be a load balancer's.
    func node(at endpoint: Int) -> String? {
        let site = sites[endpoint]
        let mayBeBalancer = hasSingleAddress && site.answers < Self.answersToTrustAddress
        return site.isShared || mayBeBalancer ? nil : site.node
    }

    func clusterID(at endpoint: Int) -> String? { sites[endpoint].clusterID }

    /// The number of unanswered questions to an endpoint's management API. Questions to a neighbour or to Prometheus do
    /// not count.
    func openQuestions(to endpoint: Int) -> Int {
        slots.count { lane, slot in
            switch lane.kind {
            case .heartbeat(neighbour: .some), .terms, .depths: false
            default: slot.isOpen && lane.endpoint == endpoint
            }
        }
    }

    /// The node to which a heartbeat was sent; empty if that is not known. Nil if the result must be ignored, because
    /// that neighbour has never answered.
    func node(of heartbeat: Question) -> String? {
        guard case .heartbeat(let neighbour?) = heartbeat.kind else { return node(at: heartbeat.endpoint) ?? "" }
        return reached.contains(neighbour) ? neighbour : nil
    }

    /// Records which node answered at an endpoint. If several nodes turn out to share it, returns the node that was
    /// wrongly assumed to be the only one.
    mutating func identify(_ node: String?, at endpoint: Int) -> String? {
        let assumedNode = self.node(at: endpoint)
        if sites[endpoint].node != nil, sites[endpoint].node != node { sites[endpoint].isShared = true }
        sites[endpoint].node = node
        sites[endpoint].answers += 1
        return sites[endpoint].isShared ? assumedNode : nil
    }

    /// Returns an endpoint whose node is running and answers, if the node behind `current` is in any other state.
    /// Returns nil if the scheduler should keep its endpoint.
    func betterEndpoint(than current: Int, _ cluster: Cluster) -> Int? {
        guard let state = node(at: current).flatMap({ cluster[$0]?.state }), state != .running else { return nil }
        return sites.indices.first { index in
            guard let name = node(at: index) else { return false }
            return cluster[name]?.state == .running && cluster.contacts[name]?.heartbeat == .answers
        }
    }

    /// Marks a question as answered, and returns when it was asked. After a failure or a costly answer, this also
    /// delays the next question of that kind.
    mutating func finish(_ question: Question, _ answer: Answer, at now: Duration) -> Duration {
        var slot = slots[Lane(question)] ?? Slot()
        let askedAt = slot.askedAt ?? now
        slot.isOpen = false
        if case .failed(let error?) = answer, error.isUnanswered { sites[question.endpoint].clusterID = nil }
        switch (question.kind, answer) {
        case (_, .site(_, let neighbours, let clusterID)):
            sites[question.endpoint].neighbours = neighbours
            sites[question.endpoint].clusterID = clusterID
        case (.heartbeat(let neighbour?), .heartbeat(let heartbeat)):
            if heartbeat == .answers { reached.insert(neighbour) }
            // A neighbour that has never answered may be behind a firewall, so it is tried only rarely.
            if !reached.contains(neighbour) { slot.notBefore = now + Self.longPause }
        // Wait in proportion to the reply time, because with many quorum queues the metrics are expensive for the
        // broker.
        case (_, .terms), (_, .depths): slot.notBefore = askedAt + (now - askedAt) * Self.metricsCostFactor
        case (_, .members): getsMembers = true
        // Back off, because each such failure writes a crash report to the broker's log.
        case (.members, .failed(.server(500, _)?)):
            getsMembers = false
            slot.notBefore = now + Self.crashRetry
        // The broker has no members to report, or no such list of nodes.
        case (.members, .failed(nil)), (.nodes, .failed(.notFound?)): slot.notBefore = now + Self.unsupportedRetry
        // The node reports no terms, so do not ask it again during the current alert.
        case (.terms, .failed): slot.notBefore = now + Self.alertTime
        case (_, .failed(.unauthorized?)), (_, .failed(.forbidden?)), (_, .failed(.throttled?)):
            slot.notBefore = now + PollingLimits.refusedRetry
        default: break
        }
        slots[Lane(question)] = slot
        return askedAt
    }

    /// Returns the questions that are due and when to plan again, and marks those questions as in flight. Heartbeats go
    /// to all nodes, but other questions skip an endpoint whose last heartbeat failed.
    mutating func plan(_ situation: Situation, at now: Duration) -> (questions: [Question], wake: Duration) {
        var plan = Plan(now: now, wake: now + Self.interval)
        let cluster = situation.cluster
        func hasChanged(within period: Duration) -> Bool {
            guard let changedAt = situation.changedAt else { return false }
            return now - changedAt < period
        }
        let pace = hasChanged(within: Self.fastPacePeriod) ? Self.shortInterval : Self.interval
        for question in heartbeats { ask(question, every: pace, &plan) }
        let responsiveEndpoints = sites.indices.filter { index in
            let heartbeat = node(at: index).flatMap { cluster.contacts[$0]?.heartbeat }
            return heartbeat == nil || heartbeat == .answers
        }
        for index in responsiveEndpoints { askWhoAnswers(at: index, situation, &plan) }

        let isLate = checkForLateAnswer(situation, &plan)
        let hasNetworkTrouble = cluster.hasHangingLists || cluster.isDivided || !cluster.cutLinks.isEmpty
        let isAlert = isLate || hasChanged(within: Self.alertTime) || hasNetworkTrouble
        // An election can be followed only while the requests for the queues' members succeed.
        let isElecting = hasChanged(within: Self.alertTime) && !situation.leaderless.isEmpty && getsMembers
        let urgency = Urgency(pace: pace, isAlert: isAlert, isElecting: isElecting)
        // While all is well only one endpoint is asked for members, so this order makes the endpoints take turns.
        let longestWaitingFirst = responsiveEndpoints.sorted { askedAt(.members, $0) < askedAt(.members, $1) }
        for index in longestWaitingFirst { askForNodesAndMembers(at: index, situation, urgency, &plan) }
        queuesAskedAt = queuesAskedAt.filter { id, _ in situation.queues.contains { $0.id == id } }

        // A late answer suggests that a node has just gone silent, unless the lists are already known to hang.
        let mayBeAboutToElect = isLate && !cluster.hasHangingLists
        askForMetrics(situation, expectsElection: isElecting || mayBeAboutToElect, &plan)
        return (plan.questions, plan.wake)
    }

    /// Returns whether an answer is overdue. If the oldest unanswered question is not overdue yet, this also schedules
    /// a wake-up for the time at which it will be.
    private func checkForLateAnswer(_ situation: Situation, _ plan: inout Plan) -> Bool {
        let openSlots = slots.filter { [.members, .nodes].contains($0.key.kind) && $0.value.isOpen }
        guard let oldestAskedAt = openSlots.compactMap(\.value.askedAt).min() else { return situation.isListLate }
        let lateAt = oldestAskedAt + Self.lateAfter + situation.roundTrip
        if lateAt > plan.now { plan.wake = min(plan.wake, lateAt) }
        return situation.isListLate || lateAt <= plan.now
    }

    /// Asks one endpoint for its list of nodes and for the members of some quorum queues, as far as these are due.
    private mutating func askForNodesAndMembers(
        at index: Int, _ situation: Situation, _ urgency: Urgency, _ plan: inout Plan
    ) {
        let queues = nextQueues(situation, at: index, isElecting: urgency.isElecting)
        // If the members of these queues reveal the state of every node, the list of nodes is needed less often.
        var coveredNodes = Set(queues.flatMap(\.members))
        if let askedNode = node(at: index) { coveredNodes.insert(askedNode) }
        let coversAll =
            getsMembers && !queues.isEmpty && coveredNodes.isSuperset(of: situation.cluster.nodes.map(\.name))
        let calmInterval = coversAll ? Self.calmListInterval.withMembers : Self.calmListInterval.usual
        askEvenIfUnanswered(
            Question(kind: .nodes, endpoint: index), every: urgency.isAlert ? urgency.pace : calmInterval, &plan)
        // While the cluster is healthy, ask only one node per interval for the members of queues.
        if let lastAskedAt = membersAskedAt, !urgency.isAlert, plan.now < lastAskedAt + Self.interval {
            plan.wake = min(plan.wake, lastAskedAt + Self.interval)
            return
        }
        // At startup no queues are known yet. A question without queues then uses any quorum queue.
        guard !queues.isEmpty || situation.isStalledAtStartup else { return }
        let question = Question(kind: .members, endpoint: index, queues: queues.map(\.id))
        let membersInterval = urgency.isElecting ? Self.shortInterval : urgency.pace
        let wasAsked = askEvenIfUnanswered(question, every: membersInterval, &plan)
        guard wasAsked else { return }
        membersAskedAt = plan.now
        for queue in queues { queuesAskedAt[queue.id] = plan.now }
    }

    /// Asks Prometheus for Raft's terms around an election, and for the queue depths while the lists are stalled.
    private mutating func askForMetrics(_ situation: Situation, expectsElection: Bool, _ plan: inout Plan) {
        let cluster = situation.cluster
        let runningNodes = cluster.nodes.filter { $0.state == .running }.map(\.name)
        if !situation.queues.isEmpty, expectsElection {
            // An election takes a majority, so one of any two running nodes soon knows the new term.
            for node in runningNodes.prefix(2) {
                ask(Question(kind: .terms(node: node), endpoint: situation.endpoint), every: Self.shortInterval, &plan)
            }
        }
        if cluster.hasHangingLists {
            ask(
                Question(kind: .depths, endpoint: situation.endpoint, nodes: runningNodes),
                every: PollingLimits.minRemoteListInterval, &plan)
        }
    }

    /// Asks an endpoint for the broker's identity if that is needed, and for the name of the node behind it. The name
    /// is requested often until enough answers agree on it, and rarely after that.
    private mutating func askWhoAnswers(at endpoint: Int, _ situation: Situation, _ plan: inout Plan) {
        if situation.needsIdentity {
            askEvenIfUnanswered(Question(kind: .identity, endpoint: endpoint), every: Self.interval, &plan)
        }
        // The name comes from the overview, which would hang like the lists.
        guard !situation.cluster.hasHangingLists, !situation.cluster.nodes.isEmpty else { return }
        let site = sites[endpoint]
        let isKnown = site.isShared || node(at: endpoint) != nil
        let interval =
            if isKnown {
                Self.longPause
            } else if site.node == nil {
                Self.unnamedSiteRetry
            } else {
                Self.shortInterval
            }
        ask(Question(kind: .site, endpoint: endpoint, asksForClusterID: !hasSingleAddress), every: interval, &plan)
    }

    /// How closely the nodes must be watched at the moment.
    private struct Urgency {
        /// The interval between two questions while alert.
        let pace: Duration
        /// Whether something has changed or is wrong, so that every node is asked.
        let isAlert: Bool
        /// Whether a queue is waiting for a leader.
        let isElecting: Bool
    }

    /// The result of one call of `plan(_:at:)` while it is being built.
    private struct Plan {
        let now: Duration
        var wake: Duration
        var questions: [Question] = []
    }

    /// Adds the question to the plan if it is due and its previous instance has been answered. Returns whether it was
    /// added. If the question is not due yet, the plan gets a wake-up for the time when it will be.
    @discardableResult private mutating func ask(_ question: Question, every interval: Duration, _ plan: inout Plan)
        -> Bool
    {
        let slot = slots[Lane(question)] ?? Slot()
        let due = slot.dueTime(after: interval)
        if !slot.isOpen, due > plan.now { plan.wake = min(plan.wake, due) }
        guard !slot.isOpen, due <= plan.now else { return false }
        slots[Lane(question)] = Slot(askedAt: plan.now, isOpen: true)
        plan.questions.append(question)
        return true
    }

    /// Like `ask`, but if it is not known which node answers at the endpoint, the question is repeated even while
    /// earlier ones are unanswered. A load balancer may have sent those to a silent node. Each repetition takes a
    /// ``Lane`` of its own, so the number of lanes limits how many are in flight.
    @discardableResult
    private mutating func askEvenIfUnanswered(_ question: Question, every interval: Duration, _ plan: inout Plan)
        -> Bool
    {
        guard node(at: question.endpoint) == nil else { return ask(question, every: interval, &plan) }
        let extraLaneCount = hasSingleAddress ? Self.maxExtraLanes : 1
        let lanes = (0...extraLaneCount).map { extra in
            var repetition = question
            repetition.extra = extra
            return (question: repetition, slot: slots[Lane(repetition)] ?? Slot())
        }
        // Send the first extra questions quickly, because it takes three answers to identify a silent node. A question
        // for the broker's identity needs only one answer.
        let openCount = lanes.count(where: \.slot.isOpen)
        let followsQuickly = openCount < Self.maxQuickQuestions && question.kind != .identity
        let pauseWhileUnanswered = followsQuickly ? Self.lateAfter : Self.interval
        let pause = openCount == 0 ? interval : pauseWhileUnanswered
        let due = lanes.map { $0.slot.dueTime(after: pause) }.max() ?? .zero
        guard let freeLane = lanes.first(where: { !$0.slot.isOpen }) else { return false }
        if due > plan.now { plan.wake = min(plan.wake, due) }
        guard due <= plan.now else { return false }
        // The pause has passed in every lane, so no further interval applies.
        return ask(freeLane.question, every: .zero, &plan)
    }

    /// The heartbeats to send, at most one for each node. The endpoints come first, and then their neighbours. A
    /// neighbour is a node without an endpoint of its own, which is reached at the address of its listener.
    private var heartbeats: [Question] {
        var coveredNodes: Set<String> = []
        var questions: [Question] = []
        for index in sites.indices {
            if let name = node(at: index) {
                let isNewNode = coveredNodes.insert(name).inserted
                guard isNewNode else { continue }
            }
            questions.append(Question(kind: .heartbeat(neighbour: nil), endpoint: index))
        }
        for index in sites.indices {
            for neighbour in sites[index].neighbours where coveredNodes.insert(neighbour).inserted {
                questions.append(Question(kind: .heartbeat(neighbour: neighbour), endpoint: index))
            }
        }
        return questions
    }

    private func askedAt(_ kind: Question.Kind, _ endpoint: Int) -> Duration {
        slots[Lane(Question(kind: kind, endpoint: endpoint))]?.askedAt ?? Self.neverAsked
    }

    /// The queues whose members to request next. The first is the queue that was requested least recently; during an
    /// election, only leaderless queues qualify. More queues are added until every node has a member in one of them.
    /// That is skipped behind a load balancer, where each answer may come from a different node.
    private func nextQueues(_ situation: Situation, at endpoint: Int, isElecting: Bool) -> [QueueLeadership] {
        let longestWaitingFirst = situation.queues.sorted {
            (queuesAskedAt[$0.id] ?? Self.neverAsked) < (queuesAskedAt[$1.id] ?? Self.neverAsked)
        }
        let candidates = longestWaitingFirst.filter { !isElecting || situation.leaderless.contains($0.id) }
        guard let firstQueue = candidates.first else { return [] }
        guard let askedNode = node(at: endpoint) else { return [firstQueue] }
        return [firstQueue] + longestWaitingFirst.covering(\.members, beside: firstQueue.members + [askedNode])
    }
}

extension NodeWatch.Answer {
    /// Joins the statuses of several quorum queues. A queue that was deleted or has not answered is left out.
    ///
    /// - Throws: The server error if any request failed with status 500, and otherwise the first error if all requests
    ///   failed.
    init(joining results: [(QueueID, Result<[ReplicaStatus], EndpointError>)]) throws(EndpointError) {
        var statuses: [QueueID: [ReplicaStatus]] = [:]
        var errors: [EndpointError] = []
        for (queue, result) in results {
            switch result {
            case .success(let members): statuses[queue] = members
            case .failure(.server(500, let reason)): throw .server(status: 500, reason: reason)
            case .failure(let error): errors.append(error)
            }
        }
        if statuses.isEmpty, let error = errors.first { throw error }
        self = .members(statuses)
    }
}

extension NodeWatch.Question {
    /// Sends the question. An error is returned as `.failed`, and so is a question that the endpoint does not support.
    func ask(_ source: any Inspecting) async -> NodeWatch.Answer {
        guard let endpoint = source as? any NodeAsking else { return .failed(nil) }
        do throws(EndpointError) {
            switch kind {
            case .site:
                let node = try await source.overview().node
                let clusterID = asksForClusterID ? await DetailRequest.clusterID(at: source) : nil
                return .site(node: node, neighbours: endpoint.neighbours, clusterID: clusterID)
            case .heartbeat(let neighbour): return .heartbeat(await endpoint.heartbeat(of: neighbour))
            case .health: return .health(await endpoint.healthChecks())
            case .identity: return .identity(try await endpoint.identity())
            case .nodes: return .nodes(try await endpoint.bareNodes())
            case .members:
                if queues.isEmpty { return try await Self.membersOfAnyQueue(at: endpoint) }
                let results = await queues.mapAtOnce { queue throws(EndpointError) in
                    try await endpoint.members(of: queue)
                }
                return try NodeWatch.Answer(joining: Array(zip(queues, results)))
            case .terms(let node): return await endpoint.terms(on: node).map { .terms($0) } ?? .failed(nil)
            case .depths: return await endpoint.depths(on: nodes).map { .depths($0) } ?? .failed(nil)
            }
        } catch {
            return .failed(error)
        }
    }

    /// The members of the first quorum queue that can be read and has more than one. If there is no such
    /// queue, the answer is a failure without an error.
    private static func membersOfAnyQueue(at endpoint: any NodeAsking) async throws(EndpointError) -> NodeWatch.Answer {
        // Try only one queue from each vhost. The names come from Prometheus, so they may include vhosts that the user
        // may not access.
        for queue in await endpoint.quorumQueues().uniqued(on: \.vhost.exact).prefix(NodeWatch.maxQueuesTried) {
            do throws(EndpointError) {
                let members = try await endpoint.members(of: queue)
                if members.count > 1 { return .members([queue: members]) }
            } catch let error where !error.isUnanswered {
                // The broker itself has answered with this error, so another queue may still be readable.
                continue
            }
        }
        return .failed(nil)
    }
}
