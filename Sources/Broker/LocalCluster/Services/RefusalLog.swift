import Foundation
import Synchronization
import WarrenBasics
package import WarrenEngine

/// The latest refusals of clients, in the format of RabbitMQ's log. `GET /api/logs` returns them.
package final class RefusalLog: Sendable {
    /// Between this many entries and twice as many are kept.
    private static let minEntries = 500

    private struct Entry {
        let time = Date.now
        /// Stands in for the Erlang process, which tells two entries of the same time apart.
        let number: Int
        let lines: [String]
    }

    private let entries = Mutex<[Entry]>([])

    package init() {}

    package var text: String {
        let format = Date.ISO8601FormatStyle(dateTimeSeparator: .space, includingFractionalSeconds: true)
        return entries.withLock { $0 }.flatMap { entry in
            let prefix = "\(entry.time.formatted(format)) [error] <0.\(entry.number).0> "
            return entry.lines.map { prefix + $0.visible + "\n" }
        }.joined()
    }

    package func record(_ refusal: RefusedRequest) {
        let fields = [
            refusal.clientName.map { " - \($0.prefix(Int(UInt8.max)))" }, refusal.vhost.map { ", vhost: '\($0)'" },
            refusal.user.map { ", user: '\($0)'" },
        ]
        add(["Error on AMQP connection (\(refusal.connection)\(fields.compactMap { $0 }.joined())):", refusal.reason])
    }

    package func recordHTTPLogin(of user: String) {
        add(["HTTP access denied: user '\(user.prefix(Int(UInt8.max)))' - invalid credentials"])
    }

    private func add(_ lines: [String]) {
        entries.withLock { entries in
            if entries.count >= 2 * Self.minEntries { entries.removeFirst(Self.minEntries) }
            entries.append(Entry(number: (entries.last?.number ?? 0) + 1, lines: lines))
        }
    }
}
