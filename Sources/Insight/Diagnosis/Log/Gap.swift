import WarrenBasics
package import WarrenManagementModel
import WarrenTopology

/// Something that was not checked, so that a problem there would not show.
///
/// ``isEssential`` decides which gaps make the health unknown. `BlindSpotTests` replays real answers with one faulty
/// request at a time.
package enum Gap: Hashable, Sendable, Codable {
    /// Numbers of queues by the name of their virtual host.
    package typealias Queues = [String: Int]

    /// The first answers have not all arrived.
    case notRead
    case failed(Source, reason: String)
    /// The broker has not sent these lists in time.
    case overdue([Source])
    /// The broker repeats an old answer for this list.
    case repeated(Source)
    /// The objects of this list come without their statistics, although those are switched on.
    case withoutFigures(Source)
    /// The broker has not supplied its samples of suspicious objects in this list, and Warren's own are too few yet.
    case pastUnknown(Source)
    /// The broker counts new connections all the time, but no list shows whose they are.
    case visitorsUnknown
    /// These queues are listed without their message counts.
    case depthsUnknown(Queues)
    /// The lists do not say enough about these queues, and the broker refuses to show them alone.
    case progressUnknown(Queues)
    /// Requests for single queues or clients have failed lately.
    case detailsFailed(reason: String)
    /// Some clients or nodes may have a problem, and are still to be read one by one.
    case clientsUnread
    /// The nodes are listed without their alarms.
    case alarmsUnknown
    /// The broker has not answered its health checks, or a closed port must be tried again.
    case healthUnread
    /// No recent answer tells the state of these nodes.
    case nodesUnknown([String])
    /// It is not known whether the nodes reach each other, because the broker's responses are held up by a node that it
    /// does not name.
    case linksUnknown
    case statisticsOff
    /// The metrics cannot replace the statistics.
    case metricsUnusable(reason: String)
    /// The figures come from the metrics, which do not show the connection of a channel.
    case clientsUntraceable
    /// The list costs the broker so much that it is read rarely. The times are in seconds.
    case rationed(Source, age: Int, interval: Int)
    /// The user has no permission in these virtual hosts.
    case closedVhosts([String])
    /// The user sees only its own connections and channels.
    case otherUsersClients
    /// The user cannot see whether there are other virtual hosts than its own.
    case otherVhosts
    /// The user may not list the nodes. Their alarms come from the health check.
    case nodesHidden
    /// The broker shows a low disk only in the state of its connections, and the user sees none.
    case diskUnknown
    /// The broker lists only its leader and the followers that are connected.
    case lostFollowers
    /// These queues look suspicious and have yet to be read individually.
    case suspectsUnread(Queues)
    /// These queues have had messages for as long as they were observed, which is too short to judge their consumers.
    /// `ids` is nil in recordings from before version 0.4.
    case observedBriefly(Queues, ids: [QueueID]?)
    /// The history of these queues does not show whether their messages are within the user's limit.
    case waitUnknown([QueueID])
    /// These queues have kept returning to one level above 0 for longer than the user's limit.
    case jobMayHang([QueueID])
    /// These queues have not been empty within the user's limit, and nothing suggests that a message has stayed.
    case waitUnproven([QueueID])
    /// Messages wait in these queues, no history is available, and none was finished in the short time since the start.
    case progressUnseen([QueueID])
    /// These queues have scheduled messages and a TTL or an expiry, and the broker does not say when they are due.
    case dueTimesUnknown([QueueID])
    /// A node has failed, and the broker does not count the publishers of these queues, such as MQTT clients.
    case returnUnseen([QueueID])
    /// These streams have readers that do not use the stream protocol, and so report no offset.
    case readersUnmeasured([QueueID])
    /// These patterns of wait limits match no queue.
    case unusedLimits([String])
    /// These objects look suspicious, and were not observed for long enough to tell whether they have a problem.
    case undecided([BrokerObject])
    /// These queues have consumers whose deliveries the broker does not count.
    case deliveriesNotCounted(Queues)
    /// A node has just left or joined, so the counters of these queues cannot prove a loss yet.
    case countersUnsettled(Queues)
    /// There are signs that publishes reach no exchange, but the broker's counters cannot prove it.
    case publishesUnaccounted(reason: String)
    /// The messages of these queues cannot be added up for another reason.
    case notCounted(Queues, BalanceSheet.Obstacle)
    /// The default exchange counts messages as dropped that may be direct replies.
    case directReplies(vhosts: [String])
    /// The destinations of these running shovels are unknown, because the user may not read the shovels' definitions.
    case shovelTargetsUnknown([ObjectID])
    /// The old lines of the broker's log are still being read.
    case logNotRead
    /// The broker's log cannot be followed now.
    case refusalsUnknown(reason: String)

    private static let essentialLists: Set<Source> = [.overview, .nodes, .alarms, .vhosts, .queues, .settings]

    /// Whether the gap is temporary, and goes away as soon as the broker has answered.
    package var isInProgress: Bool {
        switch self {
        case .notRead, .suspectsUnread, .clientsUnread, .overdue, .repeated(.queues), .depthsUnknown: true
        case .healthUnread, .progressUnseen, .logNotRead: true
        default: false
        }
    }

    /// Whether the gap exists only because the first responses about the queues have not arrived yet.
    var awaitsFirstResponses: Bool {
        switch self {
        case .notRead, .suspectsUnread, .logNotRead: true
        default: false
        }
    }

    /// Whether it hides the alarms, or the depth or the progress of queues. The broker's health is then unknown.
    package var isEssential: Bool {
        switch self {
        case .failed(let source, _), .repeated(let source): Self.essentialLists.contains(source)
        case .rationed(let source, let age, let interval):
            source == .queues && Seconds(max(age, interval)) > Timeline<Int>.maxGap
        case .overdue(let sources): !Self.essentialLists.isDisjoint(with: sources)
        case .notRead, .alarmsUnknown, .nodesUnknown, .linksUnknown, .statisticsOff, .closedVhosts, .otherVhosts,
            .suspectsUnread, .depthsUnknown, .progressUnknown, .waitUnknown, .jobMayHang:
            true
        default: false
        }
    }

    /// Whether a user with more rights would not have this gap. For a failed request, its error says so instead.
    package var isAboutRights: Bool {
        switch self {
        case .closedVhosts, .otherVhosts, .otherUsersClients, .nodesHidden, .shovelTargetsUnknown:
            true
        default: false
        }
    }

    /// How to get what is missing, as a clause; nil if the ``reason`` says so, or if nothing can be done.
    package var advice: String? {
        switch self {
        case .closedVhosts: "give the user a permission there, or choose another vhost with --vhost"
        case .otherVhosts: "choose a vhost with --vhost, or give the user that tag"
        case .progressUnknown: "check that a proxy passes requests for /api/queues/VHOST/NAME"
        case .statisticsOff:
            "make the Prometheus metrics of all nodes available, or check management_agent.disable_metrics_collector, "
                + "management.disable_stats and management.rates_mode"
        case .waitUnknown: "observe for longer, or lower the limit"
        case .jobMayHang: "check whether a consumer holds a message that it does not finish"
        case .progressUnseen: "observe for at least \(Standstill.minTime.asAge)"
        case .repeated: "check the broker's load and management.db_cache_multiplier"
        case .alarmsUnknown, .depthsUnknown: "this is temporary if a node is starting or overloaded"
        default: nil
        }
    }

    /// What was not checked.
    package var subject: String {
        switch self {
        case .notRead: "queues and clients"
        case .failed(let source, _), .repeated(let source), .withoutFigures(let source): source.rawValue
        case .depthsUnknown(let queues): "the messages of \(queues.countText)"
        case .progressUnknown(let queues): "the progress of \(queues.countText)"
        case .pastUnknown(let source): "the last minutes of some \(source.rawValue)"
        case .waitUnknown(let ids), .waitUnproven(let ids), .jobMayHang(let ids):
            "the wait limit of \(ids.map(\.name).listed)"
        case .progressUnseen(let ids): "the progress of \(ids.map(\.name).listed)"
        case .dueTimesUnknown(let ids): "whether the scheduled messages of \(ids.map(\.name).listed) expire"
        case .returnUnseen(let ids): "whether the publishers of \(ids.map(\.name).listed) are back"
        case .readersUnmeasured(let ids): "whether the readers of \(ids.map(\.name).listed) keep up"
        case .healthUnread: "whether the nodes accept new clients"
        case .unusedLimits(let patterns): "the wait limit for \(patterns.listed)"
        case .visitorsUnknown: "short-lived connections"
        case .otherVhosts: "other vhosts"
        case .logNotRead, .refusalsUnknown: "refused clients"
        case .nodesHidden: "nodes, except for their alarms"
        case .diskUnknown: "disk space"
        case .lostFollowers: "followers that were lost earlier"
        case .overdue(let sources): sources.map(\.rawValue).listed
        case .detailsFailed: "some queues or clients"
        case .clientsUnread: "some clients or nodes"
        case .alarmsUnknown: "alarms"
        case .nodesUnknown(let names): names.listed
        case .linksUnknown: "the links between the nodes"
        case .statisticsOff: "consumers and losses"
        case .metricsUnusable: "the Prometheus metrics"
        case .clientsUntraceable: "which client a channel belongs to"
        case .rationed(let source, let age, _): "the last \(Seconds(age).asAge) of \(source.rawValue)"
        case .closedVhosts(let names): names.count == 1 ? "vhost \(names[0])" : names.count.counting("vhost")
        case .otherUsersClients: "clients of other users"
        case .observedBriefly(_, let ids?): (ids.count == 1 ? "queue " : "queues ") + ids.map(\.name).listed
        case .suspectsUnread(let queues), .observedBriefly(let queues, nil): queues.countText
        case .undecided(let objects): objects.map { "\($0.type.rawValue) \($0.title)" }.listed
        case .publishesUnaccounted: "whether all publishes reach an exchange"
        case .deliveriesNotCounted(let queues), .countersUnsettled(let queues), .notCounted(let queues, _):
            "losses in \(queues.countText)"
        case .directReplies: "unroutable messages of the default exchange"
        case .shovelTargetsUnknown(let ids):
            (ids.count == 1 ? "the target of shovel " : "the targets of shovels ") + ids.map(\.name).listed
        }
    }

    /// Why it was not checked, as a clause without a capital letter or a full stop.
    package var reason: String {
        switch self {
        case .notRead: "they have not been read yet"
        case .failed(_, let reason), .detailsFailed(let reason), .metricsUnusable(let reason): reason
        case .clientsUntraceable: "the statistics are off, and the metrics do not show it"
        case .rationed(_, _, let interval):
            "the list is costly for the broker, so it is read every \(Seconds(interval).asAge)"
        case .overdue: "the broker has not answered in time"
        case .clientsUnread: "they are still being observed"
        case .alarmsUnknown: "the broker does not report them"
        case .nodesUnknown: "no recent response shows whether they are running"
        case .linksUnknown: "the broker is waiting for an unidentified node"
        case .statisticsOff: "the broker's message statistics are switched off or failing"
        case .closedVhosts: "the user has no permission there"
        case .publishesUnaccounted(let reason), .refusalsUnknown(let reason): reason
        case .logNotRead: "the broker's log is still being read"
        case .directReplies: "before 4.2, RabbitMQ counts direct replies as unroutable too"
        case .shovelTargetsUnknown: "the definition of a shovel requires the policymaker tag"
        case .otherUsersClients, .otherVhosts, .nodesHidden: "the user lacks the monitoring tag"
        case .repeated: "the broker repeats an old list"
        case .pastUnknown: "the broker has not supplied their history"
        case .waitUnknown: "the history does not show when the oldest message arrived"
        case .jobMayHang: "the queue keeps returning to the same level above 0, so a job may be hanging"
        case .waitUnproven: "the queue has not been empty in that time, so an old message may be among the newer ones"
        case .progressUnseen: "messages wait, none has been finished yet, and the broker keeps no history"
        case .dueTimesUnknown: "the broker does not report when they are due"
        case .returnUnseen: "a node has failed, and the broker does not count their messages"
        case .readersUnmeasured: "the broker reports the lag only of readers that use the stream protocol"
        case .healthUnread: "the health checks are not complete"
        case .unusedLimits: "no queue has such a name"
        case .visitorsUnknown: "the broker counts them, but does not show whose they are"
        case .withoutFigures, .depthsUnknown: "the broker lists them without statistics"
        case .progressUnknown: "the requests for these queues are refused"
        case .diskUnknown: "the broker reports a low disk only while a client is connected"
        case .lostFollowers: "the broker does not say how many it should have"
        case .suspectsUnread: "the history is still being read"
        case .observedBriefly: "observed too briefly to judge whether the messages are being finished"
        case .undecided: "observed too briefly to rule out a problem"
        case .notCounted(_, let obstacle): obstacle.reason
        case .countersUnsettled: BalanceSheet.Obstacle.nodeChange.reason
        case .deliveriesNotCounted: BalanceSheet.Obstacle.otherConsumers.reason
        }
    }

    /// The part of this gap that concerns one virtual host; nil if there is none.
    func narrowed(to vhost: String) -> Gap? {
        switch self {
        case .undecided(let objects):
            let objectsInVhost = objects.filter { $0.belongs(to: vhost) }
            return objectsInVhost.isEmpty ? nil : .undecided(objectsInVhost)
        case .closedVhosts(let names): return names.contains { $0.exact == vhost.exact } ? .closedVhosts([vhost]) : nil
        // This gap's text names no virtual host, so its list need not be narrowed.
        case .directReplies(let names): return names.contains { $0.exact == vhost.exact } ? self : nil
        case .shovelTargetsUnknown(let ids):
            let idsInVhost = ids.filter { $0.vhost.exact == vhost.exact }
            return idsInVhost.isEmpty ? nil : .shovelTargetsUnknown(idsInVhost)
        case .waitUnknown(let ids): return ids.narrowed(to: vhost).map(Gap.waitUnknown)
        case .waitUnproven(let ids): return ids.narrowed(to: vhost).map(Gap.waitUnproven)
        case .jobMayHang(let ids): return ids.narrowed(to: vhost).map(Gap.jobMayHang)
        case .progressUnseen(let ids): return ids.narrowed(to: vhost).map(Gap.progressUnseen)
        case .dueTimesUnknown(let ids): return ids.narrowed(to: vhost).map(Gap.dueTimesUnknown)
        case .returnUnseen(let ids): return ids.narrowed(to: vhost).map(Gap.returnUnseen)
        case .readersUnmeasured(let ids): return ids.narrowed(to: vhost).map(Gap.readersUnmeasured)
        case .publishesUnaccounted: return self
        case .healthUnread, .logNotRead, .refusalsUnknown: return self
        case .otherVhosts: return nil
        case .depthsUnknown(let queues): return queues[vhost].map { .depthsUnknown([vhost: $0]) }
        case .progressUnknown(let queues): return queues[vhost].map { .progressUnknown([vhost: $0]) }
        case .suspectsUnread(let queues): return queues[vhost].map { .suspectsUnread([vhost: $0]) }
        case .observedBriefly(let queues, let ids):
            guard let count = queues[vhost] else { return nil }
            return .observedBriefly([vhost: count], ids: ids?.filter { $0.vhost.exact == vhost.exact })
        case .deliveriesNotCounted(let queues): return queues[vhost].map { .deliveriesNotCounted([vhost: $0]) }
        case .countersUnsettled(let queues): return queues[vhost].map { .countersUnsettled([vhost: $0]) }
        case .notCounted(let queues, let obstacle): return queues[vhost].map { .notCounted([vhost: $0], obstacle) }
        case .notRead, .failed, .alarmsUnknown, .nodesUnknown, .linksUnknown, .statisticsOff, .otherUsersClients,
            .overdue, .detailsFailed, .clientsUnread, .repeated, .withoutFigures, .nodesHidden, .diskUnknown,
            .lostFollowers, .pastUnknown, .visitorsUnknown, .unusedLimits, .metricsUnusable, .clientsUntraceable,
            .rationed:
            return self
        }
    }

    /// Everything that was not checked. Until every list has been read once, the result is only ``notRead`` and the
    /// gaps for requests that the broker has not answered.
    static func all(_ facts: Facts) -> [Gap] {
        let requestGaps = ofRequests(facts)
        if Source.allCases.contains(where: facts.observed.awaitsFirstReading) { return [.notRead] + requestGaps }
        return requestGaps + ofAccess(facts) + ofObservation(facts) + ofMissingSamples(facts) + ofCounters(facts)
    }

    /// The gaps for the lists, objects and nodes about which the broker has not answered.
    private static func ofRequests(_ facts: Facts) -> [Gap] {
        let observed = facts.observed
        var gaps = Source.allCases.compactMap { source -> Gap? in
            if source == .nodes, observed.usesAlarmCheck { return .nodesHidden }
            if let reason = observed.failures[source] { return .failed(source, reason: reason) }
            return observed.repeats.isOutdated(source) ? .repeated(source) : nil
        }
        let unknownNodes = observed.nodes.filter { $0.state == .unknown }.map(\.name)
        if !unknownNodes.isEmpty { gaps.append(.nodesUnknown(unknownNodes)) }
        let isWaitingForUnknownNode = observed.nodes.contains { $0.isWaiting == true }
        if isWaitingForUnknownNode { gaps.append(.linksUnknown) }
        if observed.health.isIncomplete, observed.contactFailure == nil { gaps.append(.healthUnread) }
        if !observed.overdue.isEmpty { gaps.append(.overdue(observed.overdue)) }
        for source in Source.allCases {
            guard let interval = observed.rationed[source], let readAt = observed.readAt[source] else { continue }
            gaps.append(.rationed(source, age: Int(facts.now - readAt), interval: interval))
        }
        if let failure = observed.detailFailure, facts.now - failure.at < facts.periods.long {
            gaps.append(.detailsFailed(reason: failure.reason))
        }
        if let gap = ClientRefused.gap(facts) { gaps.append(gap) }
        return gaps
    }

    /// The gaps for what the broker does not report, or does not show to this user.
    private static func ofAccess(_ facts: Facts) -> [Gap] {
        let observed = facts.observed
        var gaps: [Gap] = []
        let hasNodeWithoutAlarmData = observed.nodes.contains { $0.state.isServing && $0.alarms == nil }
        // If the nodes could not be listed at all, that failure is a gap of its own.
        if hasNodeWithoutAlarmData, observed.failures[.nodes] == nil {
            if !observed.traits.has(.lowDiskRefusesPublishes) {
                gaps.append(.alarmsUnknown)
            } else if observed.nodes.allSatisfy({ $0.alarms == nil }) {
                gaps.append(.diskUnknown)
            }
        }
        if observed.traits.has(.singleLeader) { gaps.append(.lostFollowers) }
        gaps += facts.hasCounters ? ofMissingFigures(facts) : [.statisticsOff]
        if let reason = observed.overview?.metricsProblem { gaps.append(.metricsUnusable(reason: reason)) }
        if observed.overview?.counterSource != nil { gaps.append(.clientsUntraceable) }
        let closedVhosts = observed.vhosts.values.filter(\.info.isClosed).map(\.info.name).sorted()
        if !closedVhosts.isEmpty { gaps.append(.closedVhosts(closedVhosts)) }
        if !observed.seesAllClients { gaps += [.otherUsersClients, .otherVhosts] }
        return gaps
    }

    /// The gaps for the objects that lack their figures although the broker keeps statistics.
    private static func ofMissingFigures(_ facts: Facts) -> [Gap] {
        let observed = facts.observed
        var gaps: [Gap] = []
        let queuesWithoutDepth = observed.queues.withoutDepth(at: facts.now, grace: facts.periods.trend)
        if !queuesWithoutDepth.isEmpty { gaps.append(.depthsUnknown(Queues(queuesWithoutDepth))) }
        let refusedQueues = observed.queues.records.filter { _, record in
            // A queue that has just been deleted is refused too, but then leaves the list.
            guard let since = record.refusedSince, (observed.readAt[.queues] ?? 0) - since >= facts.lag else {
                return false
            }
            let hasUnknownConsumers = observed.lacksConsumers && record.consumerCount != 0
            let needsOwnAnswer = observed.isScreened || hasUnknownConsumers
            return needsOwnAnswer && (record.latest?.total ?? 0) > 0
        }
        if !refusedQueues.isEmpty { gaps.append(.progressUnknown(Queues(Array(refusedQueues.keys)))) }
        // RabbitMQ leaves out the counters of idle objects, so their absence counts only if there is traffic.
        guard facts.queues.contains(where: { $0.published.rises(over: facts.periods.recent) }) else { return gaps }
        let lists: [(source: Source, haveFigures: [Bool])] = [
            (.overview, [observed.overview?.messageStats.publish != nil]),
            (.vhosts, observed.vhosts.values.map { $0.history.last != nil }),
            (.exchanges, observed.exchanges.values.map { $0.info.publishIn != nil }),
            (.connections, observed.clients.connections.values.map { $0.info.channels != nil || $0.info.sent != nil }),
            (.channels, observed.clients.channels.values.map(\.info.hasFigures)),
        ]
        return gaps + listsWithNone(lists).map(Gap.withoutFigures)
    }

    /// The gaps for the objects that have not been read yet, or not for long enough.
    private static func ofObservation(_ facts: Facts) -> [Gap] {
        let observed = facts.observed
        var gaps: [Gap] = []
        let unreadSuspects = facts.suspects.filter { $0.isUnread && $0.isUrgent }
        if !unreadSuspects.isEmpty { gaps.append(.suspectsUnread(Queues(unreadSuspects.map(\.id)))) }
        let awaitsList = facts.doubts.contains { $0.awaitsReadings(observed) }
        if awaitsList || facts.clientQuestions.contains(where: \.isUrgent) { gaps.append(.clientsUnread) }
        // An object that is already part of a warning or a critical problem is not reported as undecided too.
        let undecidedObjects = Set(facts.doubts.map(\.subject)).subtracting(facts.troubledObjects)
        if !undecidedObjects.isEmpty { gaps.append(.undecided(undecidedObjects.sorted { $0.id < $1.id })) }
        if ConnectionChurn.hasUnseenVisitors(facts) { gaps.append(.visitorsUnknown) }
        gaps += WaitLimitExceeded.gaps(facts, except: Set(unreadSuspects.map(\.id)))
        let unusedPatterns = facts.waitLimits.unusedPatterns(in: observed.queues)
        if !unusedPatterns.isEmpty { gaps.append(.unusedLimits(unusedPatterns)) }
        let motionlessQueues = facts.queues.filter(\.awaitsFirstProgress).map(\.id)
        if !motionlessQueues.isEmpty { gaps.append(.progressUnseen(motionlessQueues)) }
        let brieflyObservedQueues = facts.queues.filter { $0.isObservedTooBriefly && !$0.awaitsFirstProgress }.map(\.id)
        if !brieflyObservedQueues.isEmpty {
            gaps.append(.observedBriefly(Queues(brieflyObservedQueues), ids: brieflyObservedQueues))
        }
        return gaps
    }

    /// The gaps for the histories that the broker should have supplied. They close once Warren has its own.
    private static func ofMissingSamples(_ facts: Facts) -> [Gap] {
        let observed = facts.observed
        guard observed.keepsSamples, facts.hasCounters, facts.observedFor < facts.periods.long else {
            return []
        }
        // A single object may have none because it is new or has just closed.
        return listsWithNone([
            (.queues, observed.queues.records.values.filter(\.hasPast).map { !$0.lacksSamples }),
            (.channels, observed.clients.channels.values.filter(\.hasPast).map { !$0.lacksSamples }),
            (.vhosts, observed.vhosts.values.filter(\.hasPast).map { !$0.lacksSamples }),
        ]).map(Gap.pastUnknown)
    }

    /// The lists that have objects, of which none has the figures in question.
    private static func listsWithNone(_ lists: [(source: Source, haveFigures: [Bool])]) -> [Source] {
        lists.filter { !$0.haveFigures.isEmpty && !$0.haveFigures.contains(true) }.map(\.source)
    }

    /// The gaps for the losses that the broker's figures cannot show.
    private static func ofCounters(_ facts: Facts) -> [Gap] {
        let observed = facts.observed
        var gaps: [Gap] = []
        for obstacle in BalanceSheet.Obstacle.allCases {
            guard let queues = facts.uncountedQueues[obstacle] else { continue }
            switch obstacle {
            // That is a gap of its own.
            case .noStatistics: break
            case .otherConsumers: gaps.append(.deliveriesNotCounted(queues))
            case .nodeChange: gaps.append(.countersUnsettled(queues))
            case .otherPublishers, .deadLetterRoute, .brief, .unread: gaps.append(.notCounted(queues, obstacle))
            }
        }
        let undatedQueues = facts.queues.filter(\.mayExpireBeforeUnknownTime).map(\.id)
        if !undatedQueues.isEmpty { gaps.append(.dueTimesUnknown(undatedQueues)) }
        if !facts.unseenReturns.isEmpty { gaps.append(.returnUnseen(facts.unseenReturns)) }
        let shovels = observed.forwarding.shovels.filter(\.value.hidesItsTarget).keys.sorted()
        if !shovels.isEmpty { gaps.append(.shovelTargetsUnknown(shovels)) }
        gaps += [MissingExchange.gap(facts), StreamLag.gap(facts)].compactMap { $0 }
        if !facts.vhostsWithReplies.isEmpty {
            gaps.append(.directReplies(vhosts: facts.vhostsWithReplies.map(\.wrappedValue).sorted()))
        }
        return gaps
    }
}

extension BrokerObject {
    /// Whether this object is the named virtual host, or is in it. An object without a virtual host, such as a user,
    /// belongs to all of them.
    fileprivate func belongs(to name: String) -> Bool {
        if type == .vhost { return self.name.exact == name.exact }
        return vhost.isEmpty || vhost.exact == name.exact
    }
}

extension [QueueID] {
    /// The queues of one virtual host; nil if it has none.
    fileprivate func narrowed(to vhost: String) -> [QueueID]? {
        let ids = filter { $0.vhost.exact == vhost.exact }
        return ids.isEmpty ? nil : ids
    }
}

extension Gap.Queues {
    fileprivate init(_ ids: [QueueID]) { self.init(ids.map { ($0.vhost, 1) }, uniquingKeysWith: +) }

    /// The total over all virtual hosts: "3 queues".
    fileprivate var countText: String { values.reduce(0, &+).counting("queue") }
}

extension QueueFacts {
    fileprivate var mayExpireBeforeUnknownTime: Bool {
        guard latest.scheduled > 0, longestDelay == nil else { return false }
        let mayQueueExpire = rules.expires != nil && !hasConsumers
        return rules.messageTTL != nil || mayQueueExpire
    }

    /// Whether its messages may be stuck, but only a longer observation can show that.
    fileprivate var isObservedTooBriefly: Bool {
        guard role == .work, !facts.troubledObjects.contains(object) else { return false }
        // On RabbitMQ, wait until the queue's stored samples have been requested, because they may settle the question.
        guard record.hasPast || !facts.observed.keepsSamples else { return false }
        // Consumers that have not finished a job yet may be stuck, or may just have long jobs.
        if isOnFirstJobs, !holdsScheduledTasks, history.stalledFor >= facts.patience { return true }
        let isTooShortForTrend = history.span < facts.scaled(BacklogGrowth.minTime)
        return isTooShortForTrend && history.rows.allSatisfy { $0.value.total > 0 }
    }
}
