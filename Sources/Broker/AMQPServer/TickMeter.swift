internal import Foundation
internal import WarrenEngine

/// Measures the longest tick. Time in which other programs had the processor does not count: on a busy machine a tick
/// takes longer and does no more work.
struct TickMeter {
    /// In nanoseconds; nil until someone measures, because each tick then reads a file twice.
    private(set) var longest: UInt64?
    private var begun = (at: Instant(nanoseconds: 0), waited: UInt64(0))

    mutating func start() { longest = 0 }

    mutating func tickBegins(at now: Instant) { begun = (now, Self.waitedForProcessor) }

    mutating func tickEnds(at now: Instant) {
        let taken = now.nanoseconds - begun.at.nanoseconds
        let waited = max(Self.waitedForProcessor, begun.waited)
        longest = max(longest ?? 0, taken - min(taken, waited - begun.waited))
    }

    /// How long this thread was ready to run and had no processor, in nanoseconds (Linux, "Scheduler Statistics": the
    /// second number); 0 on other systems.
    private static var waitedForProcessor: UInt64 {
        guard let text = try? String(contentsOfFile: "/proc/thread-self/schedstat", encoding: .utf8) else { return 0 }
        return text.split(separator: " ").dropFirst().first.flatMap { UInt64($0) } ?? 0
    }
}
