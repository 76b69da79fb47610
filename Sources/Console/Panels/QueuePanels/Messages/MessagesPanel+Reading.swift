import WarrenChanges
package import WarrenManagementModel
package import WarrenMessagesModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// Starting and stopping a reading: a session that gets messages from a queue, a stream, a file or an exchange's tail.
extension PanelContext {
    package var feed: MessageFeed? { self[MessagesPanel.self].feed }

    /// Whether the Messages panel shows one message instead of the list.
    var isMessageOpen: Bool { feed?.openMessageTopLine != nil }

    /// Opens the Messages panel with a new, empty ``MessageFeed`` for `order`. The message filter is kept if the same
    /// queue, stream or exchange is read again.
    func showReading(_ order: ReadOrder, _ ticket: Ticket) -> [PanelEffect] {
        let filter = feed?.order.target == order.target ? feed?.log.filter : nil
        let newFeed = MessageFeed(order, ticket, filter: filter ?? MessageSelection(), at: now)
        return [MessagesPanel.change { $0.feed = newFeed }, .show(.messages)]
    }

    /// Starts a tail. It asks for confirmation first if the tail includes unroutable messages, because
    /// publishers then no longer get those back.
    func tail(_ order: TailOrder) -> [PanelEffect] {
        let consoleOrder = ConsoleOrder.tail(order, newTicket)
        return [order.takesUnroutable ? .confirm(consoleOrder) : .send(consoleOrder)]
    }

    /// Clears the status line, opens the Messages panel and starts reading a stream at `start`.
    package func read(_ stream: QueueID, from start: StreamStart) -> [PanelEffect] {
        let ticket = newTicket
        let showFeed = showReading(.stream(stream, from: start), ticket)
        return [.status(nil)] + showFeed + [.read(.begin(ticket, stream, start))]
    }

    /// Stops reading messages. Those that were already received stay on the screen.
    package func stopReading() -> [PanelEffect] {
        guard let feed, feed.isActive else { return [] }
        return [MessagesPanel.change { $0.feed?.phase = .stopped }, .read(.stop(feed.ticket))]
    }

    /// Starts reading again after a stop. A tail starts anew, a queue or a file is read from its beginning, and a
    /// stream continues after the latest message that was received.
    func readAgain() -> [PanelEffect] {
        guard let oldFeed = feed else { return [] }
        switch oldFeed.order {
        case .tail(let order): return tail(order)
        case .queue(let id, _, _, _): return askToBrowse(id, hasMetLimit: oldFeed.hold?.stopReason != nil)
        case .file(let path, let id, _): return search(path, from: id, only: oldFeed.log.filter)
        case .stream(let id, let start):
            // The `min` prevents an overflow.
            let nextOffset = oldFeed.offsets.map { min($0.latest, .max - 1) + 1 }
            // A new reading starts with an empty feed, so carry over the messages that were already received.
            return read(id, from: nextOffset.map(StreamStart.offset) ?? start) + [
                MessagesPanel.change { panel in
                    panel.feed?.log = oldFeed.log
                    panel.feed?.offsets = oldFeed.offsets
                }
            ]
        }
    }

    /// Filters the messages. A file is searched again from its start. If older messages of a stream were already
    /// discarded, the stream is read again from the first offset received, because they may match.
    ///
    /// Nothing happens if `filter` equals `previousFilter`, which defaults to the feed's current filter. The filter
    /// prompt must pass `previousFilter`, because it has already changed the feed's filter while the user typed.
    func filterMessages(_ filter: MessageSelection, after previousFilter: MessageSelection? = nil) -> [PanelEffect] {
        guard let oldFeed = feed, filter != (previousFilter ?? oldFeed.log.filter) else { return [] }
        if let path = oldFeed.file { return search(path, from: oldFeed.order.target, only: filter) }
        let applyFilter = MessagesPanel.change { $0.feed?.log.setFilter(filter) }
        let hasDiscardedMessages = oldFeed.log.keptCount < oldFeed.log.receivedCount
        guard hasDiscardedMessages, case .stream(let id, _) = oldFeed.order, let firstOffset = oldFeed.offsets?.first
        else { return [applyFilter] }
        return [applyFilter, MessagesPanel.update { _, state in state.read(id, from: .offset(firstOffset)) }]
    }
}

extension MessageFeed {
    /// Returns the `run` closure for an action that only applies `change` to the panel's ``MessageFeed``.
    static func changing(_ change: @escaping @Sendable (inout MessageFeed) -> Void)
        -> @Sendable (any PanelContext) -> [PanelEffect]
    {
        { _ in
            [
                MessagesPanel.change { panel in
                    guard var feed = panel.feed else { return }
                    change(&feed)
                    panel.feed = feed
                }
            ]
        }
    }
}

/// Handling the events and key presses of a running reading.
extension MessagesPanel {
    /// Marks the reading as failed if the order that should have started it failed.
    static func markFailedIfNeeded(after result: Result<OrderResult, EndpointError>) -> [PanelEffect] {
        guard case .failure(let error) = result else { return [] }
        return [change { $0.feed?.phase = .failed(error.message) }]
    }

    /// Applies an event from the worker. Events of an earlier reading, which has another ticket, are ignored.
    package mutating func receive(_ news: ReadNews, _ state: any PanelContext) -> [PanelEffect] {
        switch news {
        case .arrived(let ticket, let messages, let status):
            if feed?.ticket == ticket, feed?.isActive == true { feed?.receive(messages, status) }
        case .holds(let ticket, let status): if feed?.ticket == ticket { feed?.hold = status }
        case .searched(let ticket, let status): if feed?.ticket == ticket { feed?.search = status }
        case .fetched(let ticket, let messages, let reason):
            guard feed?.ticket == ticket else { break }
            feed?.log.append(messages)
            feed?.managementFallbackReason = reason
            feed?.phase = .stopped
        case .ended(let ticket, let reason):
            guard let endedFeed = feed, endedFeed.ticket == ticket, endedFeed.isActive else { break }
            feed?.phase = .failed(reason)
            // The Messages panel shows the failure itself. Any other panel needs a message in the status line.
            guard state.panel != .messages else { break }
            let subject = endedFeed.isQueue ? "Browsing \(endedFeed.title)" : "The \(endedFeed.title)"
            return [.refuse("\(subject) ended: \(reason)")]
        case .firstOffset(let stream, let result):
            let now = state.now
            return [
                StreamsPanel.change { if $0.firstOffset?.stream == stream { $0.firstOffset?.record(result, at: now) } }
            ]
        }
        return []
    }

    /// Called when the user's editor has closed. Keeps `body` as the draft and, if it differs from the original, opens
    /// the form that asks where to publish it.
    package mutating func edited(_ body: [UInt8], _ state: any PanelContext) -> [PanelEffect] {
        // Ignore the edit unless the message that was given to the editor is still the one that actions apply to.
        guard let feed, let entry = feed.targetEntries.first, entry.number == feed.draft?.number else { return [] }
        // Most editors add a newline at the end.
        let newline = UInt8(ascii: "\n")
        let hasAddedNewline = body.last == newline && entry.message.body.last != newline
        let body = hasAddedNewline ? Array(body.dropLast()) : body
        self.feed?.draft?.body = body
        guard body != entry.message.body else { return [.note("edit: the body is unchanged; nothing was sent")] }
        return [
            .form(
                .move(
                    feed.choice, body: body, copies: state.newCopiesDirectory,
                    notes: state.broker.actionLog?.restoreNotes,
                    at: state.now))
        ]
    }

    /// Puts held messages back if the user has been idle for too long, fits the feed to the screen, requests another
    /// batch if there is room, and advances a send-back that is in progress.
    package mutating func afterEvent(_ state: any PanelContext) -> [PanelEffect] {
        // Once the broker has first answered, count the messages that exist only in files. A replay has no broker,
        // and so never counts them.
        if onlyInFiles == nil, let folder = state.existingCopiesDirectory, state.monitor.overview.value != nil,
            !state.isReplay
        {
            // This makes all later calls skip the count, including the recursive one below.
            onlyInFiles = []
            return [.request(CountTaken(folder: folder))] + afterEvent(state)
        }
        guard var updatedFeed = feed else { return [] }
        updatedFeed.lastUsedAt = max(updatedFeed.lastUsedAt, Self.lastActivity(on: updatedFeed, state))
        if updatedFeed.isHolding, state.now - updatedFeed.lastUsedAt >= MessageFeed.idleTime {
            return state.stopReading()
        }
        defer { feed = updatedFeed }
        if state.panel == .messages { Self.fitToScreen(&updatedFeed, state) }
        let needsMore = updatedFeed.phase == .running && !updatedFeed.isAwaitingBatch && updatedFeed.log.hasRoom
        if needsMore { updatedFeed.isAwaitingBatch = true }
        return (needsMore ? [.read(.more(updatedFeed.ticket))] : []) + updatedFeed.advanceSendBack(state)
            + updatedFeed.decodeOpenMessage(state)
    }

    /// When the user last used the feed's messages, for the idle timeout; zero if they are not in use now. A running
    /// move counts as use, and so does a key press in the Messages panel or during a send-back.
    private static func lastActivity(on feed: MessageFeed, _ state: any PanelContext) -> Duration {
        if state[QueuesPanel.self].move != nil { return state.now }
        let isInUse = state.panel == .messages || feed.sendBack != nil
        return isInUse ? state.inputAt : .zero
    }

    /// Adjusts the scroll positions and the wrapped message to the size of the panel.
    private static func fitToScreen(_ feed: inout MessageFeed, _ state: any PanelContext) {
        let layout = state.messagesLayout
        if layout.groups == nil { feed.groupsHaveFocus = false }
        feed.log.top = layout.top(of: feed.log)
        if feed.openMessageTopLine != nil || layout.preview != nil {
            feed.updatePage(
                width: layout.pageWidth(isOpen: feed.openMessageTopLine != nil, in: state.panelSize),
                clock: state.clock, hasDecoder: state.broker.decodeCommand != nil
            )
        }
        let maxScrollPosition = max(0, (feed.page?.lines.count ?? 0) - layout.page.count)
        feed.openMessageTopLine = feed.openMessageTopLine.map { max(0, min($0, maxScrollPosition)) }
    }

    /// Handles moving, opening, going back and pausing. Each press of the back key undoes one thing: the open message,
    /// the marks, the filter, and finally the reading itself. Returns nil for any other action.
    package mutating func perform(_ action: Action, _ state: any PanelContext) -> [PanelEffect]? {
        let leave: [PanelEffect] = [.status(nil), .show(state.lastPanel ?? .exchanges)]
        guard feed != nil else { return action == .back ? leave : nil }
        // Only a tail and a stream keep receiving new messages.
        let canFollow = feed?.isQueue == false && feed?.file == nil
        if let step = action.step {
            if let line = feed?.openMessageTopLine {
                feed?.openMessageTopLine = line + step.lines(height: state.messagesLayout.page.count)
            } else {
                moveSelection(by: step, canFollow: canFollow, state.messagesLayout)
            }
            return []
        }
        switch action {
        case .open:
            feed?.log.followsNewest = false
            feed?.openMessageTopLine = 0
        case .back where state.isMessageOpen: feed?.openMessageTopLine = nil
        case .back where feed?.log.marks.isEmpty == false: feed?.log.clearMarks()
        case .back where feed?.log.filter.isEmpty == false: return state.filterMessages(MessageSelection())
        case .back: return state.stopReading() + leave
        // In the list of a live tail or stream, the pause key stops following new messages instead of the polling.
        case .pause:
            let isLive = !state.showsPast && !state.monitor.isPaused
            guard canFollow, isLive, !state.isMessageOpen else { return nil }
            feed?.log.followsNewest.toggle()
        default: return nil
        }
        return []
    }

    /// Moves the selection among the groups or the messages, whichever has the focus. If `canFollow` is true, jumping
    /// to the last message starts following new ones.
    private mutating func moveSelection(by step: Action.Step, canFollow: Bool, _ layout: MessagesLayout) {
        if feed?.groupsHaveFocus == true {
            feed?.log.moveGroup(by: step.lines(height: layout.groups?.rows ?? 0))
        } else {
            feed?.log.move(by: step.lines(height: layout.rows.count))
            feed?.log.followsNewest = step == .last && canFollow
        }
    }
}
