internal import Foundation
internal import WarrenEngine

/// Measures the longest tick. Time in which other programs had the processor does not count, because on a busy machine
/// a tick takes longer without doing more work.
struct TickMeter {
    /// The longest tick in nanoseconds; nil until `start` is called. Measuring is off by default, because it reads a
    /// file twice per tick.
    private(set) var longest: UInt64?
    private var tickStart = (at: Instant(nanoseconds: 0), waited: UInt64(0))

    var isMeasuring: Bool { longest != nil }

    mutating func start() { longest = 0 }

    mutating func tickBegins(at now: Instant) { tickStart = (now, Self.waitedForProcessor) }

    /// Updates `longest` with the tick's duration, less the time that the thread waited for a processor.
    mutating func tickEnds(at now: Instant) {
        let elapsed = now.nanoseconds - tickStart.at.nanoseconds
        // `max` and `min` keep the subtractions from underflowing. `waitedForProcessor` is 0 if it cannot be read.
        let totalWaited = max(Self.waitedForProcessor, tickStart.waited)
        let waitedDuringTick = min(elapsed, totalWaited - tickStart.waited)
        longest = max(longest ?? 0, elapsed - waitedDuringTick)
    }

    /// The total time that this thread has spent waiting for a processor, in nanoseconds. Linux reports it as the
    /// second number in `schedstat` ("Scheduler Statistics"). On other systems it is 0.
    private static var waitedForProcessor: UInt64 {
        guard let text = try? String(contentsOfFile: "/proc/thread-self/schedstat", encoding: .utf8) else { return 0 }
        guard let secondField = text.split(separator: " ").dropFirst().first else { return 0 }
        return UInt64(secondField) ?? 0
    }
}
