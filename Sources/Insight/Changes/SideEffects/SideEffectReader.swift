import WarrenAudit
import WarrenBasics
import WarrenManagementModel
package import WarrenMessagesModel
import WarrenTopology

/// Reads what ``SideEffectFinder`` asks for, and adds the plans of moves and the audit's findings to its result.
/// It keeps what it has read, so one reader can judge several alternatives with few requests.
struct SideEffectReader {
    /// The policy keys that can make a queue drop messages.
    static let limitKeys = ["message-ttl", "expires", "max-length", "max-length-bytes", "delivery-limit"]

    let endpoint: any Inspecting
    var topology = TopologyExcerpt()
    private var hasReadAhead = false

    init(endpoint: any Inspecting) { self.endpoint = endpoint }

    init(_ source: PlanSource) {
        endpoint = source.endpoint
        topology.counts = source
    }

    /// Predicts the side effects of making these changes together: the finder's results, the plans of moves and
    /// conversions, and the findings that the audit would add.
    /// - Throws: If the broker does not answer, or if a move or a conversion is not possible.
    mutating func effects(of changes: [BrokerOperation]) async throws(EndpointError) -> SideEffects {
        await readAhead(for: changes)
        let finder = try await answer { topology throws(TopologyExcerpt.Part) in
            try SideEffectFinder(changes, in: topology)
        }
        var effects = finder.effects
        try addPlans(ofConversions: finder.conversions, to: &effects)
        try await addPlans(ofMoves: finder.moves, after: finder.edits, to: &effects)
        // A higher limit adds no way to lose messages, so the lists of a large vhost need not be read for it.
        let needsAudit = changes.count > 1 || !finder.raisesLimitsOfOneQueue
        for vhost in finder.edits.vhosts where needsAudit {
            do throws(EndpointError) {
                try await audit(vhost, after: finder.edits, into: &effects)
            } catch let error where error != .cancelled {
                effects.notChecked.insert("the audit's rules (\(error.reason))")
            }
        }
        effects.notChecked.formUnion(topology.unreadable)
        // A queue that is converted to a quorum queue gets a delivery limit. The conversion's plan already says so, so
        // drop the audit's findings about that limit.
        if !finder.conversions.isEmpty { effects.expectedFindings.removeAll { $0.rule == .deliveryLimit } }
        return effects
    }

    /// Finds out which parts of a change do harm, when they are made in their order. Each is judged after the harmless
    /// ones before it.
    mutating func harms(of parts: [ChangeOrder.Part]) async throws(EndpointError) -> [Harm] {
        var harmless: [BrokerOperation] = []
        var harms: [Harm] = []
        var undecided = [parts[...]]
        while let next = undecided.popLast() {
            let operations = harmless + next.flatMap(\.operations)
            let found = try await answer { topology throws(TopologyExcerpt.Part) in
                try SideEffectFinder(operations, in: topology).effects.harms
            }
            if found.isEmpty {
                harmless = operations
            } else if next.count > 1 {
                undecided += [next.dropFirst(next.count / 2), next.prefix(next.count / 2)]
            } else {
                for var harm in found {
                    harm.part = next.first?.id
                    harms.append(harm)
                }
            }
        }
        return harms
    }

    /// Requests what the audit will need at the same time, instead of one part after another.
    private mutating func readAhead(for changes: [BrokerOperation]) async {
        guard let vhost = changes.lazy.compactMap(\.auditedVhost).first, !hasReadAhead else { return }
        hasReadAhead = true
        let declared = changes.compactMap { change -> QueueID? in
            if case .declareQueue(let id, _) = change { id } else { nil }
        }
        var parts: [TopologyExcerpt.Part] = [.policies(vhost), .forwarders]
        let isSmall = (try? await endpoint.reader.isBrokerSmall()) == true
        if !isSmall, changes.count == 1, case .setPolicy(let policy) = changes[0], let queue = policy.onlyQueue {
            parts = [.policies(vhost), .settings(queue)]
        } else if declared.count < changes.count || declared.count > BrokerReader.maxSingleReads {
            parts += [.queues(vhost), .exchanges(vhost), .bindings(.all(vhost: vhost))]
        } else if isSmall {
            parts.append(.queues(vhost))
        } else {
            parts += declared.map(TopologyExcerpt.Part.settings)
        }
        await topology.readAhead(parts, at: endpoint)
    }

    /// Returns the result of `question`. Whenever it throws a missing part of the topology, this reads that part from
    /// the broker and asks again.
    mutating func answer<Value>(_ question: (TopologyExcerpt) throws(TopologyExcerpt.Part) -> Value)
        async throws(EndpointError) -> Value
    {
        while true {
            let missing: TopologyExcerpt.Part
            do throws(TopologyExcerpt.Part) { return try question(topology) } catch { missing = error }
            try await topology.read(missing, at: endpoint)
        }
    }

    // MARK: Plans

    /// Adds the sentences of the conversion plans to `effects`.
    private func addPlans(ofConversions conversions: [TopologyExcerpt.Conversion], to effects: inout SideEffects)
        throws(EndpointError)
    {
        for conversion in conversions {
            guard case .success(let plan) = conversion.plan else { continue }
            effects.planHarms += plan.harms
            if !plan.cautions.isEmpty { effects.cautionsByQueue[conversion.queue] = plan.cautions }
        }
        if conversions.count == 1 {
            let plan = try conversions[0].plan.get()
            effects.planWarnings += plan.warnings
            effects.planDetails += plan.details
            effects.conversionStage = plan.stage
            effects.isRebuild = plan.record.rebuild != nil
            return
        }
        var linesByQueue: [(queue: QueueID, lines: [String])] = []
        for conversion in conversions {
            switch conversion.plan {
            case .success(let plan):
                // The first line of a plan is only its summary.
                linesByQueue.append((conversion.queue, Array(plan.lines.dropFirst())))

            case .failure(let error):
                linesByQueue.append((conversion.queue, ["It cannot be converted: \(error.reason)."]))
            }
        }
        effects.planWarnings += Self.merge(linesByQueue)
    }

    /// Joins the plans of several queues. A sentence that all share comes first, and each other follows the names of its
    /// queues.
    private static func merge(_ plans: [(queue: QueueID, lines: [String])]) -> [String] {
        var namesByLine: [String: [String]] = [:]
        for (queue, lines) in plans {
            for line in lines { namesByLine[line, default: []].append(queue.name) }
        }
        let lines = plans.flatMap(\.lines).uniqued()
        func isShared(_ line: String) -> Bool { namesByLine[line]?.count == plans.count }
        return lines.filter(isShared)
            + lines.filter { !isShared($0) }.map { "\(Figures.some(namesByLine[$0] ?? [])): \($0)" }
    }

    /// Reads the plan of each move, and adds its warnings and details to `effects`.
    private func addPlans(
        ofMoves orders: [(order: MoveOrder, target: OtherVhost?)], after edits: TopologyEdits,
        to effects: inout SideEffects
    )
        async throws(EndpointError)
    {
        // Several queues are saved with one reading of their vhost.
        let onlySavesQueues = orders.allSatisfy { !$0.order.publishes && $0.order.safetyCopies != nil }
        if orders.count > 1, onlySavesQueues {
            let plans = try await MovePlan.read(saving: orders.map(\.order), at: endpoint)
            let warnings = plans.map { (queue: $0.order.from, lines: MoveNotice($0).warnings) }
            effects.planHarms += plans.flatMap { MoveNotice($0).harms }
            for plan in plans {
                let cautions = MoveNotice(plan).cautions
                if !cautions.isEmpty { effects.cautionsByQueue[plan.order.from] = cautions }
            }
            effects.planWarnings += Self.merge(warnings)
            return
        }
        for (order, otherVhost) in orders {
            if case .file(let file) = order.source, edits.newQueues[order.from] != nil {
                // These same changes declare the queue to restore into, so there is no plan to read yet.
                effects.add(RestoreNotes.cautions(about: file, order, on: endpoint.address), ofPlanFor: order.from)
                continue
            }
            // Fail early if the target queue does not exist. Forms call this while a name is being typed, and the plan
            // would read the whole vhost each time.
            if otherVhost == nil, case .queue(let name) = order.target {
                _ = try await endpoint.reader.queue(QueueID(vhost: order.from.vhost, name: name), with: .settings)
            }
            var plan = try await MovePlan.read(order, at: endpoint, to: otherVhost)
            if order.publishes { await plan.readCounts(at: endpoint, to: otherVhost) }
            effects.add(plan)
        }
    }

    // MARK: The audit

    /// Audits a vhost as it is now and as it would be after the edits, and adds the new findings to `effects`.
    private mutating func audit(_ vhost: String, after edits: TopologyEdits, into effects: inout SideEffects)
        async throws(EndpointError)
    {
        let broker = try await endpoint.capabilities()
        let isSmall = try await endpoint.reader.isBrokerSmall()
        let before = try await answer { topology throws(TopologyExcerpt.Part) in
            guard edits.onlyAddsQueues else { return try topology.definitions(of: vhost) }
            return try topology.definitions(of: vhost, aroundQueuesAddedBy: edits, listsQueues: isSmall)
        }
        let edited = edits.applied(to: before, in: vhost, on: broker)
        findLimitedDeadLetters(in: edited, of: vhost, after: edits, on: broker, into: &effects)
        for finding in edited.findings(addedSince: before, on: broker) where !effects.alreadyReports(finding) {
            // A finding about a new queue follows from the settings that the user chose for it, so it is no surprise.
            // A critical one is still reported like any other finding.
            let isOfNewQueue = finding.subject.kind == .queue && edits.newQueues[finding.subject.id] != nil
            if isOfNewQueue, finding.severity < .critical {
                effects.expectedFindings.append(finding)
            } else if let harm = try await lostRoute(finding, after: edits, on: broker) {
                effects.planHarms.append(harm)
            } else {
                effects.findings.append(finding)
            }
        }
    }

    /// The harm of a finding by which a deletion leaves the messages that a queue has now without a dead-letter queue.
    private mutating func lostRoute(_ finding: Finding, after edits: TopologyEdits, on broker: EndpointCapabilities)
        async throws(EndpointError) -> Harm?
    {
        let deletesRoutes = !edits.deletedQueues.isEmpty || !edits.removedBindings.isEmpty
        guard finding.rule == .deadLetterUnroutable, deletesRoutes else { return nil }
        let queue = try await answer { topology throws(TopologyExcerpt.Part) in
            try topology.queueWithStatistics(finding.subject.id)
        }
        guard let queue, queue.messages != 0, !QueueRules(queue, on: broker.traits).keepsDeadLetters else { return nil }
        let headline = "The dead letters of \(queue.name) will reach no queue."
        return Harm(.lostRoutes, to: [queue.name], "\(headline) \(finding.loss)", headline: headline)
    }

    /// Warns about policies that would make a dead-letter queue drop messages, if that queue is new or gets the dead
    /// letters of a new queue. A policy that is meant for a work queue often matches its dead-letter queue too.
    private func findLimitedDeadLetters(
        in definitions: VhostDefinitions, of vhost: String, after edits: TopologyEdits, on broker: EndpointCapabilities,
        into effects: inout SideEffects
    ) {
        guard !edits.newQueues.isEmpty else { return }
        let futureTopology = VhostTopology(
            vhost: vhost, on: broker, queues: definitions.queues, exchanges: definitions.exchanges,
            bindings: definitions.bindings, policies: definitions.policies)
        let policies = PolicyIndex(definitions.policies, on: broker)
        for source in definitions.queues {
            let targets = futureTopology.deadLetterRoutes(of: source.name)?.routes.flatMap(\.queues) ?? []
            // A target with a dead-letter exchange of its own, such as a retry queue, passes its messages on.
            for target in targets.compactMap(futureTopology.behaviour(of:)) where !target.hasDeadLetterExchange {
                let isEitherQueueNew = edits.newQueues[source.id] != nil || edits.newQueues[target.queue.id] != nil
                if isEitherQueueNew { warnOfLimits(on: target, by: policies, into: &effects) }
            }
        }
    }

    /// Warns about the policy and the operator policy of a dead-letter queue, if they make it drop messages.
    private func warnOfLimits(on target: QueueBehaviour, by policies: PolicyIndex, into effects: inout SideEffects) {
        let queue = target.queue
        let subject = PolicySubject(queueType: queue.type)
        for isOperator in [false, true] {
            guard let policy = policies.matching(queue.id, subject, isOperator: isOperator) else { continue }
            // A policy's delivery limit matters only if the queue then has one. RabbitMQ's classic queues never do.
            let applicableKeys = Self.limitKeys.filter { $0 != "delivery-limit" || target.deliveryLimit != nil }
            let settings = applicableKeys.compactMap { key in policy.definition[key].map { "\(key)=\($0)" } }
            if settings.isEmpty { continue }
            let warning = SideEffects.Warning.deadLettersLimited(
                policy: policy.name, settings: settings.joined(separator: ", "))
            effects.warnings[warning, default: []].insert(queue.name)
        }
    }
}

extension BrokerOperation {
    /// The vhost in which this change is certain to alter a declaration, if any. Used only to decide what to prefetch.
    fileprivate var auditedVhost: String? {
        switch self {
        case .declareQueue(let id, _), .deleteQueue(let id), .convertQueue(let id, _), .deleteExchange(let id),
            .clearPolicy(let id, _):
            id.vhost
        case .bind(let binding), .unbind(let binding): binding.vhost
        case .setPolicy(let policy): policy.vhost
        default: nil
        }
    }
}

extension SideEffects {
    fileprivate mutating func add(_ cautions: [Caution], ofPlanFor queue: QueueID) {
        planWarnings += cautions.sentences
        if !cautions.isEmpty { cautionsByQueue[queue, default: []] += cautions }
    }

    /// Adds what the user is told about a move.
    package mutating func add(_ plan: MovePlan) {
        let notice = MoveNotice(plan)
        add(notice.cautions, ofPlanFor: plan.order.from)
        planDestinations += notice.destinations
        planDetails += notice.details
        planHarms += notice.harms
        if plan.limitsUnsavedMessages, !notice.warnings.isEmpty || !notice.harms.isEmpty { risksUnsavedMessages = true }

    }

    /// Whether these side effects already report the problem that an audit finding describes, in which case the less
    /// precise finding is left out.
    fileprivate func alreadyReports(_ finding: Finding) -> Bool {
        let subject = finding.subject.id
        if finding.rule == .dropHead, overflows[subject] != nil { return true }
        return warnings.contains { warning, names in
            switch (finding.rule, warning) {
            case (.deadLetterMissing, .deadLettersLost), (.brokenAlternate, .alternateLost),
                (.shovelWithoutTarget, .shovelDrops),
                (.shovelWithoutTarget, .shovelStalls), (.shovelWithoutTarget, .shovelRedeclares):
                names.contains(subject.name)
            case (.dropHead, .newLoss(let loss)):
                [.dropsBeyondMessages, .dropsBeyondBytes].contains(loss.kind) && names.contains(subject.name)
            case (.deliveryLimit, .newLoss(let loss)): loss.kind == .dropsAfterFailures && names.contains(subject.name)
            default: false
            }
        }
    }
}
