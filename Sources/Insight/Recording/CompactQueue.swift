import WarrenManagementModel
import WarrenMonitor

/// A queue at one moment, in a tenth of the memory of a `QueueInfo`. Its figures are stored apart from the rest, which
/// rarely changes.
struct CompactQueue: Sendable {
    /// A queue without its figures. Successive moments share one instance while the queue's other fields are unchanged.
    final class Shape: Sendable {
        let queue: QueueInfo

        init(_ queue: QueueInfo) { self.queue = queue }
    }

    /// The count fields. A file stores ``figures`` in this order: these counts, the rates, the consumer utilisation,
    /// and then the value and rate of each message counter.
    private static var counts: [WritableKeyPath<QueueFields, Int?>] {
        [
            \.messagesReady, \.messagesUnacknowledged, \.messages, \.consumers, \.memory, \.messageBytes,
            \.messageBytesPersistent, \.messageBytesReady, \.messageBytesUnacknowledged,
        ]
    }
    private static var rates: [WritableKeyPath<QueueFields, RateDetails?>] {
        [\.messagesDetails, \.messagesReadyDetails, \.messagesUnacknowledgedDetails]
    }

    let shape: Shape
    /// The figures in their file order, without trailing nils.
    let figures: [Double?]

    /// Compacts a list of queues, reusing the shapes of an earlier list where they are unchanged.
    static func all(of queues: [QueueInfo], after earlier: [CompactQueue]) -> [CompactQueue] {
        let earlierByID = Dictionary(earlier.map { ($0.shape.queue.id, $0) }) { $1 }
        let counts = counts
        let rates = rates
        let counters = MessageStats.counters
        func rounded(_ rate: Double?) -> Double? { rate.flatMap { $0.isFinite ? ($0 * 100).rounded() / 100 : nil } }
        return queues.map { queue in
            var rest = queue.fields
            var figures = counts.map { rest[keyPath: $0].take().map(Double.init) }
            figures +=
                rates.map { rounded(rest[keyPath: $0].take()?.rate) } + [rounded(rest.consumerUtilisation.take())]
            if let stats = queue.messageStats {
                rest.messageStats = MessageStats()
                for counter in counters.map({ stats[keyPath: $0] }) {
                    figures += [counter.map { Double($0.value) }, rounded(counter?.rate)]
                }
            }
            figures = Array(figures.prefix((figures.lastIndex { $0 != nil } ?? -1) + 1))
            guard let old = earlierByID[queue.id], old.shape.queue.fields == rest else {
                return CompactQueue(shape: Shape(QueueInfo(rest)), figures: figures)
            }
            return old.figures == figures ? old : CompactQueue(shape: old.shape, figures: figures)
        }
    }

    /// Expands compact queues again.
    static func queues(of records: [CompactQueue]) -> [QueueInfo] {
        let counts = counts
        let rates = rates
        let counters = MessageStats.counters
        return records.map { record in
            var queue = record.shape.queue.fields
            var figures = record.figures[...]
            func next() -> Double? { figures.popFirst() ?? nil }
            for path in counts { queue[keyPath: path] = next().flatMap { Int(exactly: $0) } }
            for path in rates { queue[keyPath: path] = next().map { RateDetails(rate: $0) } }
            queue.consumerUtilisation = next()
            for path in counters where !figures.isEmpty {
                let value = next().flatMap { Int(exactly: $0) }
                let rate = next()
                queue.messageStats?[keyPath: path] = value.map { Measured($0, rate: rate) }
            }
            return QueueInfo(queue)
        }
    }
}
