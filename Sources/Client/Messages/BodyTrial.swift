/// Finds out by trial which bodies are too large for a broker. It performs no I/O.
///
/// A broker does not announce its `max_message_size`. It closes the channel instead, and the messages that were not yet
/// confirmed may or may not have arrived. So each body that is larger than all before it is published alone.
struct BodyTrial {
    /// A message that is published alone: its place among those that the move has looked at, and the size of its body.
    typealias Candidate = (position: Int, bytes: Int)

    private var largestAccepted = 0
    private(set) var candidate: Candidate?

    func isUntried(bytes: Int) -> Bool { bytes > largestAccepted }

    mutating func begin(_ message: Candidate) { candidate = message }

    /// Records that the broker has answered all messages with its channel still open.
    mutating func recordAnswers() {
        if let candidate = candidate.take() { largestAccepted = candidate.bytes }
    }

    /// Records that the broker has closed the channel. Returns the message that has caused that, if it was alone.
    mutating func recordRefusal() -> Candidate? { candidate.take() }
}
