import Foundation

/// One line of a log, in RabbitMQ's text or JSON format or as LavinMQ's API gives it, after any prefix.
///
/// ```
/// 2027-01-08 14:00:48.718440+00:00 [error] <0.1469.0> MESSAGE
/// {"time":"2027-01-08 14:00:48.718440+00:00","level":"error","msg":"MESSAGE","pid":"<0.1469.0>"}
/// 2027-01-08 14:00:48 UTC [WARN] lmq.amqp.client - MESSAGE
/// ```
struct LogLine {
    enum Level { case routine, notice, warning, error }

    /// The longest time stamp has nanoseconds and a zone.
    private static let maxStampCount = 40

    let stamp: Bytes
    /// Seconds since 1970.
    let time: Double
    let level: Level
    /// The Erlang process that wrote it; nil for LavinMQ.
    private(set) var pid: Bytes?
    private(set) var message: Bytes = []

    /// Nil if the line has no time stamp and level.
    init?(_ line: Bytes) {
        var line = line
        if line.last == UInt8(ascii: "\r") { line.removeLast() }
        // A message may contain text in the other format, so only the format that begins first is tried.
        let object = line.index(of: "{\"")
        var start = line.startIndex
        while let bracket = line.index(of: "[", from: start), bracket < object ?? .max {
            if let parsed = LogLine(text: line, bracket: bracket) {
                self = parsed
                return
            }
            start = bracket + 1
        }
        guard let object else { return nil }
        self.init(json: line[object...])
    }

    /// RabbitMQ repeats the time and the process on each line of an entry.
    func continues(_ other: LogLine) -> Bool { time == other.time && pid != nil && pid == other.pid }

    private init?(stamp: Bytes, level: Bytes) {
        guard let level = Level(level), let time = Double(stamp: stamp) else { return nil }
        self.stamp = stamp
        self.time = time
        self.level = level
    }

    private init?(text line: Bytes, bracket: Int) {
        let beforeLevel = line[..<bracket].suffix(Self.maxStampCount).dropLast()
        guard let start = beforeLevel.indices.last(where: beforeLevel.hasDate) else { return nil }
        self.init(stamp: beforeLevel[start...], level: line[(bracket + 1)...])
        guard let (source, rest) = line[bracket...].cut(at: "] ")?.after.cut(at: " ") else { return }
        if source.first == UInt8(ascii: "<") { pid = source }
        // The console's log ends each line by resetting the colour.
        message = (pid == nil ? rest.after("- ") ?? rest : rest).before("\u{1B}[0m")
    }

    /// A quote within a JSON string is escaped, so a key cannot be forged. Decoding whole lines is several times slower.
    private init?(json object: Bytes) {
        guard let stamp = object.between("time\":\"", and: "\""), let level = object.between("level\":\"", and: "\""),
            let string = object.cut(at: "msg\":")?.after.leadingJSONString
        else { return nil }
        self.init(stamp: stamp, level: level)
        pid = object.between("pid\":\"", and: "\"") ?? []
        message = string.dropFirst().dropLast()
        if message.index(of: "\\") != nil {
            message = Bytes(((try? JSONDecoder().decode(String.self, from: Data(string))) ?? "").utf8)
        }
    }
}

extension LogLine.Level {
    /// Reads four letters in either case, as RabbitMQ can be set to abbreviate a level.
    fileprivate init?(_ word: Bytes) {
        let letters = String(unsafeUninitializedCapacity: 4) { buffer in
            buffer.initialize(from: word.prefix(4).lazy.map(\.lowercased)).1
        }
        switch letters {
        case "info", "debu": self = .routine
        case "noti": self = .notice
        case "warn": self = .warning
        case "erro": self = .error
        default: return nil
        }
    }
}

extension Bytes {
    /// Whether "YYYY-MM-DD hh:" may begin at an index.
    fileprivate func hasDate(at index: Int) -> Bool {
        index + 13 < endIndex && self[index + 4] == UInt8(ascii: "-") && self[index + 7] == UInt8(ascii: "-")
            && self[index + 13] == UInt8(ascii: ":")
    }

    /// With its quotes.
    fileprivate var leadingJSONString: Bytes? {
        guard first == UInt8(ascii: "\"") else { return nil }
        var start = startIndex + 1
        while let quote = index(of: "\"", from: start) {
            guard let escape = index(of: "\\", from: start), escape < quote else { return self[...quote] }
            start = escape + 2
        }
        return nil
    }

    fileprivate func number(at offset: Int, digits count: Int = 2) -> Int32? {
        guard offset + count <= self.count else { return nil }
        var number: Int32 = 0
        for index in (startIndex + offset)..<(startIndex + offset + count) {
            guard self[index].isDigit else { return nil }
            number = number * 10 + Int32(self[index] - UInt8(ascii: "0"))
        }
        return number
    }
}

extension Double {
    /// The seconds since 1970 of "YYYY-MM-DD hh:mm:ss[.fraction][ ][+hh:mm]". Any other zone is UTC.
    fileprivate init?(stamp: Bytes) {
        guard let year = stamp.number(at: 0, digits: 4), let month = stamp.number(at: 5), let day = stamp.number(at: 8),
            let hour = stamp.number(at: 11), let minute = stamp.number(at: 14), let second = stamp.number(at: 17)
        else { return nil }
        var parts = tm()
        parts.tm_year = year - 1900
        parts.tm_mon = month - 1
        parts.tm_mday = day
        parts.tm_hour = hour
        parts.tm_min = minute
        parts.tm_sec = second
        self = Double(timegm(&parts)) + Double(stamp.number(at: 20, digits: 6) ?? 0) / 1e6
        let zone = stamp.dropFirst(19).drop { $0 != UInt8(ascii: "+") && $0 != UInt8(ascii: "-") }
        guard let hours = zone.number(at: 1), let minutes = zone.number(at: 4) else { return }
        let offset = Double(hours * 3_600 + minutes * 60)
        self += zone.first == UInt8(ascii: "+") ? -offset : offset
    }
}
