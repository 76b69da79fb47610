import WarrenBasics
import WarrenManagementModel

/// The clients of the stream protocol that were read, with their histories.
struct StreamClientTable: Sendable {
    private(set) var readers: [[String]: (info: StreamReader, lag: Timeline<Int>, offset: Timeline<Int?>)] = [:]
    /// The publishers that have a name. The broker deduplicates their messages.
    private(set) var publishers: [[String]: (info: StreamPublisher, confirmed: Timeline<Int>)] = [:]

    mutating func record(readers list: [StreamReader], at now: Seconds) {
        // If a connection has several readers of one stream, only the one that is furthest behind is recorded.
        let slowestFirst = list.filter { $0.active != false }.sorted { ($0.lag ?? 0) > ($1.lag ?? 0) }
        readers.replace(
            by: slowestFirst, key: { [$0.queue.vhost, $0.queue.name, $0.connection?.name ?? ""] },
            new: { ($0, Timeline(), Timeline()) },
            update: { reader, info in
                reader.info = info
                reader.offset.append(info.offset, at: now)
                reader.lag.append(info.lag.asCount, at: now)
            })
    }

    mutating func record(publishers list: [StreamPublisher], at now: Seconds) {
        // The broker deduplicates messages only for publishers that have a name, so the others are of no interest.
        let namedPublishers = list.filter { $0.reference?.isEmpty == false }
        publishers.replace(
            by: namedPublishers,
            key: { [$0.queue.vhost, $0.queue.name, $0.connection?.name ?? "", $0.reference ?? ""] },
            new: { ($0, Timeline()) },
            update: { publisher, info in publisher.confirmed.append(info.confirmed.asCount, at: now) })
    }
}
