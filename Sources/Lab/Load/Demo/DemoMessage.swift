/// The id with which the JSON of a demo message begins: `{"id":"5f3a90c1-01-000000012345"`.
struct DemoMessage: Hashable {
    /// Identifies the run of the demo and the queue that the message belongs to. See ``DeliveryAudits/mark(of:)``.
    var mark: UInt32
    /// The publisher's index in its flow.
    var publisher: Int
    /// The message's sequence number among the messages of its publisher.
    var number: UInt64

    /// The start of every prebuilt body. ``write(to:)`` replaces its zeros with the id.
    static let blank = #"{"id":"00000000-00-000000000000""#
    /// Where the digits of each part of the id lie in a body, as byte offsets.
    private static let digitRanges = (mark: 7..<15, publisher: 16..<18, number: 19..<31)
    /// The offsets and values of the bytes before and between the digits, which are the same in every message.
    private static let fixedBytes = blank.utf8.dropLast().enumerated().filter { $0.element != UInt8(ascii: "0") }

    /// Writes the id into a body that begins with ``blank``.
    func write(to body: inout [UInt8]) {
        Self.write(UInt64(mark), to: &body, Self.digitRanges.mark, base: 16)
        Self.write(UInt64(publisher), to: &body, Self.digitRanges.publisher, base: 10)
        Self.write(number, to: &body, Self.digitRanges.number, base: 10)
    }

    /// Writes `value` as ASCII digits with leading zeros into the bytes at `digitRange`. `base` is 10 or 16.
    private static func write(_ value: UInt64, to body: inout [UInt8], _ digitRange: Range<Int>, base: UInt64) {
        var rest = value
        for offset in digitRange.reversed() {
            let digit = UInt8(rest % base)
            body[offset] = digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
            rest /= base
        }
    }
}

extension DemoMessage {
    /// Reads the id from a body; nil if the message is not from the demo.
    init?(_ body: UnsafeRawBufferPointer) {
        guard body.count >= Self.digitRanges.number.upperBound,
            let mark = Self.read(body, Self.digitRanges.mark, base: 16),
            let publisher = Self.read(body, Self.digitRanges.publisher, base: 10),
            let number = Self.read(body, Self.digitRanges.number, base: 10),
            Self.fixedBytes.allSatisfy({ body[$0.offset] == $0.element })
        else { return nil }
        self.init(mark: UInt32(truncatingIfNeeded: mark), publisher: Int(publisher), number: number)
    }

    /// Parses the ASCII digits at `digitRange` as a number. Returns nil if a byte is not a digit in `base`, which is 10
    /// or 16.
    private static func read(_ body: UnsafeRawBufferPointer, _ digitRange: Range<Int>, base: UInt64) -> UInt64? {
        var value: UInt64 = 0
        for offset in digitRange {
            let digit: UInt8
            switch body[offset] {
            case UInt8(ascii: "0")...UInt8(ascii: "9"): digit = body[offset] - UInt8(ascii: "0")
            case UInt8(ascii: "a")...UInt8(ascii: "f"): digit = body[offset] - UInt8(ascii: "a") + 10
            default: return nil
            }
            guard digit < base else { return nil }
            value = value * base + UInt64(digit)
        }
        return value
    }
}
