import Foundation
import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMessagesModel
package import WarrenPanelKit

extension Form {
    /// Asks how to tail an exchange or a queue; the fields start with the values of `order`.
    static func tail(_ order: TailOrder, at now: Duration) -> Form {
        let rates = "\(TailOrder.rates.lowerBound) to \(TailOrder.rates.upperBound)"
        let rateField = Field.text(.rate, "\(order.rate ?? TailOrder.defaultRate)")
            .hint("At most this many, \(rates). The others are skipped.")
        let exchangeFields: [Field] = [
            .text(.routingKey, order.key).hint(
                "Empty: all messages that reach a queue. Or a routing key; on a topic exchange a pattern, with * for "
                    + "one word and # for any number. A temporary queue gets copies; consumers lose nothing."),
            rateField,
            .flag(.unroutable, order.takesUnroutable).hint(
                "Also show messages that reach no queue. This changes routing: publishers no longer get them back."),
        ]
        let isOfQueue = order.source == .queue
        let form = Form.withNextStep(
            "Tail \(order.target.name)", verb: "Tail", fields: isOfQueue ? [rateField] : exchangeFields, at: now
        ) { fields throws(Problem) in
            try check(key: fields[.routingKey].text, field: .routingKey)
            guard let rate = Int(fields[.rate].text), TailOrder.rates.contains(rate) else {
                throw Problem(.rate, "the limit is a number from \(rates)")
            }
            if isOfQueue { return { $0.tail(TailOrder(queue: order.target, rate: rate)) } }
            let order = TailOrder(
                exchange: order.target, key: fields[.routingKey].text, takesUnroutable: fields[.unroutable].isOn,
                rate: rate)
            return { $0.tail(order) }
        }.overAMQP
        guard isOfQueue else { return form }
        return form.about("Shows copies of the messages that reach the queue from now on. Nothing is taken from it.")
    }

    /// Asks where to begin to read a stream.
    package static func read(_ stream: QueueID, utcOffset: Duration, at now: Duration) -> Form {
        let from = Field.text(.start, "first").completing(.fixed(["first", "last", "next"]))
            .hint("\(StreamStart.forms.capitalizedFirst). Browsing does not remove messages.")
        return .withNextStep("Browse the stream \(stream.name)", verb: "Browse", fields: [from], at: now) {
            fields throws(Problem) in
            guard let start = StreamStart(fields[.start].text, utcOffset: utcOffset) else {
                throw Problem(.start, "enter \(StreamStart.forms)")
            }
            return { $0.read(stream, from: start) }
        }.overAMQP
    }

}

extension StreamStart {
    fileprivate static let forms =
        "first, last, next, an offset (1200), an age (90s, 15m, 2h, 7d) or a local time (2026-03-14 09:30)"

    /// Parses one of the ``forms``; nil for any other text. A time is local time, which is `utcOffset` ahead of UTC.
    init?(_ text: String, utcOffset: Duration) {
        // ISO 8601 separates the date from the time with a "T" instead of a space.
        let text = text.split(separator: " ").joined(separator: "T")
        if let namedStart = ["first": StreamStart.first, "last": .last, "next": .next][text] {
            self = namedStart
        } else if let offset = Int(text), offset >= 0 {
            self = .offset(offset)
        } else if let seconds = Int(secondsIn: text) {
            self = .ago(seconds)
        } else {
            // Fill in the missing end of the 20-character ISO 8601 form: "2026-03-14T09:30" gains ":00Z".
            let timestamp = text + "T00:00:00Z".suffix(max(1, 20 - text.count))
            // The parser accepts the 31st of February, so check that the date formats to the same text.
            guard let date = try? Date(timestamp, strategy: .iso8601), date.formatted(.iso8601) == timestamp else {
                return nil
            }
            self = .time(Int(date.timeIntervalSince1970) - Int(utcOffset.components.seconds))
        }
    }
}
