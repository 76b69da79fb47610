import WarrenAMQP
package import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTerminal

/// One message with its path, properties, headers and body, laid out as lines of a given width. The lines are cached,
/// so that they are not rebuilt for each frame.
package struct MessagePage: Sendable {
    /// The inputs from which the lines were made.
    package struct Source: Hashable, Sendable {
        package var number: Int
        package var width: Int
        /// The format that the user chose; nil for the best one.
        var format: BodyFormat?
        /// Nil unless the message is open, and the context has a `decode_command`.
        var decoded: BodyDecoding.Outcome?
    }

    /// The maximum number of headers that are shown, and of characters in each value.
    private static let maxHeaders = 200
    private static let maxValueLength = 1_024
    /// The maximum number of lines that are shown of one header, such as a stack trace.
    private static let maxValueLines = 200
    /// The maximum number of dead-letterings that the path shows. The newest ones are kept.
    private static let maxDeaths = maxHeaders
    /// The indentation of the rest of a wrapped line, in a value that has several lines.
    private static let wrappedValueIndent = 6

    package let source: Source
    /// The formats in which the body can be shown.
    let formats: [BodyFormat]
    let format: BodyFormat
    package private(set) var lines: [[Phrase]] = []

    /// Lays out, in this order: the path that the message took, its headers, its body, its properties, and the headers
    /// that dead-lettering added.
    init(_ message: ReadMessage, _ source: Source, clock localClock: LocalClock) {
        let body = ShownBody(message)
        let formats = BodyFormat.fitting(body, hasDecoder: source.decoded != nil)
        self.source = source
        self.formats = formats
        format = formats.first { $0 == source.format } ?? formats[0]
        func clock(_ seconds: Int) -> String { localClock.dayAndTime(Double(seconds)) }
        addPath(of: message, clock: clock)
        // One header more than the limit is taken, to find out whether any are left out.
        let headers = message.headerFields.prefix(Self.maxHeaders + 1)
        // The path already explains the broker's dead-letter headers, so they come last.
        let isDeathHeader = { (field: ReadMessage.Field) -> Bool in
            let nameWithoutIndex = String(field.name.prefix { $0 != "[" })
            return ReadMessage.isDeathHeader(nameWithoutIndex)
        }
        add("HEADERS", headers.prefix(Self.maxHeaders).filter { !isDeathHeader($0) }, hasTypes: true, clock: clock)
        if headers.count > Self.maxHeaders { add([("… more headers are not shown", .warning)]) }
        addBody(body, size: message.size)
        add("PROPERTIES", message.propertyFields, hasTypes: false, clock: clock)
        add("THE BROKER'S HEADERS", headers.prefix(Self.maxHeaders).filter(isDeathHeader), hasTypes: true, clock: clock)
    }

    /// Adds where the message was published, and each queue from which it was dead-lettered.
    private mutating func addPath(of message: ReadMessage, clock: (Int) -> String) {
        // Put the oldest death first. It records the exchange and the key with which the message was first published.
        let deaths = message.deaths.prefix(Self.maxDeaths).reversed()
        let exchange = deaths.first?.exchange ?? message.exchange
        add([
            ("published to ", .dim), (exchange.isEmpty ? "the default exchange" : exchange, .text),
            (" with key ", .dim),
            (String(decoding: deaths.first?.keys.first ?? message.key, as: UTF8.self), .text),
        ])
        for death in deaths {
            let time = death.time.map { (death.count > 1 ? " first at " : " at ") + clock($0) } ?? ""
            add([
                ("─▶ ", .dim), (Self.describe(reason: death.reason), .warning), (" in ", .dim),
                (death.queue ?? "a queue", .text),
                (death.count > 1 ? " \(death.count.grouped) times," : "", .dim), (time, .dim),
            ])
        }
        guard !deaths.isEmpty else { return }
        add([
            ("─▶ here through ", .dim), (message.exchange.isEmpty ? "the default exchange" : message.exchange, .text),
            (" with key ", .dim), (message.routingKey, .text),
        ])
    }

    private static func describe(reason: String?) -> String {
        switch reason {
        case "maxlen": "over the length limit"
        case "delivery_limit": "over the delivery limit"
        default: reason ?? "dead-lettered"
        }
    }

    /// Adds a section with a line for each field, or several if its value has line breaks. `hasTypes` adds each value's
    /// AMQP type. A value that is a time is also shown as a date, which `clock` formats from seconds since 1970.
    private mutating func add(_ title: String, _ fields: [ReadMessage.Field], hasTypes: Bool, clock: (Int) -> String) {
        guard !fields.isEmpty else { return }
        lines += [[], [(title, .header)]]
        let labelWidth = min(fields.widest(\.name), source.width / 2)
        for field in fields {
            let valueLines = field.value.words.split(whereSeparator: \.isNewline)
            if valueLines.count > 1 {
                add([(field.name, .dim)])
                for line in valueLines.prefix(Self.maxValueLines) {
                    let text = "  " + Self.cut(line.replacing("\t", with: "    "))
                    add([(text, .text)], indent: Self.wrappedValueIndent, isProse: false)
                }
                if valueLines.count > Self.maxValueLines { add([("  … more lines are not shown", .warning)]) }
                continue
            }
            let isTime = field.name.hasSuffix("time") || field.value.typeName == "timestamp"
            let time = isTime ? field.value.seconds : nil
            let notes = [hasTypes ? field.value.typeName : nil, time.map(clock)].compactMap { $0 }
            add(
                [
                    (TextWidth.padRight(field.name, labelWidth) + "  ", .dim),
                    (Self.cut(field.value.words[...]), .text),
                ] + notes.map { ("  " + $0, .dim) }, indent: labelWidth + 2)
        }
    }

    private static func cut(_ text: Substring) -> String {
        text.prefix(maxValueLength) + (text.count > maxValueLength ? "…" : "")
    }

    /// Adds the body under a heading that lists the available formats, with the current one in brackets. `size` is the
    /// size of the original body, in bytes.
    private mutating func addBody(_ body: ShownBody, size: Int) {
        let names = formats.map { $0 == format ? "[\($0.rawValue)]" : $0.rawValue }.joined(separator: " ")
        let encodingNote = body.encoding.map { ", \($0), unpacked" } ?? ""
        lines.append([])
        add([("BODY  \(names)", .header), ("  \(size.counting("byte"))\(encodingNote)", .dim)])
        guard format == .decoded, let decoded = source.decoded else { return add(body, as: format) }
        switch decoded {
        case .pending: add([("decoding …", .dim)])
        case .output(let output): add(ShownBody(decoded: output), as: .decoded)
        case .failure(let reason):
            add([("decode_command: \(reason)", .warning)])
            add(body, as: .hex)
        }
    }

    private mutating func add(_ body: ShownBody, as format: BodyFormat) {
        for line in format.lines(body, width: source.width) { add(line, isProse: false) }
        if body.isCut { add([("… only the first \(body.bytes.count.grouped) bytes are shown", .warning)]) }
    }

    /// Adds the phrases, wrapped at any character and with all their spaces, so that text is shown as it was sent.
    /// Continuation lines start with `indent` spaces. If `isProse` is true, lines are broken between phrases where
    /// possible.
    private mutating func add(_ phrases: [Phrase], indent: Int = 0, isProse: Bool = true) {
        var line: [Phrase] = []
        var columns = 0
        let lineWidth = source.width
        // A break gains room only once the line extends beyond the indentation.
        func wouldBreakGainRoom() -> Bool { columns > indent }
        func fitsOnlyOnNextLine(_ text: String) -> Bool {
            let textWidth = TextWidth.of(text)
            return columns + textWidth > lineWidth && indent + textWidth <= lineWidth
        }
        for (text, role) in phrases {
            var part = ""
            if isProse, wouldBreakGainRoom(), fitsOnlyOnNextLine(text) {
                lines.append(line)
                line = []
                part = String(repeating: " ", count: indent)
                columns = indent
            }
            for character in text {
                let width = TextWidth.of(String(character))
                if columns + width > lineWidth, wouldBreakGainRoom() {
                    lines.append(line + [(part, role)])
                    line = []
                    part = String(repeating: " ", count: indent)
                    columns = indent
                }
                part.append(character)
                columns += width
            }
            line.append((part, role))
        }
        lines.append(line)
    }
}
