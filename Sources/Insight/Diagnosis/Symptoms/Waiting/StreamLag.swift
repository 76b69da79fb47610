import WarrenBasics
import WarrenManagementModel

/// A reader of a stream falls behind, or retention has removed messages that it has not read. It then skips them
/// without an error. Only readers that use the stream protocol report their offsets.
struct StreamLag: ProblemRule {
    static let kind = Problem.Kind.streamLag
    static let layer = Layer.symptom(.waiting)
    static let needs = [Source.streamReaders]

    /// The minimum lag, in messages, that is reported. A reader is normally about one chunk behind.
    private static let minLag = 100
    /// The stream's message count may have been sampled up to this much earlier than the reader's lag.
    private static let countAge: Seconds = 15

    let client: Client?
    let lag: Int
    let growthPerSecond: Double
    /// The number of messages that the stream still holds; nil if it is not known.
    let retained: Int?

    static func find(in facts: Facts) -> [Detection] {
        let slowestFirst = facts.observed.streams.readers.values.sorted { ($0.lag.last ?? 0) > ($1.lag.last ?? 0) }
        return slowestFirst.compactMap { reader, lags, offsets in
            let subject = BrokerObject.queue(reader.queue)
            let cause = Self(
                client: facts.client(of: reader.connection, in: reader.queue.vhost), lag: lags.last ?? 0,
                growthPerSecond: lags.rate(over: facts.patience),
                retained: facts.observed.queues[reader.queue]?.latest?.total)
            // An offset that the broker does not report must not be mistaken for a reader that has stopped.
            let offsetUnchangedFor = reader.offset == nil ? 0 : offsets.unchangedFor
            let isFallingBehind = isGrowing(lags, offsetUnchangedFor: offsetUnchangedFor, facts)
            let isOngoing = facts.isOpen(kind, subject) && lags.change(over: facts.patience) >= 0
            let samplingDelay: Seconds = facts.lag
            let isSurelyOvertaken = cause.isOvertaken && lags.span >= samplingDelay
            guard cause.lag >= minLag, isFallingBehind || isOngoing || isSurelyOvertaken else { return nil }
            return cause.detection(
                cause.isOvertaken ? .critical : .warning, subject, lasted: lags.notFallenFor, chart: (.lag, lags))
        }
    }

    /// The gap for the streams that have more readers than report their lag.
    static func gap(_ facts: Facts) -> Gap? {
        let measured = Dictionary(facts.observed.streams.readers.values.map { ($0.info.queue, 1) }, uniquingKeysWith: +)
        let streams = facts.observed.queues.records.filter { id, record in
            guard record.type == .stream else { return false }
            let readerCount = record.consumers?.count { !$0.isWarrensOwn } ?? record.consumerCount ?? 0
            return readerCount > measured[id, default: 0]
        }
        return streams.isEmpty ? nil : .readersUnmeasured(streams.keys.sorted())
    }

    /// Whether the reader has been falling behind for long enough to make a trend, as observed or as estimated from its
    /// lag and the rate at which that grows.
    private static func isGrowing(_ lags: Timeline<Int>, offsetUnchangedFor: Seconds, _ facts: Facts) -> Bool {
        // A reader that is far behind has been falling behind since before it was first seen, so a short window can
        // be enough.
        let shortWindow = min(lags.span, facts.periods.recent)
        let samplingDelay: Seconds = facts.lag
        let windows = [shortWindow, facts.patience, facts.periods.trend].filter { $0 >= samplingDelay }
        return windows.contains { window in
            // The statistics may repeat a sample, so a rise alone proves growth only if the reader has not moved.
            // Otherwise the lag must have risen throughout the window.
            let growth = offsetUnchangedFor >= window ? lags.change(over: window) : lags.growth(over: window)
            guard let growth, growth > 0 else { return false }
            // At this rate the current lag took `lag * window / growth` seconds to build up. Check whether that exceeds
            // the trend period, with both sides multiplied by `growth`.
            let hasGrownForLong = Double(lags.last ?? 0) * window > Double(growth) * facts.periods.trend
            return window >= facts.periods.trend || hasGrownForLong
        }
    }

    /// Whether the reader is further behind than the stream is long, so that retention has removed messages that it has
    /// not read. The stream's count may be older than the lag, so the growth in between is allowed for.
    private var isOvertaken: Bool {
        guard let retained, retained > 0 else { return false }
        let growthSinceCount = Self.countAge * max(0, growthPerSecond)
        return Double(lag) > Double(retained) + growthSinceCount
    }

    var summary: String {
        let reader = client?.name ?? "a reader"
        return isOvertaken
            ? "retention has overtaken \(reader): it will skip \((lag - (retained ?? 0)).counting("message"))"
            : "\(reader) is \(lag.counting("message")) behind, and the lag grows by \(growthPerSecond.perSecond)"
    }

    var figure: String {
        isOvertaken
            ? "will skip \((lag - (retained ?? 0)).brief("message"))" : "\(lag.brief) behind" + growthPerSecond.asRise
    }

    var size: Double { Double(lag) }
    var clients: [Client] { client.map { [$0] } ?? [] }
    var evidence: [String] {
        ["Its offset lag is \(lag.grouped)." + (retained.map { " The stream keeps \($0.counting("message"))." } ?? "")]
    }
    var outlook: String? {
        isOvertaken ? nil : "Once retention removes messages that it has not read, it skips them without an error."
    }
    var remedies: [Remedy] {
        [Remedy("Make the reader faster, or keep messages longer with max-age and max-length-bytes.")]
    }
}
