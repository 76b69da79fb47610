internal import Foundation
internal import WarrenEngine

/// Measures the longest tick. Time in which other programs had the processor does not count, because on a busy machine
/// a tick takes longer without doing more work.
struct TickMeter {
    /// The longest tick in nanoseconds. It is nil until `start` is called, because measuring reads a file twice per
    /// tick.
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
