import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenRecording
import WarrenTerminal

/// Beginning, following and ending the reading of a queue, a tail or a stream.
extension ConsoleState {
    var feed: MessageFeed? {
        get { self[MessagesPanel.self].feed }
        set { self[MessagesPanel.self].feed = newValue }
    }

    /// Whether the Messages panel shows one message instead of the list.
    var isMessageOpen: Bool { feed?.openAt != nil }

    /// Replaces the reading and opens the Messages panel. The filter stays while the object is the same.
    mutating func showReading(_ order: ReadOrder, _ ticket: Ticket) -> [Effect] {
        let filter = feed?.order.target == order.target ? feed?.log.filter : nil
        feed = MessageFeed(order, ticket, filter: filter ?? MessageSelection(), at: now)
        return show(.messages)
    }

    /// Begins a tail, after a confirmation if it changes routing.
    mutating func tail(_ order: TailOrder) -> [Effect] {
        let mutation = Mutation.tail(order, nextTicket())
        return order.takesUnroutable ? confirm(mutation) : send(mutation)
    }

    mutating func read(_ stream: QueueID, from start: StreamStart) -> [Effect] {
        let ticket = nextTicket()
        status = nil
        return showReading(.stream(stream, from: start), ticket) + [.read(.begin(ticket, stream, start))]
    }

    /// Ends the reading; its messages stay on the screen.
    mutating func stopReading() -> [Effect] {
        guard let ticket = feed?.ticket, feed?.isActive == true else { return [] }
        feed?.phase = .stopped
        return [.read(.stop(ticket))]
    }

    /// Starts an ended reading again: a new tail, a queue from its front, or a stream behind the latest message.
    mutating func readAgain() -> [Effect] {
        guard let old = feed else { return [] }
        switch old.order {
        case .tail(let order): return tail(order)
        case .queue(let id, _, _): return askToBrowse(id)
        case .stream(let id, let start):
            let effects = read(id, from: old.offsets.map { .offset(min($0.latest, .max - 1) + 1) } ?? start)
            feed?.log = old.log
            feed?.offsets = old.offsets
            return effects
        }
    }

    /// Filters the messages. A stream is read again from where it began, because older matches may be forgotten.
    mutating func filterMessages(_ filter: MessageSelection) -> [Effect] {
        guard let old = feed, filter != old.log.filter else { return [] }
        feed?.log.setFilter(filter)
        guard case .stream(let id, _) = old.order, let first = old.offsets?.first, old.log.kept < old.log.received
        else { return [] }
        return read(id, from: .offset(first))
    }

    mutating func receive(_ news: ReadNews) {
        switch news {
        case .arrived(let ticket, let messages, let status):
            if feed?.ticket == ticket, feed?.isActive == true { feed?.receive(messages, status) }
        case .holds(let ticket, let status): if feed?.ticket == ticket { feed?.hold = status }
        case .fetched(let ticket, let messages, let reason):
            guard feed?.ticket == ticket else { return }
            feed?.log.append(messages)
            feed?.withoutAMQP = reason
            feed?.phase = .stopped
        case .ended(let ticket, let reason):
            guard let ended = feed, ended.ticket == ticket, ended.isActive else { return }
            feed?.phase = .failed(reason)
            if panel != .messages {
                status = StatusMessage(
                    outcome: .failed, text: "The \(ended.isQueue ? "reading of " : "")\(ended.title) ended: \(reason)")
            }
        case .firstOffset(let stream, let result):
            guard self[StreamsPanel.self].firstOffset?.stream == stream else { return }
            let now = now
            self[StreamsPanel.self].firstOffset?.found(result, at: now)
        }
    }

    /// After each event: prepares what the panel draws, and asks for more messages if they fit.
    mutating func settleReading() -> [Effect] {
        guard var settled = feed else { return [] }
        let isLookedAt = panel == .messages || settled.sendBack != nil
        let busyAt = self[QueuesPanel.self].move != nil ? now : isLookedAt ? inputAt : .zero
        settled.touchedAt = max(settled.touchedAt, busyAt)
        if settled.isHolding, now - settled.touchedAt >= MessageFeed.idleTime { return stopReading() }
        defer { feed = settled }
        if panel == .messages {
            let layout = messagesLayout
            if layout.groups == nil { settled.isInGroups = false }
            settled.log.top = layout.top(of: settled.log)
            if settled.openAt != nil || layout.preview != nil {
                settled.settlePage(
                    width: layout.pageWidth(isOpen: settled.openAt != nil, in: panelSize), utcOffset: settings.utcOffset
                )
            }
            let last = max(0, (settled.page?.lines.count ?? 0) - layout.page.count)
            settled.openAt = settled.openAt.map { max(0, min($0, last)) }
        }
        guard settled.phase == .running, !settled.isAsking, settled.log.hasRoom else { return [] }
        settled.isAsking = true
        return [.read(.more(settled.ticket))]
    }

    /// Runs the common actions on the messages; nil for those that mean the same as everywhere.
    mutating func performOnMessages(_ action: Action) -> [Effect]? {
        guard feed != nil else { return action == .back ? leaveMessages() : nil }
        let layout = messagesLayout
        if let step = action.step {
            if let line = feed?.openAt {
                feed?.openAt = line + step.lines(height: layout.page.count)
            } else if feed?.isInGroups == true {
                feed?.log.moveGroup(by: step.lines(height: layout.groups?.rows ?? 0))
            } else {
                let follows = step == .last && feed?.isQueue == false
                feed?.log.move(by: step.lines(height: layout.rows.count))
                feed?.log.follows = follows
            }
            return []
        }
        switch action {
        case .open:
            feed?.log.follows = false
            feed?.openAt = 0
        case .back where isMessageOpen: feed?.openAt = nil
        case .back where feed?.log.marks.isEmpty == false: feed?.log.clearMarks()
        case .back where feed?.log.filter.isEmpty == false: return filterMessages(MessageSelection())
        case .back: return stopReading() + leaveMessages()
        case .pause where feed?.isQueue == false && !isMessageOpen && past.shownTime == nil && !monitor.isPaused:
            feed?.log.follows.toggle()
        default: return nil
        }
        return []
    }

    private mutating func leaveMessages() -> [Effect] {
        status = nil
        return show(trail.last ?? .exchanges)
    }
}
