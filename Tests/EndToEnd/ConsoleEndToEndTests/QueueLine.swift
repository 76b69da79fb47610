import WarrenTestSupport

/// One queue as the Queues panel shows it.
struct QueueLine: Equatable {
    let ready: Int
    let unacked: Int

    /// Finds a queue's line on a screen; nil where there is none or where figures are not known yet.
    init?(_ name: String, on screen: [String]) {
        // The selected line has a mark after the border, which stands close to the name.
        guard let line = screen.first(where: { $0.drop { "│> ".contains($0) }.hasPrefix(name + " ") }) else {
            return nil
        }
        // Which columns are shown depends on the room. A figure ends where its head ends; the unacknowledged ones have a limit behind a slash.
        func figure(under head: String) -> Int? {
            guard let heads = screen.first(where: { $0.contains(" NAME") && $0.contains(head) }),
                let range = heads.firstRange(of: head)
            else { return nil }
            let end = heads[..<range.upperBound].count + heads[range.upperBound...].prefix { "▼▲".contains($0) }.count
            return line.prefix(end).split(separator: " ").last.flatMap { Int($0.prefix(while: \.isNumber)) }
        }
        guard let ready = figure(under: "READY"), let unacked = figure(under: "UNACKED") else { return nil }
        self.ready = ready
        self.unacked = unacked
    }

    init(ready: Int, unacked: Int) {
        self.ready = ready
        self.unacked = unacked
    }
}

extension TmuxSession {
    /// Waits until the panel shows a queue with these figures.
    @discardableResult
    func wait(for queue: String, ready: Int, unacked: Int, within deadline: Duration = patience) async throws
        -> [String]
    {
        try await wait(for: "\(queue): \(ready) ready, \(unacked) unacked", within: deadline) { screen in
            QueueLine(queue, on: screen) == QueueLine(ready: ready, unacked: unacked)
        }
    }
}
