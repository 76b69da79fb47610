import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

extension ObjectDetail {
    /// The details of a stream. `first` is the lookup of its first offset, if one was started. `consumers` is nil until
    /// the stream's queue has been requested individually, because the list does not include them.
    init(_ stream: StreamInfo, first: FirstOffset?, consumers: [ConsumerInfo]?, _ state: any PanelContext) {
        self.init()
        needsWholeWidth = true
        let queue = stream.queue
        head("STREAM")
        // Only RabbitMQ's streams have members, and RabbitMQ counts each stored offset as a message.
        let isOnRabbitMQ = queue.members != nil
        let note = isOnRabbitMQ ? "  (with stored offsets)" : ""
        add("messages", queue.messages.map { $0.grouped + note })
        addOffsets(stream, first, state)
        add("segments", stream.segments.map(\.grouped))
        add("retention", stream.retention ?? "none")
        addMembers(stream)
        // Stream protocol readers also appear among the queue's consumers, with an unnamed channel. Skip those, so that
        // they are not listed twice.
        let otherConsumers = stream.readers == nil ? consumers : consumers?.filter { $0.channelDetails?.name != nil }
        addReaders(stream.readers, others: otherConsumers)
        if let publishers = stream.publishers { addPublishers(publishers) }
        if stream.readers == nil, state.monitor.capabilities?.has(.streamClients) == true {
            lines.append(.row("Reader offsets require the rabbitmq_stream_management plugin.", .dim, nil))
        }
        add(arguments: queue.arguments, "ARGUMENTS")
        lines += [.empty, .row("→ the queue, with bindings and rates", .text, Link(opens: .queue(queue.id)))]
    }

    private mutating func addMembers(_ stream: StreamInfo) {
        guard let members = stream.queue.members else { return add("members", String?.none) }
        for (index, node) in members.enumerated() {
            let isDown = stream.downMembers.contains(node)
            let isLeader = node == (stream.queue.leader ?? stream.queue.node)
            let note = if isDown { " (down)" } else if isLeader { " (leader)" } else { "" }
            add(index == 0 ? "members" : "", node + note, isDown ? .warning : .text)
        }
    }

    /// Adds the first offset, or the state of its lookup `first`, and then an estimate of the last offset.
    private mutating func addOffsets(_ stream: StreamInfo, _ first: FirstOffset?, _ state: any PanelContext) {
        var offset: Int?
        switch first?.answer {
        case (.success(let firstOffset?), let readAt)?:
            offset = firstOffset
            add("first offset", "\(firstOffset)  (read \(Figures.age(state.now - readAt)) ago)")
        case (.success(nil), _)?: add("first offset", "the stream sent no message", .warning)
        case (.failure(let error), _)?: add("first offset", error.message, .warning)
        case nil where (stream.queue.messages ?? 0) == 0: add("first offset", String?.none)
        case nil:
            let hasLookupStarted = first != nil
            add("first offset", hasLookupStarted ? "reading …" : "\(state.keyName(of: .open)) reads it", .dim)
        }
        add("last committed offset", stream.lastOffset(first: offset))
    }

    /// Adds the table of readers: those of the stream protocol with their offsets, and then the `others`, for which the
    /// broker reports none. `others` is nil while they are loading.
    private mutating func addReaders(_ readers: [StreamReader]?, others: [ConsumerInfo]?) {
        head("READERS")
        func row(_ name: String, _ offset: Int?, _ lag: Int?, _ note: String, _ client: ChannelDetails?) -> Line {
            let figures = [offset.map { "\($0)" }, lag.map(\.grouped)]
            let text = Self.tableLine(name, figures.map { $0 ?? Figures.notProvided }, note)
            // For a reader of the stream protocol, `client.name` is the name of its connection.
            let connection = client?.connectionName ?? client?.name
            return .row(text, .text, connection.map { Link(opens: .connection($0)) })
        }
        // The reader that is furthest behind comes first. Readers with the same lag are sorted by title.
        let sortedReaders = (readers ?? []).sorted { left, right in
            let leftLag = left.lag ?? 0
            let rightLag = right.lag ?? 0
            return leftLag == rightLag ? left.title < right.title : leftLag > rightLag
        }
        let readerRows = sortedReaders.map { reader in
            row(
                reader.title, reader.offset, reader.lag, Self.title(reader.connection) + reader.waitingNote,
                reader.connection)
        }
        let consumerRows = (others ?? []).map {
            row(
                $0.consumerTag, nil, nil, "\(Self.title($0.channelDetails)), offset not reported",
                $0.channelDetails)
        }
        let rows = readerRows + consumerRows
        let headings = Self.tableLine("NAME", ["OFFSET", "LAG"], "CLIENT")
        let placeholder = others == nil ? "Loading …" : "none"
        lines += [.row(rows.isEmpty ? placeholder : headings, .dim, nil)] + rows
    }

    private mutating func addPublishers(_ publishers: [StreamPublisher]) {
        head("PUBLISHERS over the stream protocol")
        lines.append(
            .row(publishers.isEmpty ? "none" : Self.tableLine("NAME", ["SENT", "CONFIRMED"], "CLIENT"), .dim, nil))
        for publisher in publishers {
            let figures = [publisher.published, publisher.confirmed].map {
                $0.map(\.grouped) ?? Figures.notProvided
            }
            let refusedNote = publisher.errored.flatMap { $0 > 0 ? ", \($0.grouped) refused" : nil }
            let text = Self.tableLine(
                publisher.reference ?? "(no name)", figures, Self.title(publisher.connection) + (refusedNote ?? ""))
            let link = publisher.connection?.name.map { Link(opens: .connection($0)) }
            lines.append(.row(text, refusedNote == nil ? .text : .warning, link))
        }
    }

    private static func title(_ client: ChannelDetails?) -> String { client?.clientTitle ?? Figures.notProvided }

    /// Lays out one line of a table: a name, right-aligned figures and a note.
    private static func tableLine(_ name: String, _ figures: [String], _ note: String) -> String {
        TextTable.line(
            [name] + figures + [note], widths: [18] + figures.map { max(11, $0.count) }, figures: 1..<figures.count + 1)
    }
}

extension StreamReader {
    /// Why the reader gets no messages, as a suffix for the name of its client; empty if nothing holds it back.
    fileprivate var waitingNote: String {
        if active == false { return ", waits for its turn" }
        return credits == 0 ? ", no credit" : ""
    }
}

extension StreamInfo {
    /// An estimate of the last offset that readers can get, with a note on how it was derived; nil if it cannot be
    /// estimated.
    fileprivate func lastOffset(first: Int?) -> String? {
        func sum(_ one: Int?, _ other: Int?) -> Int? {
            guard let one, let other else { return nil }
            let (total, overflows) = one.addingReportingOverflow(other)
            return overflows ? nil : total
        }
        if let count = queue.messages, count > 0, let lastOffset = sum(first, count - 1) {
            return "about \(lastOffset)  (first offset + messages)"
        }
        return readers?.compactMap { sum($0.offset, $0.lag) }.max().map { "about \($0)  (a reader's offset + lag)" }
    }
}
