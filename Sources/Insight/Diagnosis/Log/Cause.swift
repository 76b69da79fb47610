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
    ///
    /// `ProblemsPageTests.swift` writes docs/problems.md from the marks and comments below. They are written for users,
    /// so they name no thresholds, and their links start in `docs`.
    package enum Kind: String, Sendable, Codable, CaseIterable {
        // MARK: The cluster and its nodes

        /// Critical. The broker is not responding, or rejects the user. Any other problems shown are from its last
        /// response.
        /// - Remedy: Check the network, the login, and whether the broker is running.
        case brokerUnreachable = "broker-unreachable"

        /// Critical. Brokers that are not one cluster answer in turns at one address, or at the addresses of one
        /// context. Telling nodes of the same name apart at several addresses requires the `policymaker` tag.
        /// - Remedy: Join them, or give each a context of its own.
        case twoBrokers = "two-brokers"

        /// Critical. The [state of a node](incidents.md#read-the-state-of-a-node) is neither "running" nor "unknown",
        /// or a running node refuses new clients. It is a warning if the node is draining, is starting or was stopped
        /// on purpose.
        /// - Remedy: Bring the node back.
        case nodeDown = "node-down"

        /// Critical. A running node cannot reach other nodes.
        /// - Remedy: Repair the network between the nodes.
        case partition

        /// Critical. A node reports a memory or disk alarm, which blocks all publishers.
        /// - Remedy: Raise the limit to gain time. The problem under it says what holds the bytes.
        case alarm

        /// Critical at first, or a note if Warren was started afterwards. A broker with durable queues came back empty,
        /// as a container does that has no volume or no fixed host name.
        /// - Remedy: Keep the volume, because the old data may still be on it. Start the broker under its old name.
        case nodeReplaced = "node-replaced"

        /// A LavinMQ leader has fewer followers than Warren has seen before. It is critical if none is left.
        /// - Remedy: Bring the missing nodes back.
        case followersLost = "followers-lost"

        /// A node's memory is close to its limit, or is heading for it. Warren estimates what holds the bytes, such as
        /// the queues, an open transaction or a slow reader with automatic acks. It can measure the write-ahead log of
        /// the quorum queues only with `rabbitmq_prometheus` on RabbitMQ 4.3.
        /// - Remedy: Start with the first remedy that Warren lists, which loses nothing. Open the node (`6`, Enter) for
        /// RabbitMQ's own breakdown of its memory.
        case memoryLow = "memory-low"

        /// A node's free disk space is close to its limit, or is heading for it. Growth that the retention of streams
        /// will stop in time does not count.
        /// - Remedy: Start with the first remedy that Warren lists, which loses nothing. Each of the others says what
        /// it loses.
        case diskLow = "disk-low"

        /// A node's file descriptors are close to their limit, or are heading for it.
        /// - Remedy: Share connections, or raise the node's limit.
        case descriptorsLow = "descriptors-low"

        /// A certificate of the node that answers will expire soon, or has expired.
        /// - Remedy: Replace it, and check that clients get the new one.
        case certificateExpires = "certificate-expires"

        /// Critical. A vhost is stopped on a running node, which refuses its clients.
        /// - Remedy: Read the broker's log, and run `rabbitmqctl restart_vhost`.
        case vhostDown = "vhost-down"

        /// Critical. The broker reports that a queue is unavailable, for example with the state `down` or `minority`.
        /// On LavinMQ, `failed` and a pause after a store error count too, and a pause by an operator is a warning.
        /// - Remedy: Bring its nodes back, or resume it.
        case queueDown = "queue-down"

        /// A conversion or a rebuild of a queue was interrupted. It is critical if the temporary queue holds messages.
        /// - Remedy: [Convert the queue again](upgrade.md#if-the-conversion-is-interrupted).
        case unfinishedConversion = "unfinished-conversion"

        // MARK: Shovels and federation

        /// A shovel is blocked or is not running. A paused shovel is not reported.
        /// - Remedy: Check the addresses and credentials of its source and destination. If it is blocked, clear the
        /// alarm on the destination broker.
        case shovelStopped = "shovel-stopped"

        /// A federation link is not running, or a policy names an upstream and no link is listed. All links to one
        /// upstream count as one problem.
        /// - Remedy: Check that the upstream is reachable and that the credentials are correct.
        case federationDown = "federation-down"

        /// A running shovel drops or holds its messages, because they reach no queue on this broker.
        /// - Remedy: Declare or bind the queue.
        case shovelWithoutTarget = "shovel-without-target"

        /// A full queue refuses the messages of a shovel or a link, which resends them in a loop. Other queues on the
        /// same exchange get a copy each time.
        /// - Remedy: Make room in the queue, or raise its limit.
        case forwardingRefused = "forwarding-refused"

        // MARK: Leaks and limits

        /// One client keeps opening AMQP 0-9-1 connections that neither consume nor publish.
        /// - Remedy: Reuse one connection. Until then, restart the application or set `max-connections` for its user.
        case connectionLeak = "connection-leak"

        /// Queues with generated names pile up. They are unused, or a few connections consume them all. The queues of
        /// one pattern count as one problem.
        /// - Remedy: Delete each queue after use, or set `expires` with a policy.
        case queueLeak = "queue-leak"

        /// A connection has more and more channels, and most of them have no consumer.
        /// - Remedy: Reuse a channel, or close each one.
        case channelLeak = "channel-leak"

        /// A vhost or a user has reached `max-connections`, `max-queues` or `max-channels`, or a connection has reached
        /// its `channel_max`.
        /// - Remedy: Raise the limit, or remove what is not needed.
        case limitReached = "limit-reached"

        // MARK: Consumers and their work

        /// A channel has publishes or acknowledgements that it does not commit.
        /// - Remedy: Make the application commit. Closing the connection would lose the publishes.
        case openTransaction = "open-transaction"

        /// A consumer is close to the consumer timeout, or has exceeded it and received the message again. A classic
        /// queue on RabbitMQ 4.3 has no such timeout.
        /// - Remedy: Raise `consumer-timeout` with a policy, split the job, or restart the worker.
        case consumerTimeout = "consumer-timeout"

        /// A job blocks the client's heartbeats, so the broker closes the connection. Each new connection gets the same
        /// message, and nothing is finished.
        /// - Remedy: Run the job on a different thread from the connection, or raise the heartbeat timeout.
        case missedHeartbeats = "missed-heartbeats"

        /// A consumer requeues a message again and again, or crashes on it. A smaller share of redeliveries is a note.
        /// - Remedy: Reject the message into a dead-letter queue, or stop the consumer and move the message. Closing
        /// the connection does not help.
        case redeliveryLoop = "redelivery-loop"

        /// A consumer, even one among several, holds messages and acknowledges none. Warren waits longer for one that
        /// collects a batch, or is working on its first jobs.
        /// - Remedy: Restart the worker, and find out what it was waiting for. `x` closes its connection and requeues
        /// the messages, which may then be processed twice.
        case stuckConsumer = "stuck-consumer"

        /// Messages are ready, but all consumers are AMQP 1.0 links without credit.
        /// - Remedy: Make the application grant credit again, or close its connection.
        case noCredit = "no-credit"

        /// One consumer has taken the backlog, so the others have nothing to do.
        /// - Remedy: Give the consumers a small prefetch.
        case hoardingConsumer = "hoarding-consumer"

        /// The number of unacknowledged messages keeps growing. Consumers forget some acknowledgements, or take more
        /// than they can process.
        /// - Remedy: Acknowledge or reject on every code path, and set a prefetch.
        case unackedGrowth = "unacked-growth"

        /// A queue or stream lost all its consumers or its steady traffic at an event, and they have not come back. The
        /// event is a node's failure, restart or maintenance, a conversion, a lost binding, a connection that you
        /// closed, or that the queue was deleted and declared again. The problem later becomes a note, and then ends.
        /// Warren does not follow temporary queues or MQTT publishers. On a large broker, it follows only the consumers
        /// of queues that have been active.
        /// - Remedy: Restart the clients. After a conversion, make them declare the new type.
        case notRecovered = "not-recovered"

        /// Messages are ready, and no client consumes or polls the queue. It is a note if the queue never had a
        /// consumer and gets no new messages. Delay queues, dead-letter queues, offline MQTT sessions and queues that
        /// only keep recent copies need no consumer.
        /// - Remedy: Start the consumers, or delete the queue if its application is retired.
        case noConsumer = "no-consumer"

        /// Messages keep cycling through a retry queue or a delayed retry.
        /// - Remedy: Make the consumer give up after some attempts, and park the message in another queue.
        case endlessRetries = "endless-retries"

        /// Consumers are working, but the backlog keeps growing.
        /// - Remedy: Add consumers, or make them faster. Where it can, Warren says how many you need.
        case slowConsumers = "slow-consumers"

        // MARK: Delays, full queues and dead letters

        /// In a delay queue without a TTL of its own, a message with a long expiration holds back those behind it.
        /// - Remedy: Move the first message out of the queue. Use one queue with a TTL for each delay.
        case blockedDelay = "blocked-delay"

        /// A quorum queue with at-least-once dead-lettering holds dead letters that no target has confirmed.
        /// - Remedy: Check that the dead-letter exchange exists and routes to a queue that has room.
        case deadLettersKeptBack = "dead-letters-kept-back"

        /// A message has waited for longer than the queue's [`max_wait`](diagnosis.md#how-long-may-messages-wait).
        /// - Remedy: Add consumers, or raise the limit.
        case waitLimitExceeded = "wait-limit-exceeded"

        /// A queue is at or near its `max-length` or `max-length-bytes`. It is critical if messages are
        /// [lost](diagnosis.md#are-messages-lost), or if the queue rejects publishes and either is a dead-letter queue
        /// or no publisher in the vhost uses confirms. Without new messages, it is usually a note.
        /// - Remedy: Add consumers, raise the limit, or move or purge messages.
        case queueFull = "queue-full"

        /// Messages expire before a consumer gets them. It is critical if no dead-letter queue receives them. A delay
        /// queue whose dead letters have no route is reported before the first message expires.
        /// - Remedy: Add consumers, raise the TTL, or fix the dead-letter route.
        case messagesExpire = "messages-expire"

        /// Critical. Messages are rejected, reach the delivery limit or are dead-lettered, and no queue gets them. It
        /// is a note if the queue has no dead-letter exchange and its consumers reject very few messages.
        /// - Remedy: Set a dead-letter exchange or fix its bindings, and find out why the messages fail.
        case deadLettersLost = "dead-letters-lost"

        /// A dead-letter or error queue is filling. It is a note for a single batch, or while few messages fail.
        /// - Remedy: `m` groups the messages by their error. Fix the cause, and send them back with `M`.
        case deadLettersArriving = "dead-letters-arriving"

        /// A note. A dead-letter or error queue holds messages, but is not filling steadily.
        /// - Remedy: [Browse them, and send them back](messages.md).
        case oldDeadLetters = "old-dead-letters"

        /// A queue without consumers will soon be deleted with its messages, or before its delayed messages are due.
        /// Temporary queues, generated names and MQTT sessions are left out.
        /// - Remedy: Start its consumers, or raise or remove `expires`.
        case queueExpires = "queue-expires"

        // MARK: Other symptoms of a queue

        /// The consumers get the same messages again and again, and no other problem explains it.
        /// - Remedy: Check the logs of its consumers for the error.
        case workRepeats = "work-repeats"

        /// Messages wait and are not being finished, and no other problem explains it. This includes a queue that used
        /// to run empty under similar traffic, and no longer does.
        /// - Remedy: Check the logs of its consumers and of the broker.
        case workWaits = "work-waits"

        /// The [balance](diagnosis.md#are-messages-lost) shows a loss, and nothing proves its reason.
        /// - Remedy: Check whether its publishers set an expiration, and which other clients use the queue.
        case messagesDisappear = "messages-disappear"

        /// A backlog was lost in a restart, with a queue that expired or lost its last consumer, or all at once through
        /// its own expiration.
        /// - Remedy: Publish the messages again. Use persistent messages and a queue that outlasts its consumers.
        case backlogLost = "backlog-lost"

        /// A note. The balance is missing messages, but channels have closed, and RabbitMQ may not have counted their
        /// acks.
        /// - Remedy: Keep the consumers' channels open, so that their acks are counted.
        case unaccounted

        // MARK: Publishers and other clients

        /// Messages match no binding. It is critical if an exchange such as a direct one drops them. It is a warning if
        /// they are returned, or if a topic, fanout or headers exchange drops them, which may be intended unless a
        /// queue was just unbound. Optional events such as `celeryev` are left out.
        /// - Remedy: Bind a queue with `b`, correct the routing key, or set an alternate exchange.
        case unroutable

        /// [The broker's log](diagnosis.md#who-is-refused) shows that a client is refused again and again. A passive
        /// declare of a missing object is a note.
        /// - Remedy: Correct the client, or press `@` to let it in.
        case clientRefused = "client-refused"

        /// The nodes refuse publishes, for example because the exchange does not exist or the user may not publish to
        /// it. This requires the Prometheus metrics of all nodes, which name neither the vhost nor the client.
        /// Transactions can hide it, and before RabbitMQ 4.0 so can messages that go to several queues.
        /// - Remedy: Find the client in the broker's log, and declare the exchange or correct its name.
        case missingExchange = "missing-exchange"

        /// Flow control keeps slowing a channel down. It is a note at first.
        /// - Remedy: Spread the messages over more queues, or check the disk.
        case publisherHeldBack = "publisher-held-back"

        /// A channel is waiting for publisher confirms, and none arrives.
        /// - Remedy: Check the nodes of the queues that it publishes to, and their disks.
        case unconfirmed

        /// The broker's count of refused logins keeps rising.
        /// - Remedy: [Give Warren the broker's log](diagnosis.md#who-is-refused) to see whose they are, and correct the
        /// client's credentials.
        case loginsRefused = "logins-refused"

        /// An MQTT client ID reconnects so often that two clients probably share it.
        /// - Remedy: Give each device a client ID of its own.
        case clientIDClash = "client-id-clash"

        /// A client opens a connection for each message, or reconnects in a loop. Jobs that publish a batch on each
        /// connection are left out.
        /// - Remedy: Keep one connection open, or look in the broker's log for the error that closes them.
        case connectionChurn = "connection-churn"

        /// A channel polls an empty queue with `basic.get` so often that it wastes the node's processor.
        /// - Remedy: Use a consumer, or pause after an empty answer.
        case busyPolling = "busy-polling"

        /// A queue with consumers has lost its last binding, and receives nothing although the exchange still gets
        /// messages. It is a note unless the queue was declared again.
        /// - Remedy: Bind it again with `b`.
        case lostBinding = "lost-binding"

        /// A queue's steady traffic has stopped. It is reported if the publisher is still connected, or if the traffic
        /// had lasted throughout the known history.
        /// - Remedy: Check the publisher and its source of data. If the pause is expected, mute the problem.
        case silentPublisher = "silent-publisher"

        // MARK: Streams

        /// A stream reader falls further and further behind. It is critical if the lag exceeds what the stream retains,
        /// because the reader then skips messages.
        /// - Remedy: Make the reader faster, or raise `max-age` and `max-length-bytes`.
        case streamLag = "stream-lag"

        /// Critical. A named publisher receives confirms while the stream does not grow, so its messages are being
        /// dropped as duplicates.
        /// - Remedy: Make the publisher ask for its last publishing ID when it starts, or publish without a name.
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
