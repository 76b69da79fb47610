import CWarrenPCRE2
import Synchronization

/// The working memory of one match, and the count of its steps.
///
/// PCRE2's own match limit begins anew at each start position in a name, so it does not bound a whole match. Instead,
/// PCRE2 calls ``countSteps(_:)`` before each item of the pattern (pcre2callout(3), "Automatic callouts").
final class Matcher: @unchecked Sendable {
    /// The memory for backtracking in one match, in bytes.
    private static let maxMemory = 4 << 20
    /// The matchers that are not in use. They are reused, so that a match allocates nothing.
    private static let idle = Mutex<[Matcher]>([])

    private let data = pcre2_match_data_create_8(1, nil)
    private let context = pcre2_match_context_create_8(nil)
    private var steps = 0
    private var limit = 0
    /// The fewest steps charged for one callout. It grows with the frame that PCRE2 copies at each backtracking point.
    private var stepsPerCallout = 1

    private init() {
        precondition(data != nil && context != nil, "out of memory")
        // Replace the system's default heap limit (in KiB) and match limit with values so high that the depth limit or
        // the step count always stops a match first.
        pcre2_set_heap_limit_8(context, UInt32(2 * Self.maxMemory / 1024))
        pcre2_set_match_limit_8(context, UInt32(4 * Pattern.maxSteps))
        // A C callback cannot capture `self`, so PCRE2 passes this matcher back to it as a pointer.
        pcre2_set_callout_8(
            context,
            { block, matcher in
                guard let block, let matcher else { return PCRE2_ERROR_CALLOUT }
                return Unmanaged<Matcher>.fromOpaque(matcher).takeUnretainedValue().countSteps(block)
            }, Unmanaged.passUnretained(self).toOpaque())
    }

    /// Matches a name in at most `limit` steps.
    /// - Returns: Whether the pattern matches, or nil if the step or memory limit was reached; and the steps taken.
    static func match(_ pattern: CompiledPattern, in name: String, limit: Int) -> (answer: Bool?, steps: Int) {
        let matcher = idle.withLock { $0.popLast() } ?? Matcher()
        defer { idle.withLock { $0.append(matcher) } }
        matcher.steps = 0
        matcher.limit = limit
        // Each step copies a frame, so a pattern with large frames is charged extra steps.
        let frameBytesPerStep = 512
        matcher.stepsPerCallout = 1 + pattern.frameSize / frameBytesPerStep
        // Bound the memory by the number of frames. Unlike the heap limit, this depth limit does not depend on the
        // memory that earlier matches left behind.
        pcre2_set_depth_limit_8(matcher.context, UInt32(Self.maxMemory / pattern.frameSize))
        let result = withExtendedLifetime(pattern) {
            pcre2_match_8(pattern.code, name, name.utf8.count, 0, 0, matcher.data, matcher.context)
        }
        let answer: Bool? =
            switch result {
            case 0...: true
            case PCRE2_ERROR_NOMATCH: false
            default: nil
            }
        return (answer, matcher.steps)
    }

    /// Called by PCRE2 before each item of the pattern. Charges the steps for that item, and returns 0 to continue or
    /// an error to stop the match at the limit.
    private func countSteps(_ block: UnsafeMutablePointer<pcre2_callout_block_8>) -> Int32 {
        // Charge more for a long item and a long remaining name, because one item, such as a large character class with
        // `*`, may be compared with the whole rest of the name.
        let remainingBytes = block.pointee.subject_length - block.pointee.current_position
        let comparisonsPerStep = 1024
        steps += stepsPerCallout + block.pointee.next_item_length * remainingBytes / comparisonsPerStep
        return steps > limit ? PCRE2_ERROR_CALLOUT : 0
    }
}
