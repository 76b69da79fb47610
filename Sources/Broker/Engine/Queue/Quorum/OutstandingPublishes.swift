internal import DequeModule

/// The publishes that this node has sent to one quorum queue and that are neither confirmed nor refused yet. Each has
/// two numbers: that of its command to the queue, and its sequence number on its channel.
struct OutstandingPublishes {
    /// Publishes of one channel whose command numbers and publish numbers are both consecutive.
    struct Run {
        /// A channel, or a request of the control plane.
        let publisher: Origin
        /// The command number of the first publish.
        fileprivate(set) var command: UInt64
        /// The first publish's sequence number on its channel.
        fileprivate(set) var publish: UInt64
        fileprivate(set) var count: UInt64

        /// The last publish's sequence number on its channel.
        var last: UInt64 { publish + count - 1 }

        /// The `count` publishes of this run that follow its first `offset` ones.
        fileprivate func part(from offset: UInt64, count: UInt64) -> Run {
            Run(publisher: publisher, command: command + offset, publish: publish + offset, count: count)
        }
    }

    private var runs = Deque<Run>()

    /// The number of publishes. Takes time proportional to the number of runs.
    var count: Int { runs.reduce(0) { $0 + Int(clamping: $1.count) } }

    /// Adds a publish, which extends the last run if it continues that run. `publish` is its number on its channel, and
    /// `command` is the number of its command. Commands must be added in ascending order.
    mutating func add(_ publish: UInt64, of publisher: Origin, command: UInt64) {
        if let lastRun = runs.last, lastRun.publisher == publisher, lastRun.command + lastRun.count == command,
            lastRun.publish + lastRun.count == publish
        {
            runs[runs.count - 1].count += 1
        } else {
            runs.append(Run(publisher: publisher, command: command, publish: publish, count: 1))
        }
    }

    /// Removes and returns the oldest run, or the part of it up to command `number`. Returns nil if no publish up to
    /// that command is outstanding.
    mutating func popFirst(through number: UInt64) -> Run? {
        guard let run = runs.first, run.command <= number else { return nil }
        let count = min(run.count, number - run.command + 1)
        if count == run.count {
            runs.removeFirst()
        } else {
            runs[0] = run.part(from: count, count: run.count - count)
        }
        return run.part(from: 0, count: count)
    }

    /// Removes the publish with this command number, and returns it as a run of one; nil if it is not outstanding.
    mutating func remove(_ number: UInt64) -> Run? {
        // Binary search for the first run that ends after the command.
        var low = 0
        var high = runs.count
        while low < high {
            let middle = (low + high) / 2
            if runs[middle].command + runs[middle].count <= number { low = middle + 1 } else { high = middle }
        }
        guard low < runs.count, runs[low].command <= number else { return nil }
        let index = low
        let run = runs[index]
        let offset = number - run.command
        // Split the run around the removed publish.
        let earlierPart = run.part(from: 0, count: offset)
        let laterPart = run.part(from: offset + 1, count: run.count - offset - 1)
        runs.replaceSubrange(index...index, with: [earlierPart, laterPart].filter { $0.count > 0 })
        return run.part(from: offset, count: 1)
    }
}
