import ManagementModel
import Monitor
import Policy

/// Messages that a queue does not keep for its consumers: it is full, or they expire.
struct Discard: Hashable, Sendable {
    enum Cause: Hashable, Sendable {
        /// The queue is at this limit: "50,000", "1.0G".
        case full(String)
        /// Messages outlive the queue's time to live, or with nil their own.
        case expiry(Duration?)
    }

    enum Fate: Hashable, Sendable {
        /// `missing` names a dead-letter target that is set and does not exist.
        case dropped(missing: String?)
        case deadLettered(to: String)
        case refused
    }

    let cause: Cause
    let fate: Fate
    /// Nil for a full queue into which no publishes are seen. RabbitMQ counts neither dead letters nor MQTT messages.
    let perSecond: Double?
    /// Whether the queue is meant to lose messages.
    let isIntended: Bool

    /// Whether messages are being lost now.
    var isLoss: Bool { if case .dropped = fate { perSecond != nil && !isIntended } else { false } }

    /// Whether publishes are being refused now.
    var isRefusal: Bool { fate == .refused && perSecond != nil && !isIntended }

    var severity: QueueFinding.Severity {
        if isLoss { return .critical }
        if case .deadLettered = fate, perSecond == nil { return .notice }
        return isIntended ? .notice : .warning
    }

    /// Nil if the queue keeps all its messages, or dead-letters only the expired ones. `missingTarget` names the
    /// dead-letter target if it is known not to exist.
    init?(_ queue: QueueInfo, seen points: Ring<QueuePoint>, isIntended: Bool, missingTarget: () -> String?) {
        guard !queue.isStream, let ready = queue.messagesReady else { return nil }
        let rules = QueueRules(queue)
        let fill = Fill(queue, rules)
        guard ready > 0 || fill != nil || rules.messageTTL != nil else { return nil }
        let balance = Balance(queue, points)
        if let fill, let rate = fill.isAtLimit ? balance.meanRate : balance.steadyRate(share: 0.05) {
            (cause, perSecond) = (.full(fill.limit), rate)
        } else if let rate = balance.expiryRate(ready: ready, ttl: rules.messageTTL),
            rules.deadLetterExchange == nil || missingTarget() != nil
        {
            (cause, perSecond) = (.expiry(rules.messageTTL.map { .milliseconds($0) }), rate)
        } else if let fill, fill.isAtLimit, ready > 0 {
            (cause, perSecond) = (.full(fill.limit), nil)
        } else {
            return nil
        }
        self.isIntended = isIntended
        let missing = missingTarget()
        if case .full = cause, rules.refusesWhenFull {
            fate = .refused
        } else if rules.deadLetterExchange == nil || missing != nil {
            fate = .dropped(missing: missing)
        } else {
            fate = .deadLettered(to: queue.deadLetterTarget)
        }
    }

    /// No broker counts these messages for each queue, so the rate is derived and comes with "about".
    var sentence: String {
        let rate = perSecond.map { ", about \(Figures.rate($0))/s" }
        let (now, next, remark) =
            switch fate {
            case .dropped(let missing):
                (
                    "drops its oldest messages", "each new message drops the oldest",
                    missing.map { " Its dead-letter \($0) does not exist." } ?? " It has no dead-letter exchange."
                )
            case .deadLettered(let target):
                (
                    "dead-letters its oldest messages", "each new message dead-letters the oldest",
                    " They go to \(target)."
                )
            case .refused:
                ("refuses publishes", "new messages are refused", " Only publishers with confirms are told.")
            }
        let state =
            switch cause {
            case .full(let limit): "Full at \(limit): " + (rate.map { now + $0 } ?? next)
            case .expiry(let time):
                "Messages expire\(time.map { " after \(Figures.age($0))" } ?? "") and are dropped\(rate ?? "")"
            }
        return state + "." + (isIntended ? " This is intended." : remark)
    }
}

/// A length limit that a queue has reached, or nearly: a consumer may just have taken some messages.
private struct Fill {
    private static let nearShare = 0.9

    let limit: String
    /// Whether one more message would be too many.
    let isAtLimit: Bool

    init?(_ queue: QueueInfo, _ rules: QueueRules) {
        let ready = Double(queue.messagesReady ?? 0)
        var fills: [(limit: String, used: Double, next: Double, most: Double)] = []
        if let most = rules.maxLength {
            // Delayed messages and dead letters count toward the limit.
            fills.append((Figures.exact(most), ready + Double(queue.heldBack), 1, Double(most)))
        }
        if let most = rules.maxBytes, let bytes = queue.messageBytesReady, ready > 0 {
            fills.append((Figures.bytes(most), Double(bytes), Double(bytes) / ready, Double(most)))
        }
        let reached = fills.first { $0.used + $0.next > $0.most }
        guard let fill = reached ?? fills.first(where: { $0.used >= $0.most * Self.nearShare }) else { return nil }
        (limit, isAtLimit) = (fill.limit, reached != nil)
    }
}

/// The messages per second that a queue's figures do not account for: published, not delivered, and not ready either.
/// A refused publish counts as published.
///
/// RabbitMQ samples rates and counts at different moments, and a purge removes messages too. So one sample proves a
/// loss only in a queue that is at its limit.
private struct Balance {
    private static let steadySamples = 3
    private static let meanSamples = 5
    /// The smallest rate that counts, per second.
    private static let leastRate = 0.05

    private struct Sample {
        let missing: Double
        let published: Double
        /// The larger of the rates of publishes and deliveries: the noise grows with it.
        let traffic: Double
        let hasBrokersGrowth: Bool

        func loses(share: Double) -> Bool { missing > max(Balance.leastRate, traffic * share) }
    }

    private var samples: [Sample] = []
    private let hasConsumers: Bool

    init(_ queue: QueueInfo, _ points: Ring<QueuePoint>) {
        hasConsumers = queue.consumers != 0
        // RabbitMQ does not count deliveries over MQTT and AMQP 1.0.
        guard !hasConsumers || queue.messageStats?.deliverGet?.value ?? 0 > 0 else { return }
        let recent = Array(points.lazy.filter { !$0.hasOnlyCounts }.suffix(Self.meanSamples + 1))
        for place in recent.indices.suffix(Self.meanSamples) {
            if let sample = Self.sample(recent[place], after: place > 0 ? recent[place - 1] : nil) {
                samples.append(sample)
            } else {
                samples = []
            }
        }
    }

    private static func sample(_ point: QueuePoint, after before: QueuePoint?) -> Sample? {
        guard point.publish != nil || point.deliver != nil else { return nil }
        let (published, delivered) = (point.publish ?? 0, point.deliver ?? 0)
        var seen: Double?
        if let before, before.time < point.time, let (was, now) = both(before.ready, point.ready) {
            seen = (now - was) / ((point.time - before.time) / .seconds(1))
        }
        // Of two measures of growth, the larger one claims less loss. Without traffic Warren's own is not renewed.
        let isIdle = published == 0 && delivered == 0
        guard let growth = isIdle ? seen : [seen, point.readyGrowth].compactMap({ $0 }).max() else { return nil }
        return Sample(
            missing: published - delivered - growth, published: published, traffic: max(published, delivered),
            hasBrokersGrowth: point.readyGrowth != nil)
    }

    private static func mean(_ samples: some Collection<Sample>, _ figure: (Sample) -> Double) -> Double {
        samples.reduce(0) { $0 + figure($1) } / Double(max(1, samples.count))
    }

    /// The mean since the loss began. A slow publisher is not in every sample.
    var meanRate: Double? {
        let rate = Self.mean(samples.drop { !$0.loses(share: 0) }, \.missing)
        return rate > Self.leastRate ? rate : nil
    }

    /// The rate, if each of the last samples lacks more than a share of the traffic.
    func steadyRate(share: Double) -> Double? {
        let last = samples.suffix(Self.steadySamples)
        guard last.count == Self.steadySamples, last.allSatisfy({ $0.loses(share: share) }) else { return nil }
        return Self.mean(last, \.missing)
    }

    /// The rate at which messages expire. `ttl` is the queue's, milliseconds.
    func expiryRate(ready: Int, ttl: Int?) -> Double? {
        guard let ttl else {
            // Only the messages' own `expiration` explains it, which no figure shows. So the evidence must be strong.
            return ready > 0 && samples.last?.hasBrokersGrowth == true ? steadyRate(share: 0.2) : nil
        }
        // Consumers that leave nothing ready keep up, also if some of their deliveries are not counted.
        guard ready > 0 || !hasConsumers || ttl < 1_000 else { return nil }
        if let rate = steadyRate(share: 0.05) { return rate }
        // A queue that holds all that was published within its time to live is at its limit too.
        let (published, missing) = (Self.mean(samples, \.published), Self.mean(samples, \.missing))
        guard published > 0, Double(ready) + 1 >= 0.8 * published * Double(ttl) / 1_000, missing > published / 4,
            samples.count(where: { $0.loses(share: 0.05) }) >= min(2, samples.count)
        else { return nil }
        return missing
    }
}

extension MonitorState {
    /// The dead-letter target of a queue, if the loaded lists show that it does not exist: "exchange dlx".
    func missingDeadLetterTarget(of queue: QueueInfo) -> String? {
        let rules = QueueRules(queue)
        // Such a queue keeps its dead letters until the target exists.
        guard let exchange = rules.deadLetterExchange, !(rules.wantsAtLeastOnce && rules.refusesWhenFull) else {
            return nil
        }
        if !exchange.isEmpty {
            guard !exchanges.isStale, let page = exchanges.value, page.isWhole else { return nil }
            let id = ObjectID(vhost: queue.vhost, name: exchange)
            return page.items.contains { $0.id == id } ? nil : "exchange \(exchange)"
        }
        guard let key = rules.deadLetterKey, let page = queues.value, page.items.count == page.totalCount else {
            return nil
        }
        return page.items.contains { $0.id == QueueID(vhost: queue.vhost, name: key) } ? nil : "queue \(key)"
    }
}
