import WarrenManagementModel

extension OverviewPoint {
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
    /// The point of a sample that the broker has kept of this object.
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
    /// The ring with earlier points in the places where it has none. A point of its own is better: a kept sample
    /// may lack figures.
    func filled(with points: [Element], time: (Element) -> Duration) -> Ring {
        // Half the time between two samples of a broker.
        let near = Duration.milliseconds(2_500)
        // The newest point stays the one that the lists show.
        let end = last.map(time)
        let earlier = points.filter { point in end.map { time(point) < $0 } ?? true }
        let added = earlier.filter { point in
            !contains { time($0) - near < time(point) && time(point) <= time($0) + near }
        }
        var ring = Ring(capacity: capacity)
        for point in (Array(self) + added).sorted(by: { time($0) < time($1) }) { ring.append(point) }
        return ring
    }
}
