import ManagementModel

/// Decides which node to ask what, and when. A pure state machine beside the ``Poller``, whose limits do not count here.
///
/// - Every node gets a heartbeat each second: at its own URL, or else at the address that its listener gives.
/// - In calm, one node a second is asked for the members of one quorum queue. It is the only question with a login.
/// - After a change, or while such an answer is late, every node is asked, and Raft's terms show the elections.
/// - One question of each kind to each node is in flight at most. Behind a load balancer a late question about members may
///   have gone to the silent node itself, so another one follows each second.
struct NodeWatch: Sendable {
    /// One question, to the endpoint with this index.
    struct Question: Hashable, Sendable {
        enum Kind: Hashable, Sendable {
            /// Which node is behind the endpoint.
            case site
            case heartbeat(neighbour: String?)
            case members
            case terms(node: String)
            case depths
            /// The two questions of a console that has had no overview yet: for the members of any quorum queue, and for
            /// the nodes without their statistics.
            case firstMembers, firstNodes
        }

        let kind: Kind
        let endpoint: Int
        /// Above 0 for a question beside a late one of the same kind.
        var extra = 0
        var queue: QueueID?
        var nodes: [String] = []
    }

    enum Answer: Sendable {
        case site(node: String?, neighbours: [String])
        case heartbeat(Heartbeat)
        case members([ReplicaStatus])
        case terms([QueueID: Int])
        case depths([QueueCounts.Entry])
        case firstLook(EndpointCapabilities, NodeSignal.Answer)
        /// The endpoint gave no answer, or with nil has none of this kind.
        case failed(EndpointError?)
    }

    /// What the plan depends on.
    struct Situation {
        var evidence: NodeEvidence
        /// The quorum queues whose members can be asked for, and those of them that wait for a leader.
        var queues: [QueueID]
        var leaderless: [QueueID]
        /// The endpoint that the poller uses.
        var endpoint: Int
    }

    private struct Lane: Hashable, Sendable {
        let kind: Question.Kind
        let endpoint: Int
        let extra: Int

        init(_ question: Question) { (kind, endpoint, extra) = (question.kind, question.endpoint, question.extra) }
    }

    private struct Slot: Sendable {
        var askedAt: Duration?
        var isOpen = false
        var notBefore = Duration.zero
    }

    private struct Site: Sendable {
        var node: String?
        var neighbours: [String] = []
        /// Whether several nodes answer there, as behind a load balancer.
        var isShared = false
    }

    private static let interval = Duration.seconds(1)
    /// The interval while an election is awaited, and for heartbeats in the first seconds after a change.
    private static let shortInterval = Duration.milliseconds(200)
    /// An answer about members that takes longer probably waits for a silent one.
    private static let lateAfter = Duration.milliseconds(500)
    /// How long every node is asked after a change.
    private static let alertTime = Duration.seconds(20)
    /// The pause after a question that a node cannot answer, and between two questions for the node behind a URL.
    private static let longPause = Duration.seconds(60)

    private static let maxExtra = 3

    private var sites: [Site]
    private var slots: [Lane: Slot] = [:]
    /// The neighbours that have answered once. Until then a firewall may be in between, and a failure means nothing.
    private var reached: Set<String> = []
    private var queuesAskedAt: [QueueID: Duration] = [:]
    private var membersAskedAt: Duration?

    init(endpoints: Int) { sites = [Site](repeating: Site(), count: endpoints) }

    /// The node behind an endpoint; nil if that is not known.
    func node(at endpoint: Int) -> String? { sites[endpoint].isShared ? nil : sites[endpoint].node }

    /// The node that a heartbeat has gone to; nil if that is not known, or if its answer means nothing.
    func node(of heartbeat: Question) -> String? {
        guard case .heartbeat(let neighbour?) = heartbeat.kind else { return node(at: heartbeat.endpoint) }
        return reached.contains(neighbour) ? neighbour : nil
    }

    /// Notes the node that has answered at an endpoint. Returns the node that was wrongly taken for its only one.
    mutating func see(_ node: String?, at endpoint: Int) -> String? {
        let known = self.node(at: endpoint)
        if known != nil, known != node { sites[endpoint].isShared = true }
        sites[endpoint].node = node
        return sites[endpoint].isShared ? known : nil
    }

    /// The endpoint that the poller should use; nil to stay.
    func betterEndpoint(than current: Int, _ evidence: NodeEvidence) -> Int? {
        guard let state = node(at: current).flatMap({ evidence.nodes[$0]?.state }), state != .running else {
            return nil
        }
        return sites.indices.first { index in
            node(at: index).map { evidence.nodes[$0]?.state == .running && evidence.pulses[$0]?.answer == .answers }
                == true
        }
    }

    /// A question has its answer. Returns when it was asked.
    mutating func finish(_ question: Question, _ answer: Answer, at now: Duration) -> Duration {
        var slot = slots[Lane(question)] ?? Slot()
        let askedAt = slot.askedAt ?? now
        slot.isOpen = false
        switch (question.kind, answer) {
        case (_, .site(_, let neighbours)): sites[question.endpoint].neighbours = neighbours
        case (.heartbeat(let neighbour?), .heartbeat(let heartbeat)):
            if heartbeat == .answers { reached.insert(neighbour) }
            if !reached.contains(neighbour) { slot.notBefore = now + Self.longPause }
        // With many quorum queues the metrics cost the broker much.
        case (_, .terms), (_, .depths): slot.notBefore = askedAt + (now - askedAt) * 5
        // The broker is only slow, or has no such request.
        case (_, .firstLook(_, let report)) where !report.hasMiss: slot.notBefore = now + .seconds(5)
        case (.firstMembers, .failed(nil)), (.firstMembers, .failed(.notFound?)), (.firstNodes, .failed(.notFound?)):
            slot.notBefore = now + Self.alertTime
        case (.terms, .failed): slot.notBefore = now + Self.alertTime
        case (_, .failed(.unauthorized?)), (_, .failed(.forbidden?)), (_, .failed(.throttled?)):
            slot.notBefore = now + Self.longPause
        default: break
        }
        slots[Lane(question)] = slot
        return askedAt
    }

    /// The questions that are due, and when to plan again.
    mutating func plan(_ situation: Situation, at now: Duration) -> (questions: [Question], wake: Duration) {
        var (questions, wake): ([Question], Duration) = ([], now + Self.interval)
        /// Returns whether the question is asked.
        @discardableResult func ask(_ question: Question, every interval: Duration) -> Bool {
            let slot = slots[Lane(question)] ?? Slot()
            let due = max(slot.askedAt.map { $0 + interval } ?? .zero, slot.notBefore)
            if !slot.isOpen, due > now { wake = min(wake, due) }
            guard !slot.isOpen, due <= now else { return false }
            slots[Lane(question)] = Slot(askedAt: now, isOpen: true)
            questions.append(question)
            return true
        }
        let evidence = situation.evidence
        let sinceChange = evidence.changedAt.map { now - .milliseconds($0) } ?? Self.longPause
        for question in heartbeats {
            ask(question, every: sinceChange < .seconds(2) ? Self.shortInterval : Self.interval)
        }
        let open = sites.indices.filter { index in
            node(at: index).flatMap { evidence.pulses[$0] }.map { $0.answer == .answers } ?? true
        }
        for index in open where !evidence.hasHangingLists {
            ask(Question(kind: .site, endpoint: index), every: sites[index].node == nil ? .seconds(5) : Self.longPause)
        }
        let waiting = slots.filter { $0.key.kind == .members && $0.value.isOpen }.compactMap(\.value.askedAt).min()
        let isLate = waiting.map { now - $0 >= Self.lateAfter } == true
        let isAlert = isLate || sinceChange < Self.alertTime || evidence.hasHangingLists
        let isElecting = sinceChange < Self.alertTime && !situation.leaderless.isEmpty
        let turns = open.filter { sites[$0].node != nil }.sorted {
            askedAt(.members, $0) < askedAt(.members, $1)
        }
        for index in turns {
            if let last = membersAskedAt, !isAlert, now < last + Self.interval {
                wake = min(wake, last + Self.interval)
                break
            }
            guard let queue = nextQueue(situation, isElecting: isElecting) else { break }
            let question = Question(kind: .members, endpoint: index, queue: queue)
            guard ask(question, every: isElecting || sinceChange < Self.interval ? Self.shortInterval : Self.interval)
            else { continue }
            (membersAskedAt, queuesAskedAt[queue]) = (now, now)
        }
        if isLate, let index = sites.firstIndex(where: \.isShared) ?? (sites.count == 1 ? 0 : nil),
            let last = membersAskedAt,
            let queue = nextQueue(situation, isElecting: isElecting)
        {
            let isAsked =
                now >= last + Self.interval
                && (1...Self.maxExtra).contains {
                    ask(Question(kind: .members, endpoint: index, extra: $0, queue: queue), every: Self.interval)
                }
            if isAsked { (membersAskedAt, queuesAskedAt[queue]) = (now, now) }
            if now < last + Self.interval { wake = min(wake, last + Self.interval) }
        }
        if let last = membersAskedAt, slots.contains(where: { $0.key.kind == .members && $0.value.isOpen }), !isLate {
            wake = min(wake, max(now + Self.shortInterval, last + Self.lateAfter))
        }
        queuesAskedAt = queuesAskedAt.filter { situation.queues.contains($0.key) }
        let running = evidence.nodes.values.filter { $0.state == .running }.map(\.name).sorted()
        if !situation.queues.isEmpty, isElecting || (isLate && !evidence.hasHangingLists) {
            // A majority elects, so one of any two nodes that run soon knows the new term.
            for node in running.prefix(2) {
                ask(Question(kind: .terms(node: node), endpoint: situation.endpoint), every: Self.shortInterval)
            }
        }
        if evidence.hasHangingLists {
            ask(
                Question(kind: .depths, endpoint: situation.endpoint, nodes: running),
                every: PollingLimits.minRemoteListInterval)
        }
        return (questions, wake)
    }

    /// The questions that are due while the first overview is awaited. Behind a load balancer one may have gone to the silent
    /// node itself, so a second one follows.
    mutating func planFirstLook(at now: Duration) -> (questions: [Question], wake: Duration) {
        let questions = sites.indices.flatMap { index in
            [Question.Kind.firstMembers, .firstNodes].compactMap { kind -> Question? in
                let lanes = (0...1).map { Question(kind: kind, endpoint: index, extra: $0) }
                let known = lanes.compactMap { slots[Lane($0)] }
                guard known.allSatisfy({ max($0.notBefore, ($0.askedAt ?? .zero) + Self.interval) <= now }) else {
                    return nil
                }
                return lanes.first { slots[Lane($0)]?.isOpen != true }
            }
        }
        for question in questions { slots[Lane(question)] = Slot(askedAt: now, isOpen: true) }
        return (questions, now + Self.shortInterval)
    }

    /// One heartbeat for each node that has an address.
    private var heartbeats: [Question] {
        var known: Set<String> = []
        let own = sites.indices.filter { node(at: $0).map { known.insert($0).inserted } == true }
        return own.map { Question(kind: .heartbeat(neighbour: nil), endpoint: $0) }
            + sites.indices.flatMap { index in
                sites[index].neighbours.filter { known.insert($0).inserted }
                    .map { Question(kind: .heartbeat(neighbour: $0), endpoint: index) }
            }
    }

    private func askedAt(_ kind: Question.Kind, _ endpoint: Int) -> Duration {
        slots[Lane(Question(kind: kind, endpoint: endpoint))]?.askedAt ?? .seconds(-1)
    }

    /// The queue that has waited longest, during an election among those without a leader.
    private func nextQueue(_ situation: Situation, isElecting: Bool) -> QueueID? {
        (isElecting ? situation.leaderless : situation.queues).min {
            queuesAskedAt[$0] ?? .seconds(-1) < queuesAskedAt[$1] ?? .seconds(-1)
        }
    }
}

extension NodeWatch.Question {
    /// Sends the question.
    func ask(_ source: any Inspecting) async -> NodeWatch.Answer {
        guard let endpoint = source as? any NodeAsking else { return .failed(nil) }
        do throws(EndpointError) {
            switch kind {
            case .site: return .site(node: try await source.overview().node, neighbours: endpoint.neighbours)
            case .heartbeat(let neighbour): return .heartbeat(await endpoint.heartbeat(of: neighbour))
            case .members:
                guard let queue else { return .failed(nil) }
                return .members(try await endpoint.members(of: queue))
            case .firstMembers:
                let identity = try await endpoint.identity()
                // Prometheus also names the queues of vhosts that are closed to the user, so one of each is tried.
                var vhosts: Set<ExactName> = []
                for queue in await endpoint.quorumQueues().filter({ vhosts.insert($0.vhost.exact).inserted }).prefix(5)
                {
                    do throws(EndpointError) {
                        let members = try await endpoint.members(of: queue)
                        if members.count > 1 { return .firstLook(identity, NodeSignal.Answer(members)) }
                    } catch let error where !error.isUnanswered {
                        continue
                    }
                }
                return .failed(nil)
            case .firstNodes:
                return .firstLook(try await endpoint.identity(), NodeSignal.Answer(try await endpoint.bareNodes()))
            case .terms(let node): return await endpoint.terms(on: node).map { .terms($0) } ?? .failed(nil)
            case .depths: return await endpoint.depths(on: nodes).map { .depths($0) } ?? .failed(nil)
            }
        } catch {
            return .failed(error)
        }
    }
}
