/// One source of a log, and whether it can be trusted to show a refusal now. Times are seconds since 1970.
struct LogStream {
    /// A command has printed its old lines once it pauses for this long.
    private static let catchUpPause = 0.2
    /// A command that has run for this long works, even if it has printed nothing or has never paused.
    private static let startTime = 3.0
    /// New lines that seem older than this would seem to have stopped as soon as they come.
    private static let maxDelay = RefusalTally.minQuietTime * 2 / 3

    private(set) var run: RefusalTally.Run
    /// Whether the first run is still printing its old lines.
    private(set) var isStarting = true
    /// Whether the broker has turned out to offer no log.
    var isClosed = false
    private var parser = LogParser()
    /// Nil while no command runs.
    private var startedAt: Double?
    private var readAt: Double?
    /// Why the last run has ended, until the next one works.
    private var endReason: String?
    /// How old the last new line seemed on arrival.
    private var delay = 0.0

    init(source: Int) { run = RefusalTally.Run(source: source) }

    var hasBegun: Bool { run.number > 0 }

    /// Why refusals would go unnoticed; nil if they would not.
    var failure: String? {
        if let endReason { return endReason }
        if readAt != nil, parser.lastTime == nil, !isStarting {
            return "no line of the log is in RabbitMQ's text or JSON format"
        }
        return abs(delay) > Self.maxDelay ? "the log's new lines arrive late, or the broker's clock differs" : nil
    }

    /// Begins another run. If it `isWhole`, all its lines are at hand, so it is known to work.
    mutating func restart(at now: Double, isWhole: Bool = false) {
        run.number += 1
        parser = LogParser()
        startedAt = now
        readAt = nil
        if isWhole { endReason = nil }
    }

    mutating func end(_ reason: String) {
        endReason = reason
        startedAt = nil
        isStarting = false
    }

    mutating func read(_ piece: Bytes, at now: Double) -> [LoggedRefusal] {
        guard !piece.isEmpty else { return [] }
        let previousTime = parser.lastTime
        let refusals = parser.read(piece)
        readAt = now
        // The old lines of a slow command may come late too, but they come first.
        let isNew = hasRun(at: now) && previousTime != nil && parser.lastTime != previousTime
        if isNew, let time = parser.lastTime { delay = now - time }
        return refusals
    }

    mutating func settle(at now: Double) {
        let hasPaused = parser.lastTime != nil && now - (readAt ?? now) > Self.catchUpPause
        if hasPaused || hasRun(at: now) { isStarting = false }
        if hasRun(at: now) { endReason = nil }
        // A log that is only quiet is not late.
        if now - (readAt ?? now) > RefusalTally.minQuietTime { delay = 0 }
    }

    private func hasRun(at now: Double) -> Bool { now - (startedAt ?? now) > Self.startTime }
}
