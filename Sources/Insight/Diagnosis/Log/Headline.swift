import WarrenBasics
import WarrenManagementModel

extension Problem {
    /// The most columns that a ``headline`` takes. The overview has room for that beside a name of 40 characters.
    package static let maxHeadlineWidth = 25
    /// The most columns that a ``Cause/figure`` takes.
    package static let maxFigureWidth = 25

    /// What is wrong, in a few words: "Consumers are too slow".
    package var headline: String {
        if stoppedAt != nil { return Kind.backlogLost.headline }
        if key.detail == ClientRefused.login { return "A login is refused" }
        // These kinds are critical only while messages are really lost, rather than dead-lettered or returned.
        return kind.losesMessages && severity == .critical ? "Messages are being lost" : kind.headline
    }

    /// The figure of its cause, unless that is no longer current.
    package var figure: String {
        switch freshness {
        case .current: cause.figure
        case .stale: "no recent figures"
        case .clearing: "seems to be over"
        }
    }
}

extension Problem.Kind {
    /// It must be true of every form that the problem can take.
    fileprivate var headline: String {
        switch self {
        case .brokerUnreachable: "Cannot read the broker"
        case .twoBrokers: "Two brokers answer"
        case .nodeDown: "A node is unavailable"
        case .partition: "The cluster is split"
        case .alarm: "Publishers are blocked"
        case .nodeReplaced: "A node came back empty"
        case .followersLost: "Followers are missing"
        case .memoryLow: "Memory is running out"
        case .diskLow: "Disk space is running out"
        case .descriptorsLow: "Few file descriptors left"
        case .certificateExpires: "Certificate needs renewal"
        case .vhostDown: "A vhost is down"
        case .queueDown: "A queue is out of service"
        case .unfinishedConversion: "Conversion is unfinished"
        case .shovelStopped: "A shovel moves nothing"
        case .federationDown: "Federation is down"
        case .shovelWithoutTarget: "A shovel reaches no queue"
        case .forwardingRefused: "Forwarding is refused"
        case .connectionLeak: "Connections are leaking"
        case .queueLeak: "Queues are piling up"
        case .channelLeak: "Channels are leaking"
        case .limitReached: "A limit has been reached"
        case .openTransaction: "A transaction stays open"
        case .consumerTimeout: "A job is taking too long"
        case .missedHeartbeats: "A job keeps restarting"
        case .redeliveryLoop: "Messages keep coming back"
        case .stuckConsumer: "A consumer seems stuck"
        case .noCredit: "Consumers grant no credit"
        case .hoardingConsumer: "The prefetch is too high"
        case .unackedGrowth: "Unacked messages pile up"
        case .notRecovered: "Clients have not resumed"
        case .noConsumer: "Nothing is consuming"
        case .endlessRetries: "Retries keep failing"
        case .slowConsumers: "Consumers are too slow"
        case .blockedDelay: "A delay queue seems stuck"
        case .deadLettersKeptBack: "Dead letters are stuck"
        case .waitLimitExceeded: "Messages wait too long"
        case .queueFull: "A queue hits its limit"
        case .messagesExpire: "Messages expire unread"
        case .deadLettersLost: "Dead letters are not kept"
        case .deadLettersArriving: "Dead letters are arriving"
        case .oldDeadLetters: "Dead letters are waiting"
        case .queueExpires: "A queue will expire"
        case .workRepeats: "Work is being repeated"
        case .workWaits: "Messages are waiting"
        case .messagesDisappear: "Messages disappear"
        case .backlogLost: "Messages were lost"
        case .unaccounted: "Messages unaccounted for"
        case .unroutable: "Messages reach no queue"
        case .clientRefused: "A client is refused"
        case .missingExchange: "Publishes are refused"
        case .publisherHeldBack: "A publisher is throttled"
        case .unconfirmed: "Confirms are not arriving"
        case .loginsRefused: "Logins are being refused"
        case .clientIDClash: "Clients keep reconnecting"
        case .connectionChurn: "Connections come and go"
        case .busyPolling: "A client polls nonstop"
        case .lostBinding: "A binding is missing"
        case .silentPublisher: "Publishing has stopped"
        case .streamLag: "A reader is behind"
        case .streamDuplicates: "Messages are dropped"
        }
    }
}

/// The parts of a ``Cause/figure``.
extension Int {
    /// Counts from this one on are abbreviated.
    private static let minAbbreviated = 10_000

    /// This count in at most five columns: "1,008", "28.4k".
    var brief: String { self < Self.minAbbreviated ? grouped : Figures.count(self) }

    /// "1 queue", "28.4k queues".
    func brief(_ noun: String) -> String { self == 1 ? "1 \(noun)" : "\(brief) \(noun)s" }

    /// This many ready messages, and their growth per second if there is any: "1,008 waiting, +160/min".
    func asBacklog(growing growth: Double = 0) -> String {
        let isGrowing = growth.asGrowth.hasPrefix("+")
        return "\(brief) waiting" + (isGrowing ? ", \(growth.asGrowth)/min" : "")
    }
}

extension Double {
    /// This rate in at most seven columns: "12/s", or "18/min" if it is below 1 per second.
    var briefRate: String {
        guard (Self.minRatePerSecond..<1).contains(self) else { return perSecond }
        return "\(Figures.rate(self * 60))/min"
    }

    /// This rate as the end of a figure, such as ", +12/s"; empty unless it is above 0.
    var asRise: String { self > 0 ? ", +\(briefRate)" : "" }
}
