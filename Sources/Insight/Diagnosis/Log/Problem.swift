import WarrenBasics
package import WarrenManagementModel

/// Something that is wrong on a broker, from the time it starts until it ends.
package struct Problem: Sendable {
    /// Only warnings and critical problems are alarms.
    package enum Severity: String, Sendable, Codable, CaseIterable, Comparable {
        /// Worth knowing, but not an alarm.
        case info
        case warning
        /// Messages are being lost, or the service is down.
        case critical

        /// Orders the severities from `info` to `critical`.
        package static func < (left: Severity, right: Severity) -> Bool {
            guard left != right else { return false }
            return left == .info || right == .critical
        }
    }

    /// Whether a problem's description is up to date.
    package enum Freshness: String, Sendable, Codable {
        case current
        /// The lists that show it could not be read lately, so it may have ended or become worse.
        case stale
        /// The newest readings no longer show it. It ends unless it comes back soon.
        case clearing
    }

    /// Identifies a problem while its figures change.
    package struct Key: Hashable, Sendable, Codable {
        /// The rule that found it.
        package let kind: Kind
        package let subject: BrokerObject
        /// Tells several problems of one kind and subject apart, such as the refusals of one user.
        package internal(set) var detail: String?

        package init(kind: Kind, subject: BrokerObject) {
            self.kind = kind
            self.subject = subject
        }
    }

    /// An application that consumes one of a problem's queues. It need not be at fault.
    package struct Consumer: Hashable, Sendable, Codable {
        package let client: Client
        package let queue: String
    }

    /// No two ongoing problems of a log have the same key.
    package let key: Key
    /// This may change while the problem lasts.
    package internal(set) var severity: Severity
    /// The subject, and the other objects that take part.
    package internal(set) var objects: [BrokerObject]
    /// The evidence, from which the description is generated.
    package internal(set) var cause: any Cause
    /// The problem that explains this one; nil if this one is a cause itself.
    package internal(set) var parent: Key?
    /// When it began. Unless ``isBeginKnown`` is true, it may have begun earlier.
    package internal(set) var begin: Seconds
    /// Whether the subject was also observed before ``begin``, so that the problem really began then.
    package internal(set) var isBeginKnown: Bool
    /// When the diagnosis found it.
    package internal(set) var foundAt: Seconds
    /// When its rule last found it.
    package internal(set) var seenAt: Seconds
    package internal(set) var freshness = Freshness.current
    /// When the problem ended; nil while it lasts.
    package internal(set) var end: Seconds?
    /// When a loss stopped; nil while it goes on. Its problem ends ten minutes later.
    package internal(set) var stoppedAt: Seconds?
    /// The key that it had before the object at fault was found.
    var formerKey: Key?
    /// Whether only an earlier run has found it so far.
    package internal(set) var isRecalled = false
    /// Whether it has ended only because its subject now has another problem.
    package internal(set) var isSuperseded = false
    /// Whether it ended because its queue disappeared while it was down, as a non-durable queue does.
    package internal(set) var hasLostQueue = false
    /// The figure that shows the problem best. Recordings do not include it.
    package internal(set) var chart: Chart?
    /// The age of the oldest message, for a problem that keeps messages waiting.
    var oldestMessage: MessageAge?
    /// The changes to its objects just before it began, the oldest first. They need not be its cause.
    package internal(set) var precedingChanges: [ObservedChange] = []
    /// The applications that consume its queues. Empty if its cause names the clients at fault.
    package internal(set) var consumers: [Consumer] = []

    /// What is wrong, marked if its figures are no longer current: "stale: no consumer: 12 ready".
    package var summary: String {
        let isUnexplainedSymptom = kind.isGeneral && parent == nil
        let age = oldestMessage.map { "; the oldest has waited \($0.words)" } ?? ""
        let text = cause.summary + age + (isUnexplainedSymptom ? "; the cause is unknown" : "")
        return switch freshness {
        case .current: text
        case .stale: "stale: " + text
        case .clearing: "until just now: " + text
        }
    }

    /// Whether an earlier run has found it first.
    package var predatesRun: Bool { foundAt < 0 }

    /// Whether it has become a note only because it is old. It has not ended, and must not be announced as ended.
    package var hasLapsed: Bool { kind == .notRecovered && severity == .info }

    /// Stays the same for as long as the problem lasts.
    package var identity: Key { formerKey ?? key }
    package var kind: Kind { key.kind }
    package var subject: BrokerObject { key.subject }
}

/// One figure over the last ten minutes.
package struct Chart: Sendable {
    /// The quantity that a chart shows. The raw value is the chart's title.
    package enum Figure: String, Sendable {
        case ready, unacked, uncommitted, channels, queues, lag
        case acks = "acks per second"
        case publishes = "publishes per second"
        case redeliveries = "redeliveries per second"
        case unroutable = "unroutable per second"
        case losses = "lost per second"
        case refusals = "refused per second"
        case memory
        case freeDisk = "free disk space"
        case descriptors = "file descriptors"

        /// Whether it is the rate of a counter.
        package var isRate: Bool { [.acks, .publishes, .redeliveries, .unroutable, .losses, .refusals].contains(self) }
        package var isBytes: Bool { self == .memory || self == .freeDisk }
    }

    /// A chart has at most this many intervals, and at least `minSteps`.
    private static let maxSteps = 60.0
    private static let minSteps = 3.0

    package let figure: Figure
    /// The values at evenly spaced times, oldest first. A counter is given as its rate per second.
    package private(set) var values: [Double]
    /// The times of the first and the last value.
    package let start, end: Seconds

    /// Samples the last ten minutes of a timeline at evenly spaced times; nil if the timeline covers no time.
    init?(_ figure: Figure, _ timeline: Timeline<Int>) {
        let span = min(timeline.span, Seconds(KeptCounters.span))
        guard span > 0 else { return nil }
        // Use the broker's sampling interval, unless that gives too few or too many steps.
        let step = max(span / Self.maxSteps, min(Seconds(KeptCounters.step), span / Self.minSteps))
        let agesOldestFirst = stride(from: 0, through: span, by: step).reversed()
        let levels = agesOldestFirst.map { Double(timeline.value(ago: $0) ?? 0) }
        if figure.isRate {
            values = zip(levels, levels.dropFirst()).map { earlier, later in max(0, later - earlier) / step }
        } else {
            values = levels
        }
        self.figure = figure
        start = timeline.end - step * Seconds(values.count - 1)
        end = timeline.end
    }

    /// Sets the losses before a time to 0, because the same messages were still kept then.
    mutating func clearLosses(before time: Seconds) {
        guard figure == .losses, values.count > 1 else { return }
        let step = (end - start) / Seconds(values.count - 1)
        for index in values.indices where start + Seconds(index) * step < time { values[index] = 0 }
    }

    /// Replaces the last value with the queue's newest count, so that the chart agrees with the screen.
    mutating func end(with backlog: Backlog) {
        let newestCount: Int? =
            switch figure {
            case .ready: backlog.ready
            case .unacked: backlog.unacknowledged
            default: nil
            }
        if let newestCount, !values.isEmpty { values[values.count - 1] = Double(newestCount) }
    }
}

/// An object of a broker, as a problem names it.
package struct BrokerObject: Hashable, Sendable, Codable {
    /// The raw values are the `type` of an object in `warren check`'s JSON. `upstream` is a federation upstream.
    package enum Kind: String, Sendable, Codable {
        case broker, node, vhost, user, queue, exchange, connection, shovel, upstream
    }

    /// Objects of different types may have the same name.
    package let type: Kind
    /// Empty for an object that belongs to no virtual host.
    package let vhost: String
    /// A connection is named after its client, so that it is still the same object after it reconnects.
    package let name: String

    /// Leave out the virtual host for a node, a user or a virtual host itself.
    package init(_ type: Kind, _ name: String, in vhost: String = "") {
        self.type = type
        self.vhost = vhost
        self.name = name
    }

    /// The subject of a problem that concerns the whole broker rather than one object.
    package static let broker = BrokerObject(.broker, "broker")
    /// A queue or a stream.
    package static func queue(_ id: QueueID) -> BrokerObject { BrokerObject(.queue, id.name, in: id.vhost) }
    /// The default exchange has an empty name.
    package static func exchange(_ id: ObjectID) -> BrokerObject { BrokerObject(.exchange, id.name, in: id.vhost) }

    package var id: ObjectID { ObjectID(vhost: vhost, name: name) }

    package var title: String { name.isEmpty && type == .exchange ? "(default exchange)" : name }

    /// Compares names by their bytes, as a broker does.
    package static func == (left: BrokerObject, right: BrokerObject) -> Bool {
        left.type == right.type && left.id == right.id
    }
    /// Hashes the bytes of the names, to match `==`.
    package func hash(into hasher: inout Hasher) { hasher.combine(id) }
}

/// The application at the other end of a connection.
package struct Client: Hashable, Sendable, Codable {
    /// The broker's name of the connection, by which it is closed.
    package let connection: String
    /// What the client calls itself, or else its product and address.
    package let name: String
    /// The connection's virtual host; empty if the broker does not report it.
    package let vhost: String
    /// The user that the client logged in as; nil if the broker does not report it.
    package let user: String?
    /// The name of the channel that is at fault; nil if it is the whole connection.
    package internal(set) var channel: String?

    /// For a client that is known only from the details of a channel or a consumer.
    package init(connection: String, name: String, vhost: String, user: String?) {
        self.connection = connection
        self.name = name
        self.vhost = vhost
        self.user = user
    }

    /// The client's connection, as a problem refers to it. It has the client's name instead of the broker's.
    /// False if only its channel is known, from the metrics. ``connection`` is then empty.
    package var isTraceable: Bool { !connection.isEmpty }

    package var object: BrokerObject { BrokerObject(.connection, isTraceable ? name : "with \(name)", in: vhost) }
}

extension Client {
    package init(_ info: ConnectionInfo) {
        self.init(connection: info.name, name: info.title, vhost: info.vhost ?? "", user: info.user)
    }
}

/// A file stores a problem's text rather than its figures, so that it can still be read after the rules change.
extension Problem: Codable {
    private struct Record: Cause, Codable {
        let key: Key
        let severity: Severity
        let objects: [BrokerObject]
        let parent: Skippable<Key>?
        let begin, foundAt, seenAt: Seconds
        let isBeginKnown: Bool
        let summary: String
        let evidence: [String]
        let outlook: String?
        @KnownElements var remedies: [Remedy]
        let clients: [Client]
        /// Missing in files from before version 0.4.
        let freshness: Freshness?
        let oldestMessage: MessageAge?
        let precedingChanges: KnownElements<ObservedChange>?
        /// Missing in files from before version 0.6.
        let keyFigure: String?
        let consumers: [Consumer]?
        /// Missing in files from before version 0.7.
        let stoppedAt: Seconds?
        let formerKey: Skippable<Key>?
        let share: Double?

        var figure: String { keyFigure ?? summary }
    }

    /// Decodes an ongoing problem. It has no chart, because charts are not stored.
    package init(from decoder: any Decoder) throws {
        let record = try Record(from: decoder)
        self.init(
            key: record.key, severity: record.severity, objects: record.objects, cause: record,
            parent: record.parent?.value,
            begin: record.begin, isBeginKnown: record.isBeginKnown, foundAt: record.foundAt, seenAt: record.seenAt,
            freshness: record.freshness ?? .current, stoppedAt: record.stoppedAt, formerKey: record.formerKey?.value,
            oldestMessage: record.oldestMessage,
            precedingChanges: record.precedingChanges?.wrappedValue ?? [], consumers: record.consumers ?? [])
    }

    /// Writes the text of its cause, without the chart.
    package func encode(to encoder: any Encoder) throws {
        try Record(
            key: key, severity: severity, objects: objects, parent: parent.map(Skippable.init), begin: begin,
            foundAt: foundAt,
            seenAt: seenAt,
            isBeginKnown: isBeginKnown, summary: cause.summary, evidence: cause.evidence, outlook: cause.outlook,
            remedies: cause.remedies, clients: cause.clients, freshness: freshness, oldestMessage: oldestMessage,
            precedingChanges: KnownElements(wrappedValue: precedingChanges), keyFigure: cause.figure,
            consumers: consumers, stoppedAt: stoppedAt, formerKey: formerKey.map(Skippable.init), share: cause.share
        ).encode(to: encoder)
    }
}
