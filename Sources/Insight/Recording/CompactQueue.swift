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

    /// The fields of a queue that hold counts. Recordings store ``figures`` in this order: these counts, the rates, the
    /// consumer utilisation, and then the value and rate of each message counter.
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
    static func compacting(_ queues: [QueueInfo], reusing earlier: [CompactQueue]) -> [CompactQueue] {
        let earlierByID = Dictionary(earlier.map { ($0.shape.queue.id, $0) }) { _, last in last }
        // Build the arrays of key paths once, rather than for each queue.
        let counts = counts
        let rates = rates
        let counters = MessageStats.counters
        return queues.map { queue in
            // `take()` moves each figure out of the fields, so that only the shape remains in them.
            var otherFields = queue.fields
            var figures = counts.map { otherFields[keyPath: $0].take().map(Double.init) }
            figures += rates.map { roundedToHundredths(otherFields[keyPath: $0].take()?.rate) }
            figures.append(roundedToHundredths(otherFields.consumerUtilisation.take()))
            if let stats = queue.messageStats {
                // Leave empty statistics behind, so that `expanding` can tell that the queue had statistics.
                otherFields.messageStats = MessageStats()
                for counter in counters.map({ stats[keyPath: $0] }) {
                    figures += [counter.map { Double($0.value) }, roundedToHundredths(counter?.rate)]
                }
            }
            figures = withoutTrailingNils(figures)
            guard let earlierRecord = earlierByID[queue.id], earlierRecord.shape.queue.fields == otherFields else {
                return CompactQueue(shape: Shape(QueueInfo(otherFields)), figures: figures)
            }
            // If nothing has changed, the earlier array of figures is shared too.
            return earlierRecord.figures == figures
                ? earlierRecord : CompactQueue(shape: earlierRecord.shape, figures: figures)
        }
    }

    /// Rounds a value to two decimals. Returns nil if it is not finite, because JSON cannot represent such a value.
    private static func roundedToHundredths(_ value: Double?) -> Double? {
        guard let value, value.isFinite else { return nil }
        return (value * 100).rounded() / 100
    }

    private static func withoutTrailingNils(_ figures: [Double?]) -> [Double?] {
        guard let lastKnownIndex = figures.lastIndex(where: { $0 != nil }) else { return [] }
        return Array(figures[...lastKnownIndex])
    }

    /// Rebuilds the full queues, by putting the figures back in the order in which they were compacted.
    static func expanding(_ records: [CompactQueue]) -> [QueueInfo] {
        let counts = counts
        let rates = rates
        let counters = MessageStats.counters
        return records.map { record in
            var queue = record.shape.queue.fields
            var figures = record.figures[...]
            func nextFigure() -> Double? { figures.popFirst() ?? nil }
            for path in counts { queue[keyPath: path] = nextFigure().flatMap { Int(exactly: $0) } }
            for path in rates { queue[keyPath: path] = nextFigure().map { RateDetails(rate: $0) } }
            queue.consumerUtilisation = nextFigure()
            for path in counters where !figures.isEmpty {
                let value = nextFigure().flatMap { Int(exactly: $0) }
                let rate = nextFigure()
                queue.messageStats?[keyPath: path] = value.map { Measured($0, rate: rate) }
            }
            return QueueInfo(queue)
        }
    }
}
