import WarrenManagementModel

extension OverviewPoint {
    /// Converts a sample from the broker's own history of its totals.
    init(_ sample: KeptSample, at time: Duration) {
        self.init(Overview(), at: time)
        ready = sample.figures[.ready]
        unacknowledged = sample.figures[.unacknowledged]
        publish = sample.figures[.publish]
        confirm = sample.figures[.confirm]
        deliver = sample.figures[.deliver]
        ack = sample.figures[.ack]
        redeliver = sample.figures[.redeliver]
        let parts = [sample.figures[.returned], sample.figures[.dropped]].compactMap { $0 }
        unroutable = parts.isEmpty ? nil : parts.reduce(0, +)
    }
}

extension QueuePoint {
    /// Converts a sample from the broker's own history of a queue. Figures that such a sample lacks stay nil.
    init(_ sample: KeptSample, at time: Duration) {
        self.init(QueueInfo(vhost: "", name: ""), at: time)
        ready = sample.figures[.ready]
        unacknowledged = sample.figures[.unacknowledged]
        publish = sample.figures[.publish]
        deliver = sample.figures[.deliver]
        ack = sample.figures[.ack]
    }
}

extension TrackedObject {
    /// Converts a sample from the broker's own history of this object to a chart point.
    func point(_ sample: KeptSample, at time: Duration) -> ObjectPoint {
        let figures = sample.figures
        return switch self {
        case .exchange:
            // RabbitMQ leaves out the rate of an event that never happened.
            ObjectPoint(time: time, incoming: figures[.publishIn] ?? 0, outgoing: figures[.publishOut] ?? 0)
        case .connection: ObjectPoint(time: time, incoming: figures[.received], outgoing: figures[.sent])
        case .channel:
            ObjectPoint(
                time: time, incoming: figures[.publish], outgoing: figures[.deliver], confirmed: figures[.confirm],
                acknowledged: figures[.ack])
        case .node: ObjectPoint(time: time, level: figures[.memory], freeDisk: figures[.freeDisk])
        }
    }
}

extension Ring {
    /// Returns a copy of the ring with its gaps filled from `points`. Existing points take precedence, because a sample
    /// from the broker's history may lack some figures.
    func filled(with points: [Element], time: (Element) -> Duration) -> Ring {
        // Points closer than this count as the same sample. It is half of the broker's sampling interval.
        let tolerance = Duration.milliseconds(2_500)
        // Add only older points, so that the newest point still matches what the lists show.
        let newestTime = last.map(time)
        let missingPoints = points.filter { point in
            let pointTime = time(point)
            if let newestTime, pointTime >= newestTime { return false }
            return !contains { existing in
                time(existing) - tolerance < pointTime && pointTime <= time(existing) + tolerance
            }
        }
        var ring = Ring(capacity: capacity)
        for point in (Array(self) + missingPoints).sorted(by: { time($0) < time($1) }) { ring.append(point) }
        return ring
    }
}
