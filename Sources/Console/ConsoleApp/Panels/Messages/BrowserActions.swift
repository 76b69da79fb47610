import Foundation
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenTerminal

/// Reading a queue, and what can be done with the chosen messages.
extension Action {
    /// The Queues panel offers it.
    static let browse = Action(
        name: "browse", defaultKeys: ["m"], label: "messages",
        description: "look at the messages; move, save or drop some of them",
        group: .change, isDangerous: true, needsSelection: true,
        needs: [QueueCheck.notExclusive, .reachable].map(\.need), footerRank: 7, naming: .target,
        standIn: { $0.knownQueue?.isStream == true ? .readStream : nil },
        run: { state in state.act(on: state.targetQueue) { $0.askToBrowse($1) } })

    static let markMessage = Action(
        name: "mark-message", defaultKeys: [" "], label: "mark", description: "mark the message, or its group",
        group: .list, needsSelection: true, footerRank: 2,
        run: { state in
            guard let feed = state.feed else { return [] }
            state.feed?.log.toggleMarks(feed.aimed)
            if !feed.isInGroups { state.feed?.log.move(by: 1) }
            return []
        })

    static let markMessages = Action(
        name: "mark-messages", defaultKeys: ["*"], label: "mark all", description: "mark every message that is listed",
        group: .list, needsSelection: true,
        run: { state in
            let rows = state.feed?.log.rows ?? []
            state.feed?.log.toggleMarks(rows)
            return []
        })

    static let switchToGroups = Action(
        name: "groups", defaultKeys: [.tab], label: "groups",
        description: "go to the largest group, to act on a whole one, and back",
        group: .move, needsSelection: true, needs: [.shownGroups], footerRank: 1,
        run: { state in
            state.feed?.isInGroups.toggle()
            if state.feed?.isInGroups == true { state.feed?.log.selectLargestGroup() }
            return []
        })

    static let groupBy = Action(
        name: "group-by", defaultKeys: ["b"], label: "group by",
        description: "group by cause, reason, origin, key or a header",
        group: .list, needsSelection: true,
        run: { state in
            guard let log = state.feed?.log else { return [] }
            let all = Grouping.all(for: log.rows.lazy.map(\.message))
            state.dialog = ChoiceMenu(
                title: "Group by", verb: "group", key: "b", choices: all.map { (" ", $0.title) },
                cursor: all.firstIndex(of: log.grouping) ?? 0
            ) { place, state in
                state.feed?.log.setGrouping(all[place])
                return []
            }
            return []
        })

    static let moveMessages = Action(
        name: "move-messages", defaultKeys: ["M"], label: "send back/move",
        description: "send the chosen messages back, or move or copy them",
        group: .change, isDangerous: true, needsSelection: true, needs: [.wholeMessages, .noRunningMove], footerRank: 1,
        run: { state in
            state.feed.map { state.open(.move($0.choice, copies: state.copiesDirectory, at: state.now)) } ?? []
        })

    static let dropMessages = Action(
        name: "drop-messages", defaultKeys: [.control("d")], label: "drop", description: "delete the chosen messages",
        group: .change, isDangerous: true, needsSelection: true,
        needs: [.heldMessages, .wholeMessages, .noRunningMove],
        footerRank: 2,
        run: { state in state.feed.map { state.confirm(.drop($0.choice)) } ?? [] })

    static let saveMessages = Action(
        name: "save-messages", defaultKeys: ["E"], label: "save", description: "write the chosen messages to a file",
        group: .change, needsSelection: true, needs: [.wholeMessages, .noRunningMove], footerRank: 2,
        run: { state in
            guard let choice = state.feed?.choice else { return [] }
            return state.open(.save(choice, as: state.fileName(for: choice.from), at: state.now))
        })

    static let editMessage = Action(
        name: "edit-message", defaultKeys: ["e"], label: "edit",
        description: "edit the body in $EDITOR, then publish the message",
        group: .change, isDangerous: true, needsSelection: true, needs: [.oneMessage, .wholeMessages, .noRunningMove],
        footerRank: 3,
        run: { state in
            guard let feed = state.feed, let entry = feed.chosen.first else { return [] }
            guard let text = ShownBody.text(entry.message.body[...], isCut: false) else {
                return state.refuse("edit: the body is no text; save the message, and restore a changed file")
            }
            if feed.draft?.number != entry.number { state.feed?.draft = (entry.number, entry.message.body) }
            return [.edit(state.feed?.draft?.body ?? [], isJSON: JSONLayout.lines(text, isCut: false) != nil)]
        })

    static let copyBody = Action(
        name: "copy-body", defaultKeys: ["y"], label: "copy", description: "copy the body to the terminal's clipboard",
        group: .console, needsSelection: true,
        run: { state in
            guard let body = state.feed?.log.selected.map({ ShownBody($0.message) }) else { return [] }
            guard !body.isCut, let text = body.text else {
                return state.refuse("copy: the body is \(body.isCut ? "too long" : "no text"); save the message")
            }
            return [.copy(text)]
        })
}

/// The messages of the browser that an action is about.
struct MessageChoice: Sendable {
    let messages: [ReadMessage]
    /// The queue, the stream or the exchange.
    let from: ObjectID
    /// The reading that holds them; nil if they can only be copied.
    let holder: Ticket?
    /// "41 messages: rejected from orders.eu".
    let words: String

    func order(to target: MoveOrder.Target, keeps: Bool, body: [UInt8]? = nil) -> MoveOrder {
        MoveOrder(from: from, source: .listed(messages), to: target, count: messages.count, keeps: keeps, body: body)
    }
}

extension MessageFeed {
    /// The selected message, or in the groups all of its group.
    fileprivate var aimed: [MessageLog.Entry] {
        guard let selected = log.selected else { return [] }
        return isInGroups && openAt == nil ? log.rows.filter { $0.group == selected.group } : [selected]
    }

    /// An open message is meant by itself; otherwise the marks count first.
    var chosen: [MessageLog.Entry] {
        log.marks.isEmpty || openAt != nil ? aimed : log.rows.filter { log.marks.contains($0.number) }
    }

    var choice: MessageChoice {
        let chosen = chosen
        let groups = Set(chosen.map(\.group))
        let kind = groups.count == 1 ? TextWidth.cutEnd(chosen[0].group.prefix(500), 120) : "\(groups.count) groups"
        let count =
            chosen.count == 1 ? "Message \(Figures.exact(chosen[0].number + 1))" : Figures.messages(chosen.count)
        return MessageChoice(
            messages: chosen.map(\.message), from: order.target, holder: isHolding ? ticket : nil,
            words: "\(count): \(kind).")
    }
}

extension ConsoleState {
    mutating func askToBrowse(_ id: QueueID) -> [Effect] {
        let queue = knownQueue.flatMap { $0.id == id ? $0 : nil } ?? monitor.queues.value?.items.first { $0.id == id }
        return open(.browse(id, hasConsumers: queue?.consumers != 0, copies: copiesDirectory, nextTicket(), at: now))
    }

    /// The editor has ended.
    mutating func edited(_ body: [UInt8]) {
        guard let feed, let entry = feed.chosen.first, entry.number == feed.draft?.number else { return }
        // Most editors end the last line.
        let body = body.last == 10 && entry.message.body.last != 10 ? Array(body.dropLast()) : body
        self.feed?.draft?.body = body
        guard body != entry.message.body else { return status = .note("edit: the body is unchanged; nothing was sent") }
        dialog = Form.move(feed.choice, body: body, copies: copiesDirectory, at: now)
    }

    /// A new name for a file with messages of a queue: "orders.dlq-20261228T091500Z.jsonl".
    func fileName(for queue: QueueID) -> String { queue.fileName(at: Date(timeIntervalSince1970: wallTime)) + ".jsonl" }
}

extension Precondition {
    fileprivate static let shownGroups = Precondition {
        $0.isMessageOpen
            ? "a message is open" : $0.messagesLayout.groups == nil ? "the screen is too low for groups" : nil
    }

    fileprivate static let wholeMessages = Precondition { state in
        guard let feed = state.feed else { return nil }
        if feed.withoutAMQP != nil { return "without AMQP the messages can only be viewed" }
        if feed.isHolding, feed.hold?.isReading != false { return "wait, the queue is still being read" }
        return !feed.isQueue && feed.chosen.contains(where: \.message.isCut) ? "only a part of a body was kept" : nil
    }

    fileprivate static let heldMessages = Precondition { state in
        guard let feed = state.feed, !feed.isHolding, feed.withoutAMQP == nil else { return nil }
        return feed.isQueue
            ? "the messages are back in their queue; \(state.keyName(of: .readAgain)) reads them again"
            : "these are copies; only the messages of a queue can be dropped"
    }

    fileprivate static let oneMessage = Precondition { state in
        guard let feed = state.feed, feed.openAt == nil, feed.isInGroups || feed.log.marks.count > 1 else { return nil }
        return "one message is edited at a time"
    }
}

extension Form {
    /// Asks how many messages to hold. From a queue with consumers it suggests few, because these do not get them meanwhile.
    static func browse(_ queue: QueueID, hasConsumers: Bool, copies: String?, _ ticket: Ticket, at now: Duration)
        -> Form
    {
        let most = HoldStatus.maxMessages
        let limit = Field.suggestion(.maxCount, "\(hasConsumers ? 100 : most)")
            .hint("Up to \(Figures.exact(most)) messages, and \(HoldStatus.maxBytes >> 20) MiB.")
        return Form(
            "Look at the messages of \(queue.name)", verb: "Read", fields: [limit] + safetyField(copies), at: now
        ) {
            fields throws(Problem) in
            guard let count = Int(fields[.maxCount].text), (1...most).contains(count) else {
                throw Problem(.maxCount, "enter a count from 1 to \(Figures.exact(most))")
            }
            return .browse(.look(at: queue, count: count, safetyCopies: safetyCopies(copies, fields)), ticket)
                .withPreview
        }.overAMQP.about(Mutation.holdingSummary)
    }
}

extension Mutation {
    fileprivate static let holdingSummary =
        "No consumer gets these messages until you close the browser or are idle for two minutes."

    /// Holds the first messages of a queue for the browser, or for the order `sendBack`. The change lasts until they are
    /// back in their queue.
    static func browse(_ look: MoveOrder, _ ticket: Ticket, for sendBack: MoveOrder? = nil) -> Mutation {
        let reading = ReadOrder.queue(look.from, count: look.count, safetyCopies: look.safetyCopies)
        return Mutation(
            words: Words(verb: "read", inProgress: "Reading", noun: "queue", title: look.from.name),
            target: look.from, logged: ["count": .integer(look.count)],
            request: Reading(ticket: ticket, order: sendBack ?? look),
            readBlastRadius: { endpoint throws(EndpointError) in
                let next = ["The messages are read first. You then see where they will go, and confirm."]
                return try await .moving(
                    look, summary: sendBack.map { [$0.summary] + next } ?? [holdingSummary], at: endpoint)
            },
            willStart: { state in
                state.status = nil
                guard let sendBack else { return state.showReading(reading, ticket) }
                state.feed = MessageFeed(reading, ticket, filter: MessageSelection(), at: state.now)
                state.feed?.sendBack = SendBack(order: sendBack)
                return []
            },
            perform: { context throws(EndpointError) in
                try await context.worker(MessageFeedWorker.self)
                    .browse(look, ticket, mayUseManagement: sendBack == nil, at: context.endpoint)
            },
            usesAMQP: true,
            didEnd: { state, result in
                guard state.feed?.ticket == ticket else { return }
                if case .failure(let error) = result { state.feed?.phase = .failed(error.message) }
                if let risk = try? result.get().atRisk.first {
                    guard let moved = state.feed?.sendBack?.result else { return }
                    state.status = StatusMessage(outcome: .warning, text: "\(moved.text); \(risk.clause)")
                } else if let moved = state.feed?.sendBack?.result {
                    state.status = moved
                } else if state.panel == .messages {
                    // The panel says it.
                    state.status = nil
                }
            })
    }

    /// What makes two readings the same change.
    struct Reading: Hashable, Sendable {
        let ticket: Ticket
        let order: MoveOrder
    }

    /// Deletes messages that the browser holds.
    static func drop(_ choice: MessageChoice) -> Mutation {
        var drop = move(choice.order(to: .nowhere, keeps: false), heldBy: choice.holder)
        drop.readBlastRadius = { _ in
            BlastRadius(lostMessages: choice.messages.count) { _ in
                [choice.words, "Deleted for good, and not dead-lettered. The other messages stay."]
            }
        }
        return drop
    }
}
