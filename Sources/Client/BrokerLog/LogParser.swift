/// Turns the output of one log into refusals. It takes the bytes in pieces of any size, and its memory is bounded.
struct LogParser {
    /// The rest of a longer line is skipped.
    static let maxLineCount = 64 * 1_024
    /// An entry gets no further lines beyond this many bytes.
    private static let maxEntryCount = 4 * 1_024

    /// The time of the last line that had one, in seconds since 1970.
    private(set) var lastTime: Double?
    private(set) var connections = ConnectionTable()
    private var partialLine: [UInt8] = []
    /// The first line of the last entry, and the entry's message so far unless it has been judged.
    private var entry: LogLine?
    private var message: Bytes?
    /// The process that last named the queue of a consumer that timed out, and that queue.
    private var timeout: (pid: Bytes?, queue: String)?

    mutating func read(_ piece: Bytes) -> [LoggedRefusal] {
        var refusals: [LoggedRefusal] = []
        var start = piece.startIndex
        while let end = piece.index(of: "\n", from: start) {
            var line = piece[start..<min(end, start + Self.maxLineCount - partialLine.count)]
            if !partialLine.isEmpty {
                line = Bytes(partialLine + line)
                partialLine = []
            }
            if let refusal = read(line: line) { refusals.append(refusal) }
            start = end + 1
        }
        partialLine += piece[start...].prefix(Self.maxLineCount - partialLine.count)
        // No further line may come for a long time, so only a heading waits for its reason.
        let awaitsReason = message?.last == UInt8(ascii: ":")
        if !awaitsReason, partialLine.isEmpty, let refusal = judgeEntry() { refusals.append(refusal) }
        return refusals
    }

    /// Returns the refusal of the entry before, if this line begins another.
    private mutating func read(line bytes: Bytes) -> LoggedRefusal? {
        guard let line = LogLine(bytes) else { return nil }
        lastTime = line.time
        // A client's name may contain lines that look like entries. They stay within the entry that quotes the name.
        if let entry, line.continues(entry) {
            if message?.count ?? .max < Self.maxEntryCount { message? += [UInt8(ascii: "\n")] + line.message }
            return nil
        }
        let refusal = judgeEntry()
        entry = line
        if line.level == .routine, line.pid != nil { connections.record(line.message) } else { message = line.message }
        return refusal
    }

    private mutating func judgeEntry() -> LoggedRefusal? {
        guard let entry, let message = message.take() else { return nil }
        if let queue = message.after("Consumer ")?.between(" and queue '", and: "' in vhost") {
            timeout = (entry.pid, queue.text)
        }
        guard var refusal = LoggedRefusal(entry, message: message) else {
            connections.record(message.before(":\n"))
            return nil
        }
        refusal.client.complete(with: connections[refusal.client.addresses])
        refusal.readClientFromReason()
        if timeout?.pid == entry.pid { refusal.timedOutQueue = timeout?.queue }
        return refusal.isWarrensOwn ? nil : refusal
    }
}
