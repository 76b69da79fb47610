package import WarrenManagementModel

/// The traffic of a watched queue over time, as the broker has counted it.
package struct QueueFlow: Hashable, Sendable, Codable {
    /// What happened in one ``QueueFlow/step``. The rates are in messages per second.
    package struct Sample: Hashable, Sendable, Codable {
        /// The rate of publishes. RabbitMQ also counts those that it never confirms.
        package var published = 0.0
        package var delivered = 0.0
        /// The rate of acknowledgements, and of deliveries that need none.
        package var finished = 0.0
        /// The ready and unacknowledged messages at the end of the step.
        package var depth = 0
        /// Set if the rate of publishes, or those of deliveries, miss clients whose traffic cannot be counted.
        package var missesPublishes, missesDeliveries: Bool?

        package init(published: Double, delivered: Double, finished: Double, depth: Int) {
            self.published = published
            self.delivered = delivered
            self.finished = finished
            self.depth = depth
        }

        /// Whether consumers got or finished a message.
        package var isMoving: Bool { delivered > 0 || finished > 0 }

        /// Whether it shows for certain whether messages have moved.
        package var isConclusive: Bool { isMoving || missesDeliveries != true }

        /// Each node counts its own clients, and takes its counts with it when it fails. So of two readings of the
        /// same step, the higher figures are the more complete ones.
        fileprivate func completed(by other: Sample) -> Sample {
            var sample = Sample(
                published: max(published, other.published), delivered: max(delivered, other.delivered),
                finished: max(finished, other.finished), depth: max(depth, other.depth))
            sample.missesPublishes = missesPublishes ?? other.missesPublishes
            sample.missesDeliveries = missesDeliveries ?? other.missesDeliveries
            return sample
        }
    }

    /// Where the queue's consumers were connected.
    package struct Consumers: Hashable, Sendable, Codable {
        /// The nodes of the consumers that get deliveries, sorted.
        package var activeNodes: [String]
        /// Whether a consumer waits to become the single active one.
        package var hasStandby: Bool
        /// How long the queue waits for a consumer whose node is gone; nil if it does not wait.
        package var disconnectedTimeout: Milliseconds?

        package init(activeNodes: [String], hasStandby: Bool, disconnectedTimeout: Milliseconds?) {
            self.activeNodes = activeNodes
            self.hasStandby = hasStandby
            self.disconnectedTimeout = disconnectedTimeout
        }
    }

    /// RabbitMQ's default statistics interval.
    package static let step: Milliseconds = 5_000

    package let id: QueueID
    /// The keys number the steps from time 0 of the log. A step without a sample was not observed.
    package var samples: [Int: Sample] = [:]
    /// The consumers in each step in which they were read.
    package var consumers: [Int: Consumers] = [:]

    package init(id: QueueID) { self.id = id }

    /// The number of the step that contains a time.
    package static func index(at time: Milliseconds) -> Int { Int((time / step).rounded(.down).clamped) }

    /// When a step begins.
    package static func start(of index: Int) -> Milliseconds { step * Double(index) }

    fileprivate var isEmpty: Bool { samples.isEmpty && consumers.isEmpty }
}

extension [QueueFlow] {
    package subscript(queue id: QueueID) -> QueueFlow? { first { $0.id == id } }

    /// Adds later readings, which may also complete the samples of earlier steps.
    package mutating func merge(_ readings: [QueueFlow]) {
        for reading in readings {
            guard let index = firstIndex(where: { $0.id == reading.id }) else {
                append(reading)
                continue
            }
            self[index].samples.merge(reading.samples) { $0.completed(by: $1) }
            self[index].consumers.merge(reading.consumers) { $1 }
        }
    }

    /// What has to be merged into `earlier` to arrive at these flows.
    package func excerpt(since earlier: [QueueFlow]) -> [QueueFlow] {
        guard self != earlier else { return [] }
        return keepingSteps { flow, index in
            let old = earlier[queue: flow.id]
            return old?.samples[index] != flow.samples[index] || old?.consumers[index] != flow.consumers[index]
        }
    }

    /// The flows with only the steps that `isKept` selects by their number.
    package func keepingSteps(where isKept: (QueueFlow, Int) -> Bool) -> [QueueFlow] {
        compactMap { flow in
            var rest = flow
            rest.samples = flow.samples.filter { isKept(flow, $0.key) }
            rest.consumers = flow.consumers.filter { isKept(flow, $0.key) }
            return rest.isEmpty ? nil : rest
        }
    }
}
