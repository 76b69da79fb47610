import WarrenTestSupport

/// One queue as the Queues panel shows it.
struct QueueLine: Equatable {
    let ready: Int
    let unacked: Int

    /// Finds a queue's line on a screen; nil where there is none or where figures are not known yet.
    init?(_ name: String, on screen: [String]) {
        var found: [Substring]?
        for line in screen {
            // The selected line has a mark after the border, which stands close to the name.
            let cells = line.drop { "│> ".contains($0) }.split(separator: " ")
            if cells.first.map(String.init) == name {
                found = cells
                break
            }
        }
        guard let cells = found else { return nil }
        // Name, type, state, ready, unacknowledged with the limit behind a slash.
        guard cells.count > 4, let ready = Int(cells[3]), let unacked = Int(cells[4].prefix { $0.isNumber }) else {
            return nil
        }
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
