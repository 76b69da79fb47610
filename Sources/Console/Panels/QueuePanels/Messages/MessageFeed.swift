import WarrenBasics
package import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
package import WarrenMessagesModel
package import WarrenPanelKit

/// The state of one reading, as the Messages panel shows it. A reading is a session that gets messages from a queue, a
/// stream, a file or a tail.
package struct MessageFeed: Sendable {
    /// Held messages go back to their queue if no key is pressed for this long.
    static let idleTime: Duration = .seconds(120)

    package enum Phase: Hashable, Sendable {
        case beginning, running
        /// The console has stopped the reading.
        case stopped
        /// The reading ended unexpectedly, or could not begin. The value is the reason.
        case failed(String)
    }

    package let ticket: Ticket
    /// What the user asked to read.
    package let order: ReadOrder
    package var phase = Phase.beginning
    package var log: MessageLog
    var tail: TailStatus?
    package var hold: HoldStatus?
    package var search: SearchStatus?
    /// Set if the messages are being read in order to send them back to their origin, and not to browse them.
    package var sendBack: SendBack?
    /// Why a queue was read through the management API; nil if it was read over AMQP.
    var managementFallbackReason: String?
    /// When the user last did something with the messages.
    var lastUsedAt: Duration
    /// Whether the list of groups has the focus. Actions then apply to a whole group.
    var groupsHaveFocus = false
    /// The body that was edited last, with the number of its message. The next edit starts from it.
    var draft: (number: Int, body: [UInt8])?
    /// The stream offsets of the first and the latest message that were received.
    var offsets: (first: Int, latest: Int)?
    /// Whether the worker was asked for messages and has not sent any yet.
    var isAwaitingBatch = false
    /// The scroll position in the open message, in lines; nil while the list is shown.
    var openMessageTopLine: Int?
    /// The body format that the user chose. It is used for every message whose body can be shown in it.
    var format: BodyFormat?
    /// The laid-out lines of the selected message, for the full view or the preview under the list.
    package var page: MessagePage?
    /// The message whose body was last given to the context's `decode_command`, and what came of it.
    var decoding: BodyDecoding?

    init(_ order: ReadOrder, _ ticket: Ticket, filter: MessageSelection, at now: Duration) {
        self.order = order
        self.ticket = ticket
        lastUsedAt = now
        // If the reading starts with older messages, the selection stays on the first one.
        let followsNewest =
            switch order {
            case .tail, .stream(_, .last), .stream(_, .next): true
            case .stream, .queue, .file: false
            }
        // The messages of a queue are held unacked, so all of them must stay available to actions.
        let forgetsOldest = if case .queue = order { false } else { true }
        log = MessageLog(followsNewest: followsNewest, forgetsOldest: forgetsOldest, filter: filter)
    }

    package var isActive: Bool { phase == .beginning || phase == .running }

    var isTail: Bool { if case .tail = order { true } else { false } }

    var isTailOfExchange: Bool { if case .tail(let order) = order { order.source == .exchange } else { false } }

    package var isQueue: Bool { if case .queue = order { true } else { false } }

    /// The path of the file that is read; nil for any other reading.
    package var file: String? { if case .file(let path, _, _) = order { path } else { nil } }

    /// Whether the console holds unacked messages from a queue, or is about to.
    package var isHolding: Bool { isQueue && isActive }

    /// The fields of the filter that no message has. The log of a file holds only the messages that have matched.
    var missingFields: MissingFields { search?.missingFields ?? log.missingFields }

    /// Whether the queue has more messages than were read.
    var hasUnread: Bool { isHolding && hold?.isReading == false && (hold?.waiting ?? 0) > 0 }

    /// Appends a batch of messages. The batch is empty if ``MessageFeedWorker`` only reports that the reading has
    /// begun, or that a tail's status has changed.
    package mutating func receive(_ messages: [ReadMessage], _ status: TailStatus?) {
        phase = .running
        tail = status
        guard let lastMessage = messages.last else { return }
        if let firstOffset = offsets?.first ?? messages[0].offset, let latestOffset = lastMessage.offset {
            offsets = (firstOffset, latestOffset)
        }
        isAwaitingBatch = false
        log.append(messages)
    }

    /// Lays out the selected message in ``page``, unless the message, the width and the format are unchanged.
    mutating func updatePage(width: Int, clock: LocalClock, hasDecoder: Bool = false) {
        guard let entry = log.selected else {
            page = nil
            openMessageTopLine = nil
            return
        }
        var source = MessagePage.Source(number: entry.number, width: width, format: format)
        if hasDecoder, openMessageTopLine != nil {
            source.decoded = decoding?.number == entry.number ? decoding?.outcome : .pending
        }
        if page?.source != source { page = MessagePage(entry.message, source, clock: clock) }
    }
}

// MARK: Words

extension MessageFeed {
    /// Names the source of the messages, such as "tail of orders, key order.*".
    package var title: String {
        switch order {
        case .tail(let order): "tail of \(order.target.name)" + (order.key.isEmpty ? "" : ", key \(order.key)")
        case .stream(let id, _): "stream \(id.name)" + (offsets.map { ", offsets \($0.first) to \($0.latest)" } ?? "")
        case .queue(let id, _, _, _): "queue \(id.name)"
        case .file(let path, _, _): "file " + path.split(separator: "/").suffix(1).joined()
        }
    }

    /// The counts above the list, such as how many messages were received, skipped or are still waiting.
    package var figures: [(text: String, role: ThemeRole)] {
        var parts: [(String, ThemeRole)] = [("\(log.receivedCount.grouped) \(isQueue ? "read" : "received")", .text)]
        if let search { parts = [("\(search.searched.grouped) searched", .text)] }
        if isQueue, log.keptCount < log.receivedCount {
            parts.append(("\((log.receivedCount - log.keptCount).grouped) removed", .text))
        }
        if let hold, hold.waiting > 0, !hold.isReading {
            parts.append(("\(hold.waiting.grouped) more in the queue", .warning))
        }
        if let tail, tail.skipped > 0 {
            parts.append(("at least \(tail.skipped.grouped) skipped", .warning))
        } else if tail?.wasFull == true {
            parts.append(("queue was full: messages may be skipped", .warning))
        }
        if let complaint = missingFields.complaint {
            parts.append((complaint, .warning))
        } else if !log.filter.isEmpty {
            parts.append(("\(log.rows.count.grouped) match /\(log.filter.text)", .key))
        }
        if isActive, let tail, tail.waiting > 0 { parts.append(("\(tail.waiting.grouped) waiting", .warning)) }
        if case .tail(let order) = order, let rate = order.rate { parts.append(("limit \(rate)/s", .dim)) }
        if !isQueue, log.keptCount < log.receivedCount { parts.append(("\(log.keptCount.grouped) kept", .dim)) }
        return parts
    }

    /// A short label for the state of the reading, such as "following" or "holds 100", and its colour.
    package var state: (text: String, role: ThemeRole) {
        switch phase {
        case .beginning: return ("connecting", .dim)
        case .running where isQueue:
            let stillReadingMark = hold?.isReading == false ? "" : " …"
            return ("holds \((hold?.held ?? 0).grouped)\(stillReadingMark)", .warning)
        case .stopped where isQueue: return (managementFallbackReason == nil ? "put back" : "view only", .badge)
        case .running where file != nil:
            if search?.isDone == true { return ("whole file", .good) }
            // An unfinished search must not be rounded up to 100%.
            let share = min(search?.share ?? 0, 0.99)
            return (Figures.percent(share) + "% searched", .badge)
        case .running: return log.followsNewest ? ("following", .good) : ("not following", .badge)
        case .stopped: return ("stopped", .badge)
        case .failed: return ("ENDED", .critical)
        }
    }

    /// Explains the state of the reading, and which key to press next. `key` returns the name of an action's key.
    package func words(key: (Action) -> String) -> RowDescription {
        if let correction = missingFields.correction {
            return RowDescription(text: "The bodies have a field of that name: /\(correction)", role: .warning)
        }
        let restartHint =
            isQueue
            ? "\(key(.readAgain)) browses them again."
            : "\(key(.readAgain)) \(isTail ? "starts a new tail" : "continues"), \(key(.changeReading)) changes it."
        switch (phase, order) {
        case (.beginning, _): return RowDescription(text: "Connecting over AMQP …", role: .dim)
        case (.failed(let reason), _):
            return RowDescription(text: "\(reason.capitalizedFirst).", more: restartHint, role: .critical)
        case (.stopped, .queue): return stoppedQueueWords(restartHint: restartHint)
        case (.running, .queue): return heldQueueWords(key: key)
        case (.stopped, _):
            return RowDescription(
                text: "Stopped\(isTail ? "; the temporary queue is deleted" : ""). \(restartHint)", role: .dim)
        case (.running, .file):
            let noMatchNote = search?.isDone == true && log.rows.isEmpty ? "No message was found. " : ""
            return RowDescription(
                text: "\(noMatchNote)\(key(.moveMessages)) restores the chosen messages, \(key(.restoreAll)) "
                    + (log.filter.isEmpty ? "all of them." : "all that match."), role: .dim)
        case (.running, _) where !log.hasRoom:
            let text = isTail ? "Paused: the broker drops new copies meanwhile." : "More is read as you move down."
            return RowDescription(text: "\(text) \(key(.last)) follows the newest.", role: isTail ? .warning : .dim)
        case (.running, .stream):
            let text =
                log.receivedCount == 0 ? "No messages from this position on yet." : "New messages appear at the end."
            return RowDescription(text: "\(text) Browsing does not remove messages.", role: .dim)
        case (.running, .tail(let order)): return tailWords(order, changeKey: key(.changeReading))
        }
    }

    private func stoppedQueueWords(restartHint: String) -> RowDescription {
        guard let managementFallbackReason else {
            return RowDescription(text: "The messages are back in their queue. \(restartHint)", role: .dim)
        }
        return RowDescription(
            text: "Read via the management API and put back: headers may differ.",
            more: "Over AMQP: \(managementFallbackReason).",
            role: .warning)
    }

    /// Explains that consumers cannot get the held messages or, if nothing was read, why not. If the queue has more
    /// messages than were read, it also says how to search them all.
    private func heldQueueWords(key: (Action) -> String) -> RowDescription {
        if let reason = hold?.stopReason, hold?.isReading == false {
            return RowDescription(
                text:
                    "The rest was not read: \(reason). \(key(.stopMove)), and then \(key(.readAgain)), offers to read on.",
                role: .warning)
        }
        if log.receivedCount == 0, let hold, !hold.isReading {
            let delayed = hold.delayed > 0 ? " It delays \(hold.delayed.grouped), which cannot be read yet." : ""
            let text =
                hold.waiting == 0
                ? "The queue has no ready messages." + delayed
                : "The queue delivered nothing: another consumer may have sole access."
            return RowDescription(text: text, role: .warning)
        }
        if hasUnread {
            return RowDescription(
                text:
                    "No consumer gets these now. \(key(.takeAll)) moves the whole queue to a file for searching.",
                role: .dim)
        }
        return RowDescription(
            text: "No consumer gets them until you press \(key(.back)) or are idle for two minutes.", role: .dim)
    }

    /// Explains which messages a running tail copies, with a warning if it misses some or takes unroutable ones.
    private func tailWords(_ order: TailOrder, changeKey: String) -> RowDescription {
        if order.takesUnroutable {
            let text = "Unroutable messages count as routed while this tail runs: publishers do not get them back."
            return RowDescription(text: text, role: .warning)
        }
        let bindingCount = tail?.plan.bindings.count ?? 0
        let skippedNote = tail?.plan.blindSpot(of: order)
        if order.source == .queue {
            let text =
                bindingCount == 0
                ? "The queue has no binding that can be copied."
                : "Copies of what reaches the queue (\(bindingCount.counting("binding")))."
            let missesMuch = bindingCount == 0 || tail?.plan.uncopiedExchanges.isEmpty == false
            return RowDescription(text: "\(text) \(skippedNote ?? "")", role: missesMuch ? .warning : .dim)
        }
        guard bindingCount > 0 else {
            let cause = "No queue is bound\(order.key.isEmpty ? "" : " with this key"), so nothing is copied."
            return RowDescription(
                text: "\(cause) \(changeKey) can add unroutable messages.", more: skippedNote, role: .warning)
        }
        let bindings = bindingCount.counting("binding")
        return RowDescription(
            text: "Copies of the messages that reach a queue (\(bindings)). \(skippedNote ?? "Routing is unchanged.")",
            role: skippedNote == nil ? .dim : .warning)
    }
}
