import Foundation
import WarrenDiagnosis

@testable import WarrenBrokerLog

/// A log as RabbitMQ writes it. Times are seconds after ``start``.
struct WrittenLog {
    enum Format: CaseIterable { case text, json, colouredWithPrefix }

    /// 2027-01-08 14:00:00 UTC.
    static let start = 1_799_416_800.0
    static let loginRefusal = "PLAIN login refused: user 'billing' - invalid credentials"

    var format = Format.text
    /// RabbitMQ 3 has the process in its routine lines too.
    var isRabbitMQ3 = false
    private(set) var text = ""
    private var entryCount = 0
    private var port = 40_000

    init(format: Format = .text, isRabbitMQ3: Bool = false) {
        self.format = format
        self.isRabbitMQ3 = isRabbitMQ3
    }

    var bytes: Bytes { Bytes(text.utf8) }

    mutating func write(_ message: String, level: String = "error", at time: Int) {
        entryCount += 1
        // The zone is an hour ahead of UTC.
        let stamp = String(format: "2027-01-08 15:%02d:%02d.%06d+01:00", time / 60, time % 60, entryCount % 1_000_000)
        let lines = message.unicodeScalars.split(separator: "\n").map { "\(stamp) [\(level)] <0.9.0> \(Substring($0))" }
        switch format {
        case .text: text += lines.map { $0 + "\n" }.joined()
        case .colouredWithPrefix:
            text += lines.map { "[pod/mq-0] 2020-01-01T00:00:00.1Z \u{1B}[38;5;160m\($0)\u{1B}[0m\r\n" }.joined()
        case .json:
            let quoted = String(decoding: (try? JSONEncoder().encode(message)) ?? Data(), as: UTF8.self)
            text += #"{"time":"\#(stamp)","level":"\#(level)","msg":\#(quoted),"pid":"<0.9.0>"}"# + "\n"
        }
    }

    /// Returns the addresses of the new connection.
    mutating func connect(name: String = "billing-7", user: String? = nil, at time: Int) -> String {
        port += 1
        let addresses = "10.0.0.5:\(port) -> 10.0.0.1:5672"
        func title(_ text: String) -> String { isRabbitMQ3 ? "<0.9.0> (\(text))" : text }
        write("accepting AMQP connection \(title(addresses))", level: "info", at: time)
        write("connection \(title(addresses)) has a client-provided name: \(name)", level: "info", at: time)
        guard let user else { return addresses }
        let access = "user '\(user)' authenticated and granted access to vhost 'shop'"
        write("connection \(title("\(addresses) - \(name)")): \(access)", level: "info", at: time)
        return addresses
    }

    mutating func refuseLogin(_ reason: String = loginRefusal, name: String = "billing-7", at times: [Int]) {
        for time in times {
            let addresses = connect(name: name, at: time)
            write("Error on AMQP connection <0.9.0> (\(addresses), state: starting):\n\(reason)", at: time)
        }
    }

    mutating func refuse(_ method: String, _ reason: String, name: String = "billing-7", at times: [Int] = [0, 5, 10]) {
        for time in times {
            let client = "\(connect(name: name, user: "billing", at: time)), vhost: 'shop', user: 'billing'"
            let heading = "Channel error on connection <0.9.0> (\(client)), channel 1:"
            write("\(heading)\noperation \(method) caused a channel exception \(reason)", at: time)
        }
    }

    func add(to tally: inout RefusalTally, run: RefusalTally.Run = RefusalTally.Run(), at time: Int) {
        var parser = LogParser()
        for refusal in parser.read(bytes) { tally.add(refusal, in: run, at: Self.start + Double(time)) }
    }

    func clients(at time: Int = 12) -> [RefusedClient] {
        var tally = RefusalTally()
        add(to: &tally, at: time)
        return tally.review(at: Self.start + Double(time)).clients
    }
}
