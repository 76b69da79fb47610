package import WarrenDiagnosis
import WarrenManagementModel

/// How a monitor diagnoses its broker.
package struct DiagnosisOptions: Sendable {
    /// See ``Diagnosis/Diagnosis/init(patience:wallClock:)``.
    package var patience: Seconds
    /// Whether every list is read as often as it changes, for a short check. Otherwise they are read about half as often.
    package var isHurried = false
    /// Gets every step, for a recording.
    package var observer: (@Sendable (DiagnosisStep) -> Void)?

    /// Without hurry, and without a recording.
    package init(patience: Seconds = Diagnosis.defaultPatience) { self.patience = patience }
}

/// Decides what to read for the diagnosis, on every panel. A list that a panel has just read is not read again.
struct Survey: Sendable {
    /// What one round has read.
    struct Round: Sendable {
        var readings: [(reading: Reading, at: Duration)] = []
        /// How long each list took. One that the broker does not have is asked for seldom.
        var replyTimes: [Source: Duration] = [:]
        var absent: Set<Source> = []
        /// Why the queues could not be read.
        var queuesError: EndpointError?
    }

    /// How many milliseconds of RabbitMQ's time the requests for single objects may take in one round. The past of a queue
    /// takes about 4.
    private static let budget = 160
    /// So many rounds follow each other at once at the start, while there are objects to read.
    private static let firstRounds = 4
    /// A timeline ends after two minutes without a value.
    private static let maxPause = Duration.seconds(100)
    private static let absentPause = Duration.seconds(300)

    let options: DiagnosisOptions
    /// Whether the queues fill more than one page.
    var isScreened = false
    private(set) var requests: [Request] = []
    private var readAt: [Source: Duration] = [:]
    private var pauses: [Source: Duration] = [:]
    private var rounds = 0

    init(_ options: DiagnosisOptions) { self.options = options }

    /// The lists to read in a round that begins now. `tick` is the time between two rounds.
    func due(at now: Duration, tick: Duration) -> [Source] {
        Source.allCases.filter { source in
            guard source != .nodes, source != .settings || isScreened else { return false }
            let usual = source.interval * (options.patience / Diagnosis.defaultPatience)
            // Trends need a few readings soon after the start.
            let isEarly = (options.isHurried || now < .seconds(20)) && source.interval < .seconds(30)
            let interval = max(
                isEarly || tick < .seconds(2) ? min(usual, tick * 2 - .seconds(1)) / (isEarly ? 2 : 1) : usual,
                pauses[source] ?? .zero)
            return readAt[source].map { now - $0 >= max(interval, tick) - tick / 4 } ?? true
        }
    }

    mutating func note(_ source: Source, readAt time: Duration) { readAt[source] = time }

    /// Makes every list due, as after a change by the user.
    mutating func refresh() { readAt = readAt.filter { pauses[$0.key] ?? .zero > $0.key.interval } }

    /// Stretches the interval of each list by what it has cost the broker.
    mutating func finish(_ round: Round) {
        for (source, time) in round.replyTimes {
            let pause =
                time * (source == .queues || options.isHurried ? 30 : source.interval < .seconds(30) ? 150 : 500)
            pauses[source] =
                round.absent.contains(source)
                ? Self.absentPause : min(pause, source.interval < .seconds(30) ? Self.maxPause : Self.absentPause * 2)
        }
        (rounds, requests) = (rounds + 1, [])
    }

    /// Takes as many of the diagnosis's requests as one round allows. Returns whether that round should begin at once.
    mutating func plan(_ wanted: [Request]) -> Bool {
        var left = Self.budget
        requests = Array(
            wanted.prefix { request in
                left -= request.isForPast ? 4 : 1
                return left >= 0
            })
        return rounds <= Self.firstRounds && requests.contains(where: \.isForPast)
    }
}

extension Source {
    /// How often it is read with the default patience.
    fileprivate var interval: Duration {
        switch self {
        case .overview, .nodes, .vhosts, .queues, .exchanges, .channels: .seconds(10)
        case .connections, .shovels, .federationLinks, .streamReaders, .streamPublishers: .seconds(15)
        case .consumers: .seconds(25)
        case .bindings: .seconds(30)
        case .policies, .limits, .settings: .seconds(60)
        }
    }
}

extension Request {
    fileprivate var isForPast: Bool {
        switch self {
        case .queue, .channelPast, .vhostPast: true
        case .userConnections, .links: false
        }
    }
}
