/// The evidence for a problem, as figures. Its text is generated only when it is displayed.
package protocol Cause: Sendable {
    /// What is wrong, to follow the subject's name: "3 of 4 consumers have not acked for 4m".
    var summary: String { get }
    /// The one figure that goes with the problem's headline, such as "1,008 waiting, +160/min". It names no object, and
    /// is at most ``Problem/maxFigureWidth`` columns wide.
    var figure: String { get }
    /// The observations that show the problem, in whole sentences.
    var evidence: [String] { get }
    /// What will happen if nobody acts; nil if there are no further consequences.
    var outlook: String? { get }
    /// What a person can do, the best first.
    var remedies: [Remedy] { get }
    /// A figure that rises when the problem gets worse, such as the messages that are lost per second.
    var size: Double { get }
    /// The clients that are at fault.
    var clients: [Client] { get }
    /// The share of its subject's messages that it concerns; nil if that is not known.
    var share: Double? { get }
    /// Whether this evidence accounts for a problem of a kind that its rule `explains`.
    func canExplain(_ kind: Problem.Kind) -> Bool
}

extension Cause {
    package var outlook: String? { nil }
    /// With this constant size, a problem counts as worse only if its severity rises.
    package var size: Double { 0 }
    package var clients: [Client] { [] }
    package var share: Double? { nil }
    package func canExplain(_ kind: Problem.Kind) -> Bool { true }
}

/// Something that a person can do about a problem.
package struct Remedy: Sendable, Codable {
    /// A change that Warren can make to the problem's subject.
    package enum Action: String, Sendable, Codable {
        /// Closes the connections of the problem's ``Cause/clients``.
        case closeConnection
        case browse, move, sendBack, purge, deleteQueue, bind, convert, restartNode
        /// Opens the form that lets a refused client in.
        case admit
    }

    /// The change that Warren can make; nil if the remedy must be applied elsewhere, such as in the application.
    package let action: Action?
    /// One or two sentences in the imperative.
    package let text: String

    init(_ action: Action? = nil, _ text: String) {
        self.action = action
        self.text = text
    }
    init(_ text: String) { self.init(nil, text) }
}

/// The rule for one kind of problem. Its static members detect the problem, and an instance holds the evidence.
///
/// Each rule has a file in `States`, `Symptoms` or `Causes`, and a case in ``Problem/Kind``.
///
/// A new rule has its own file in the folder of its `Layer`, and a case of ``Problem/Kind``. Put the case before the
/// kinds that the rule `explains`. A cause starts from a sign of `QueueFacts.waitingSymptom` or `repeatingSymptom`, or from a
/// ``QueueLoss``. A new list needs a ``Source``, a ``Reading`` and its request in `Source+Reading.swift`.
protocol ProblemRule: Cause {
    static var kind: Problem.Kind { get }
    static var layer: Layer { get }
    /// The lists that the rule needs, both to find a problem and to know that the problem has ended.
    static var needs: [Source] { get }
    /// The kinds of problems that this problem can cause.
    ///
    /// An open problem of one of these kinds is shown as an effect of this problem if both involve the same object,
    /// such as a queue. A problem of the cluster (see ``Problem/Kind/isOfCluster``) can affect any object, so it also
    /// explains problems of these kinds that began at about the same time or later.
    static var explains: Set<Problem.Kind> { get }

    static func find(in facts: Facts) -> [Detection]

    /// The objects that may have this problem. The broker keeps no history that would confirm it, so the rule needs
    /// more readings to decide.
    static func doubts(in facts: Facts) -> [Doubt]
}

extension ProblemRule {
    static var needs: [Source] { [.queues] }
    static var explains: Set<Problem.Kind> { [] }
    static func doubts(in facts: Facts) -> [Doubt] { [] }

    /// Wraps this evidence in a detection. Its objects are the subject, `others` and the clients at fault.
    ///
    /// - Parameters:
    ///   - others: The other objects that take part in the problem.
    ///   - lasted: For how long the evidence has shown the problem.
    ///   - chart: The figure that shows the problem, as far back as it is known.
    func detection(
        _ severity: Problem.Severity, _ subject: BrokerObject, with others: [BrokerObject] = [], lasted: Seconds,
        chart: (figure: Chart.Figure, timeline: Timeline<Int>)? = nil
    ) -> Detection {
        var objects = [subject]
        for object in others + clients.map(\.object) where !objects.contains(object) { objects.append(object) }
        return Detection(
            key: Problem.Key(kind: Self.kind, subject: subject), severity: severity, objects: objects, cause: self,
            lasted: lasted,
            chart: chart)
    }
}

/// A problem as a rule detects it in one evaluation. The log turns successive detections into a ``Problem``.
struct Detection {
    var key: Problem.Key
    var severity: Problem.Severity
    let objects: [BrokerObject]
    let cause: any Cause
    let lasted: Seconds
    let chart: (figure: Chart.Figure, timeline: Timeline<Int>)?
    /// Whether `lasted` reaches back to the real beginning of the problem. If nil, the log works this out from the
    /// times of the evidence.
    var isBeginKnown: Bool?
    /// For a loss that is over, the seconds since it stopped.
    var stoppedFor: Seconds?

    /// The detection of a loss that stopped some seconds ago, or goes on if they are nil. One that is over is no longer
    /// critical, but stays a warning for as long as it is in the ten minutes.
    func stopped(ago seconds: Seconds?) -> Detection {
        var detection = self
        detection.stoppedFor = seconds
        if seconds != nil { detection.severity = min(severity, .warning) }
        return detection
    }
}

extension Problem {
    /// Every kind of problem. A cause comes before the problems that it can explain. The raw values are in `warren
    /// check`'s JSON and in the file of muted problems.
    package enum Kind: String, Sendable, Codable, CaseIterable {
        case brokerUnreachable = "broker-unreachable"
        case twoBrokers = "two-brokers"
        case nodeDown = "node-down"
        case partition
        case alarm
        case nodeReplaced = "node-replaced"
        case followersLost = "followers-lost"
        case memoryLow = "memory-low"
        case diskLow = "disk-low"
        case descriptorsLow = "descriptors-low"
        case certificateExpires = "certificate-expires"
        case vhostDown = "vhost-down"
        case queueDown = "queue-down"
        case unfinishedConversion = "unfinished-conversion"
        case shovelStopped = "shovel-stopped"
        case federationDown = "federation-down"
        case shovelWithoutTarget = "shovel-without-target"
        case forwardingRefused = "forwarding-refused"
        case connectionLeak = "connection-leak"
        case queueLeak = "queue-leak"
        case channelLeak = "channel-leak"
        case limitReached = "limit-reached"
        case openTransaction = "open-transaction"
        case consumerTimeout = "consumer-timeout"
        case missedHeartbeats = "missed-heartbeats"
        case redeliveryLoop = "redelivery-loop"
        case stuckConsumer = "stuck-consumer"
        case noCredit = "no-credit"
        case hoardingConsumer = "hoarding-consumer"
        case unackedGrowth = "unacked-growth"
        case notRecovered = "not-recovered"
        case noConsumer = "no-consumer"
        case endlessRetries = "endless-retries"
        case slowConsumers = "slow-consumers"
        case blockedDelay = "blocked-delay"
        case deadLettersKeptBack = "dead-letters-kept-back"
        case waitLimitExceeded = "wait-limit-exceeded"
        case queueFull = "queue-full"
        case messagesExpire = "messages-expire"
        case deadLettersLost = "dead-letters-lost"
        case deadLettersArriving = "dead-letters-arriving"
        case oldDeadLetters = "old-dead-letters"
        case queueExpires = "queue-expires"
        case workRepeats = "work-repeats"
        case workWaits = "work-waits"
        case messagesDisappear = "messages-disappear"
        case backlogLost = "backlog-lost"
        case unaccounted
        case unroutable
        case clientRefused = "client-refused"
        case missingExchange = "missing-exchange"
        case publisherHeldBack = "publisher-held-back"
        case unconfirmed
        case loginsRefused = "logins-refused"
        case clientIDClash = "client-id-clash"
        case connectionChurn = "connection-churn"
        case busyPolling = "busy-polling"
        case lostBinding = "lost-binding"
        case silentPublisher = "silent-publisher"
        case streamLag = "stream-lag"
        case streamDuplicates = "stream-duplicates"

        var rule: any ProblemRule.Type {
            switch self {
            case .brokerUnreachable: BrokerUnreachable.self
            case .twoBrokers: TwoBrokers.self
            case .nodeDown: NodeDown.self
            case .partition: Partition.self
            case .alarm: ResourceAlarm.self
            case .nodeReplaced: NodeReplaced.self
            case .followersLost: FollowersLost.self
            case .memoryLow: MemoryLow.self
            case .diskLow: DiskLow.self
            case .descriptorsLow: DescriptorsLow.self
            case .certificateExpires: CertificateExpires.self
            case .vhostDown: VhostDown.self
            case .queueDown: QueueDown.self
            case .unfinishedConversion: UnfinishedConversion.self
            case .shovelStopped: ShovelStopped.self
            case .federationDown: FederationDown.self
            case .shovelWithoutTarget: ShovelWithoutTarget.self
            case .forwardingRefused: ForwardingRefused.self
            case .connectionLeak: ConnectionLeak.self
            case .queueLeak: QueueLeak.self
            case .channelLeak: ChannelLeak.self
            case .limitReached: LimitReached.self
            case .openTransaction: OpenTransaction.self
            case .consumerTimeout: ConsumerTimeout.self
            case .missedHeartbeats: MissedHeartbeats.self
            case .redeliveryLoop: RedeliveryLoop.self
            case .stuckConsumer: StuckConsumer.self
            case .noCredit: NoCredit.self
            case .hoardingConsumer: HoardingConsumer.self
            case .unackedGrowth: UnackedGrowth.self
            case .notRecovered: NotRecovered.self
            case .noConsumer: NoConsumer.self
            case .endlessRetries: EndlessRetries.self
            case .slowConsumers: SlowConsumers.self
            case .blockedDelay: BlockedDelay.self
            case .deadLettersKeptBack: DeadLettersKeptBack.self
            case .waitLimitExceeded: WaitLimitExceeded.self
            case .queueFull: QueueFull.self
            case .messagesExpire: MessagesExpire.self
            case .deadLettersLost: DeadLettersLost.self
            case .deadLettersArriving: DeadLettersArriving.self
            case .oldDeadLetters: OldDeadLetters.self
            case .queueExpires: QueueExpires.self
            case .workRepeats: WorkRepeats.self
            case .workWaits: WorkWaits.self
            case .messagesDisappear: MessagesDisappear.self
            case .backlogLost: BacklogLost.self
            case .unaccounted: Unaccounted.self
            case .unroutable: Unroutable.self
            case .clientRefused: ClientRefused.self
            case .missingExchange: MissingExchange.self
            case .publisherHeldBack: PublisherHeldBack.self
            case .unconfirmed: Unconfirmed.self
            case .loginsRefused: LoginsRefused.self
            case .clientIDClash: ClientIDClash.self
            case .connectionChurn: ConnectionChurn.self
            case .busyPolling: BusyPolling.self
            case .lostBinding: LostBinding.self
            case .silentPublisher: SilentPublisher.self
            case .streamLag: StreamLag.self
            case .streamDuplicates: StreamDuplicates.self
            }
        }

        /// Whether it is a symptom of a queue that is reported only if no other problem of that queue explains it.
        package var isGeneral: Bool { [.workWaits, .workRepeats].contains(self) }

        /// Whether it keeps messages waiting, and its own text does not give their age.
        var isAboutWaiting: Bool {
            [.workWaits, .noConsumer, .slowConsumers, .stuckConsumer, .hoardingConsumer, .noCredit, .blockedDelay]
                .contains(self)
        }

        /// Whether it is about lost messages. A loss depends on routes and policies, so it cannot predate their change.
        package var losesMessages: Bool {
            [
                .deadLettersLost, .messagesExpire, .messagesDisappear, .queueFull, .unroutable, .shovelWithoutTarget,
                .missingExchange, .backlogLost,
            ]
            .contains(self)
        }

        /// Whether this is a reported state of the broker or a node, rather than something inferred from figures. Such
        /// a problem ends as soon as it is no longer reported.
        package var isOfCluster: Bool {
            [.brokerUnreachable, .twoBrokers, .nodeDown, .partition, .alarm].contains(self)
        }
    }
}

extension [Detection] {
    /// The first detection of a key counts, so the worst come first, and then those that still go on.
    var worstFirst: [Detection] {
        sorted { ($0.severity, $0.stoppedFor == nil ? 1 : 0) > ($1.severity, $1.stoppedFor == nil ? 1 : 0) }
    }
}
