import ManagementModel
import MessagesModel
import Monitor
import Policy

/// Something about a queue that deserves attention.
enum QueueFinding: Hashable, Sendable {
    /// Its state says that it does not serve clients.
    case down(state: String)
    /// It is full, or its messages expire.
    case discards(Discard)
    /// Deliveries are unacknowledged and no acks arrive. `limit`: the consumers' prefetch, if known. `consumer`: its
    /// client, if there is only one. `quiet`: how long no ack has been seen.
    case stalled(unacked: Int, limit: Int?, consumer: String?, quiet: Duration)
    /// Messages are ready and there is no consumer.
    case noConsumer(ready: Int)
    /// Members of a quorum queue, of this many, do not keep up with the leader.
    case lagging([MemberLag], members: Int)
    /// Dead letters of a quorum queue are not confirmed behind its dead-letter exchange.
    case deadLetters(count: Int, target: String)
    /// Returned messages of a quorum queue wait for their retry.
    case retrying(count: Int)
    /// Messages wait until they expire and are dead-lettered: the queue needs no consumer.
    case delays(Delay)
    /// Messages wait for an MQTT client that is not connected. `expires`: how long its session lasts without it.
    case sleeps(client: String, ready: Int, expires: Duration?)
    /// It collects the broker's log and has no consumer. `isLimited`: it drops old lines.
    case collectsLog(isLimited: Bool)
    /// More messages are published than consumed. `fullIn`: the time until a declared length limit is reached at this
    /// rate.
    case growing(perSecond: Double, limit: Int?, fullIn: Duration?, hasConsumers: Bool)
    /// More messages are consumed than published. `emptyIn`: the time until the queue is empty.
    case draining(perSecond: Double, emptyIn: Duration)
    /// It is a classic queue with mirrors.
    case mirrored

    /// How much it matters.
    enum Severity: Int, Comparable {
        case notice, warning, critical

        static func < (left: Severity, right: Severity) -> Bool { left.rawValue < right.rawValue }
    }

    var severity: Severity {
        switch self {
        case .down: .critical
        case .discards(let discard): discard.severity
        case .collectsLog(let isLimited): isLimited ? .notice : .warning
        case .stalled, .noConsumer, .lagging, .deadLetters: .warning
        case .growing(_, _, let fullIn, _): fullIn.map { $0 < .seconds(600) } == true ? .warning : .notice
        case .delays, .sleeps, .retrying, .draining, .mirrored: .notice
        }
    }

    /// Samples without an ack after which a queue counts as stalled.
    static let stalledSamples = 3
    /// Minimum and maximum number of samples for a trend.
    private static let trendSamples = 4...30
    /// The smallest change per second that counts as a trend.
    private static let leastTrend = 0.5

    /// All findings about one queue, the most serious first.
    static func all(
        of queue: QueueInfo, limit: UnackedLimit?, seen points: Ring<QueuePoint>, replicas: [ReplicaStatus] = [],
        in context: QueueContext? = nil
    ) -> [QueueFinding] {
        // A tail holds its deliveries while the user reads a message.
        if queue.name.hasPrefix(TailOrder.queuePrefix) { return [] }
        var findings: [QueueFinding] = []
        if let state = queue.state, !QueueRow.worksInState(state) { findings.append(.down(state: state)) }
        if let stalled = stalled(queue, limit, points) { findings.append(stalled) }
        let collectsLog = context?.logQueues.contains(queue.id) == true
        let isLossy = collectsLog || context?.isMarkedLossy(queue.name) == true
        let discard = Discard(queue, seen: points, isIntended: isLossy) { context?.missingDeadLetterTarget(queue) }
        if let discard, discard.perSecond != nil { findings.append(.discards(discard)) }
        let lags = MemberLag.all(replicas)
        if !lags.isEmpty { findings.append(.lagging(lags, members: replicas.count)) }
        if queue.hasDeadLetterBacklog, let count = queue.messagesDeadLettered {
            findings.append(.deadLetters(count: count, target: queue.deadLetterTarget))
        }
        let purpose = queue.consumers == 0 ? purpose(queue, points, collectsLog: collectsLog) : nil
        let rules = QueueRules(queue)
        let isBuffer = isLossy && (rules.limitsLength || rules.messageTTL != nil)
        if let purpose {
            findings.append(purpose)
        } else if queue.consumers == 0, !queue.isStream, !isBuffer, let ready = queue.messagesReady,
            ready > 0
        {
            findings.append(.noConsumer(ready: ready))
        }
        if let discard, discard.perSecond == nil { findings.append(.discards(discard)) }
        // A stream keeps messages that were read, and other queues are meant to keep them. So their growth says nothing
        // about consumers.
        if !queue.isStream, purpose == nil, let trend = trend(queue, points, limit: isLossy ? nil : rules.maxLength) {
            findings.append(trend)
        }
        if let count = queue.messagesDelayed, count > 0 { findings.append(.retrying(count: count)) }
        if queue.mirrors?.isEmpty == false { findings.append(.mirrored) }
        return findings.sorted { $0.severity > $1.severity }
    }

    /// Why a queue is meant to have no consumer now; nil if no reason is known.
    private static func purpose(_ queue: QueueInfo, _ points: Ring<QueuePoint>, collectsLog: Bool) -> QueueFinding? {
        let rules = QueueRules(queue)
        if collectsLog { return .collectsLog(isLimited: rules.limitsLength || rules.messageTTL != nil) }
        if let client = queue.mqttClient, let ready = queue.messagesReady {
            return .sleeps(client: client, ready: ready, expires: rules.expires.map { .milliseconds($0) })
        }
        // A queue that had consumers is not a delay queue: its consumers have left.
        let hadConsumers = points.contains { ($0.deliver ?? 0) > 0 || ($0.ack ?? 0) > 0 }
        return hadConsumers ? nil : Delay(queue).map(QueueFinding.delays)
    }

    /// The queue is stalled if the limit is reached and there was no ack for three samples. If the limit is unknown:
    /// messages are ready, deliveries are unacknowledged, and for three samples nothing was delivered or acknowledged,
    /// which only full prefetches explain.
    private static func stalled(
        _ queue: QueueInfo, _ limit: UnackedLimit?, _ points: Ring<QueuePoint>
    ) -> QueueFinding? {
        guard let unacked = queue.messagesUnacknowledged, unacked > 0, queue.consumers != 0 else { return nil }
        // The samples that LavinMQ keeps of a queue have rates, but no counts.
        let recent = points.lazy.filter { !$0.hasOnlyCounts && $0.unacknowledged != nil }.suffix(stalledSamples)
        guard recent.count == stalledSamples else { return nil }
        // Without rates (`rates_mode = none`, `disable_stats`) it is unknown whether anything is acknowledged.
        guard recent.contains(where: { $0.ack != nil || $0.deliver != nil }) else { return nil }
        let nothingAcked = recent.allSatisfy { ($0.ack ?? 0) == 0 && ($0.unacknowledged ?? 0) > 0 }
        guard nothingAcked else { return nil }
        // A consumer that returns its messages for a retry sends no acks either, but it gets new deliveries.
        if queue.messagesDelayed ?? 0 > 0, recent.last?.deliver ?? 0 > 0 { return nil }
        var known: Int?
        switch limit {
        case .unlimited?: return nil
        case .messages(let most)?:
            guard most > 0, unacked >= most else { return nil }
            // Beyond the limit, a client that is no consumer holds some, as after `basic.get`. It may hold all of them.
            guard unacked == most || queue.messagesReady != 0 else { return nil }
            known = most
        case nil:
            guard (queue.messagesReady ?? 0) > 0, recent.allSatisfy({ ($0.deliver ?? 0) == 0 }) else { return nil }
        }
        let quiet = both(points.last?.time, points.lastAckTime).map { $0 - $1 } ?? .zero
        let active = queue.consumerDetails?.filter { $0.active != false }
        let consumer = active?.count == 1 ? active?.first?.title : nil
        return .stalled(unacked: known ?? unacked, limit: known, consumer: consumer, quiet: quiet)
    }

    private static func trend(_ queue: QueueInfo, _ points: Ring<QueuePoint>, limit: Int?) -> QueueFinding? {
        // The samples that LavinMQ keeps of a queue have rates, but no counts.
        let recent = points.suffix(trendSamples.upperBound).drop { $0.ready == nil }
        guard recent.count >= trendSamples.lowerBound, let first = recent.first, let last = recent.last,
            let (was, now) = both(first.ready, last.ready), last.time > first.time
        else { return nil }
        // A change that has stopped is not a trend: the queue may have been filled all at once.
        guard recent.suffix(stalledSamples).first?.ready != last.ready else { return nil }
        let perSecond = (now - was) / ((last.time - first.time) / .seconds(1))
        let rises = zip(recent, recent.dropFirst()).allSatisfy { ($0.ready ?? 0) <= ($1.ready ?? 0) }
        let falls = zip(recent, recent.dropFirst()).allSatisfy { ($0.ready ?? 0) >= ($1.ready ?? 0) }
        if rises, perSecond >= leastTrend {
            // Delayed messages and dead letters count toward the limit.
            let fullIn = limit.map { Duration.seconds(max(0, (Double($0) - now - Double(queue.heldBack)) / perSecond)) }
            return .growing(perSecond: perSecond, limit: limit, fullIn: fullIn, hasConsumers: queue.consumers != 0)
        }
        // Messages that are delayed leave the ready ones, but they come back.
        if falls, perSecond <= -leastTrend, queue.heldBack == 0 {
            return .draining(perSecond: perSecond, emptyIn: .seconds(now / -perSecond))
        }
        return nil
    }

    /// One sentence for a person.
    var sentence: String {
        switch self {
        case .down(let state):
            return state == "minority"
                ? "In a minority: unavailable until a majority of its members is back."
                : "The queue is \(state): unavailable until its node or a majority of its members is back."
        case .discards(let discard): return discard.sentence
        case .sleeps(let client, let ready, let expires):
            let end = expires.map { " Its session ends after \(Figures.age($0)) without it." } ?? ""
            return "MQTT client \(client) is not connected; its session keeps \(Figures.messages(ready)).\(end)"
        case .collectsLog(let isLimited):
            return "Collects the broker's log\(isLimited ? "" : " without a consumer or a limit"). "
                + "Each request of this console may add a line."
        case .stalled(let unacked, let limit, let consumer, let quiet):
            let held =
                limit.map { "Prefetch \(Figures.exact($0)) is full" }
                ?? "\(Figures.exact(unacked)) deliveries are unacked"
            let who = consumer ?? "a consumer"
            return "\(held), no ack for \(Figures.age(quiet)). Blocked until \(who) acks or disconnects."
        case .noConsumer(let ready):
            return "\(Figures.exact(ready)) ready, but no consumer is attached."
        case .lagging(let lags, let members): return MemberLag.sentence(lags, members: members)
        case .deadLetters(let count, let target):
            return "\(Figures.messages(count)) dead-lettered, but not confirmed behind \(target). "
                + "Check that it exists and routes to queues that accept them."
        case .retrying(let count):
            return "\(Figures.messages(count)) delayed for a retry; no consumer gets them before their time."
        case .delays(let delay):
            return
                "A delay queue, no consumer needed: messages wait \(Figures.age(delay.time)), then go to \(delay.target)."
        case .growing(let perSecond, let limit, let fullIn, let hasConsumers):
            let pace = "Growing by \(Figures.rate(perSecond))/s" + (hasConsumers ? ": consumers can't keep up." : ".")
            guard let (limit, fullIn) = both(limit, fullIn) else { return pace }
            return pace + " It reaches its limit of \(Figures.exact(limit)) in \(Figures.age(fullIn))."
        case .draining(let perSecond, let emptyIn):
            return "Draining by \(Figures.rate(-perSecond))/s; empty in about \(Figures.age(emptyIn))."
        case .mirrored: return "Mirrored classic queues are deprecated: use a quorum queue."
        }
    }
}

/// How long messages wait in a delay queue, and where they are dead-lettered. Such a queue has a time to live and a
/// dead-letter exchange, from its arguments or its policies.
struct Delay: Hashable, Sendable {
    let time: Duration
    /// The destination as text.
    let target: String

    /// Nil if the queue is no delay queue.
    init?(_ queue: QueueInfo) {
        let rules = QueueRules(queue)
        guard let time = rules.messageTTL, let exchange = rules.deadLetterExchange else { return nil }
        self.time = .milliseconds(time)
        target =
            exchange.isEmpty
            ? rules.deadLetterKey.map { "queue \($0)" } ?? "the queue named by their routing key"
            : "exchange \(exchange)"
    }
}

extension QueueInfo {
    /// Whether it is a stream: its messages stay, read or not.
    var isStream: Bool { self.type == "stream" }

    /// The count of a stream in words. RabbitMQ, whose streams have members, counts each stored offset as a message
    /// too.
    func streamCount(_ count: Int) -> String {
        (self.members == nil || count == 0 ? "" : "up to ") + Figures.messages(count)
    }
}

/// Both values; nil if one is missing.
func both<First, Second>(_ first: First?, _ second: Second?) -> (First, Second)? {
    guard let first, let second else { return nil }
    return (first, second)
}
