import Foundation
import WarrenBasics
package import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMessagesModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// The actions of the message browser, which reads a queue's messages and holds them unacked while they are shown.
extension Action {
    /// Opens the selected queue of the Queues panel in the browser.
    package static let browse = Action(
        name: "browse", defaultKeys: ["m"], label: "browse",
        description: "browse the messages; move, save or drop some of them",
        group: .change, isDangerous: true, operation: .move, needsSelection: true,
        needs: [QueueCheck.notExclusive, .reachable].map(\.asPrecondition), footerRank: 7, naming: .target,
        substitute: { $0.knownQueue?.isStream == true ? .readStream : nil },
        run: { state in state.act(on: state.targetQueue) { state.askToBrowse($0) } })

    static let markMessage = Action(
        name: "mark-message", defaultKeys: [" "], label: "mark", description: "mark the message, or its group",
        group: .list, needsSelection: true, footerRank: 2,
        run: MessageFeed.changing { feed in
            feed.log.toggleMarks(feed.selectedEntries)
            if !feed.groupsHaveFocus { feed.log.move(by: 1) }
        })

    package static let markMessages = Action(
        name: "mark-messages", defaultKeys: ["*"], label: "mark all", description: "mark every message that is listed",
        group: .list, needsSelection: true,
        run: MessageFeed.changing { $0.log.toggleMarks($0.log.rows) })

    static let switchToGroups = Action(
        name: "groups", defaultKeys: [.tab], label: "groups",
        description: "switch between the groups and the messages, to act on a whole group",
        group: .move, needsSelection: true, needs: [.shownGroups], footerRank: 1,
        run: MessageFeed.changing { feed in
            feed.groupsHaveFocus.toggle()
            if feed.groupsHaveFocus { feed.log.selectLargestGroup() }
        })

    static let groupBy = Action(
        name: "group-by", defaultKeys: ["Z", .function(5)], label: "group by",
        description: "group by cause, key, a property, a header or a field of the body",
        group: .list, needsSelection: true,
        run: { state in
            guard let log = state.feed?.log else { return [] }
            let groupings = Grouping.all(for: log.rows)
            let menu = ChoiceMenu(
                title: "Group by", verb: "group", key: "Z", choices: groupings.map { (" ", $0.title) },
                cursor: groupings.firstIndex(of: log.grouping) ?? 0
            ) { index, _ in [MessagesPanel.change { $0.feed?.log.setGrouping(groupings[index]) }] }
            return [.dialog(menu)]
        })

    package static let moveMessages = Action(
        name: "move-messages", defaultKeys: ["M"], label: "send back/move",
        description: "send the chosen messages back, or move or copy them",
        group: .change, isDangerous: true, operation: .move, needsSelection: true,
        needs: [.wholeMessages, .noRunningMove], footerRank: 1,
        run: { state in
            guard let choice = state.feed?.choice else { return [] }
            let notes = state.broker.actionLog?.restoreNotes
            return [.form(.move(choice, copies: state.newCopiesDirectory, notes: notes, at: state.now))]
        })

    package static let dropMessages = Action(
        name: "drop-messages", defaultKeys: [.control("d")], label: "drop", description: "delete the chosen messages",
        group: .change, isDangerous: true, operation: .move, needsSelection: true,
        needs: [.heldMessages, .wholeMessages, .noRunningMove],
        footerRank: 2,
        run: { state in state.feed.map { [.confirm(.drop($0.choice, copy: state.copy(of: $0.choice.from)))] } ?? [] })

    static let saveMessages = Action(
        name: "save-messages", defaultKeys: ["E"], label: "save", description: "write the chosen messages to a file",
        group: .change, needsSelection: true, needs: [.wholeMessages, .noRunningMove], footerRank: 2,
        run: { state in
            guard let choice = state.feed?.choice else { return [] }
            return [.form(.save(choice, as: state.fileName(for: choice.from), at: state.now))]
        })

    package static let editMessage = Action(
        name: "edit-message", defaultKeys: ["e"], label: "edit",
        description: "edit the body in $EDITOR, then publish the message",
        group: .change, isDangerous: true, operation: .move, needsSelection: true,
        needs: [.oneMessage, .wholeMessages, .noRunningMove],
        footerRank: 3,
        run: { state in
            guard let feed = state.feed, let entry = feed.targetEntries.first else { return [] }
            guard let text = ShownBody.text(entry.message.body[...], isCut: false) else {
                return [.refuse("edit: the body is not text; save the message, and restore a changed file")]
            }
            // If this message was edited before, continue from that edit.
            let earlierDraft = feed.draft?.number == entry.number ? feed.draft : nil
            let draft = earlierDraft ?? (number: entry.number, body: entry.message.body)
            return [
                MessagesPanel.change { $0.feed?.draft = draft },
                .edit(draft.body, isJSON: JSONLayout.lines(text, isCut: false) != nil),
            ]
        })

    static let copyBody = Action(
        name: "copy-body", defaultKeys: ["y"], label: "copy", description: "copy the body to the terminal's clipboard",
        group: .console, needsSelection: true,
        run: { state in
            guard let body = state.feed?.log.selected.map({ ShownBody($0.message) }) else { return [] }
            guard !body.isCut, let text = body.text else {
                return [.refuse("copy: the body is \(body.isCut ? "too long" : "not text"); save the message")]
            }
            return [.copy(text)]
        })
}

/// The messages in the browser to which an action applies.
package struct MessageChoice: Sendable {
    package let messages: [ReadMessage]
    /// The queue, stream or exchange that the messages were read from.
    package let from: ObjectID
    /// Identifies the ``MessageFeed`` that holds the messages unacked; nil if they are not held, and so can only be
    /// copied.
    let holder: Ticket?
    /// A summary for dialogs, such as "41 messages: rejected from orders.eu".
    package let words: String
    /// The file that they were read from, if any.
    var file: String?

    /// An order to move the chosen messages to `target`, or to copy them if `keeps` is true. `body` is the edited body
    /// that replaces the original one.
    package func order(to target: MoveOrder.Target, keeps: Bool, body: [UInt8]? = nil) -> MoveOrder {
        MoveOrder(from: from, source: .listed(messages), to: target, count: messages.count, keeps: keeps, body: body)
    }
}

extension MessageFeed {
    /// The selected message, or its whole group while the groups have the focus.
    fileprivate var selectedEntries: [MessageLog.Entry] {
        guard let selectedEntry = log.selected else { return [] }
        let isMessageOpen = openMessageTopLine != nil
        let selectsGroup = groupsHaveFocus && !isMessageOpen
        return selectsGroup ? log.rows.filter { $0.group == selectedEntry.group } : [selectedEntry]
    }

    /// The messages that an action applies to: the one shown in full, or else the marked ones, or else the selection.
    package var targetEntries: [MessageLog.Entry] {
        let isMessageOpen = openMessageTopLine != nil
        if isMessageOpen || log.marks.isEmpty { return selectedEntries }
        return log.rows.filter { log.marks.contains($0.number) }
    }

    /// The ``targetEntries`` with their source and a summary for dialogs.
    package var choice: MessageChoice {
        let entries = targetEntries
        let groups = Set(entries.map(\.group))
        // A label may be very long, so take a prefix before measuring it.
        let groupText =
            groups.count == 1 ? TextWidth.cutEnd(entries[0].group.prefix(500), 120) : "\(groups.count) groups"
        let countText =
            switch entries.count {
            case 1 where file == nil: "Message \((entries[0].number + 1).grouped)"
            case 1: "Line \(entries[0].message.offset ?? 0)"
            default: Figures.messages(entries.count)
            }
        return MessageChoice(
            messages: entries.map(\.message), from: order.target, holder: isHolding ? ticket : nil,
            words: "\(countText): \(groupText).", file: file)
    }
}

extension PanelContext {
    /// Opens the form that asks how many messages to read. A queue that is not loaded is assumed to have consumers.
    /// `hasMetLimit` says that an earlier reading has stopped at a delivery limit, so that the user is asked about that.
    func askToBrowse(_ id: QueueID, hasMetLimit: Bool = false) -> [PanelEffect] {
        let queue = knownQueue?.id == id ? knownQueue : monitor.queues.value?.items.first { $0.id == id }
        return [
            .form(
                .browse(
                    id, hasConsumers: queue?.consumers != 0, hasMetLimit: hasMetLimit, copies: newCopiesDirectory,
                    newTicket, at: now))
        ]
    }

    /// A new name for a file with messages of a queue: "orders.dlq-20261228T091500Z.jsonl".
    func fileName(for queue: QueueID) -> String { queue.fileName(at: Date(timeIntervalSince1970: wallTime)) + ".jsonl" }
}

extension Precondition {
    fileprivate static let shownGroups = Precondition { state in
        if state.isMessageOpen { return "a message is open" }
        return state.messagesLayout.groups == nil ? "the window is too short to show groups" : nil
    }

    /// Requires that the chosen messages can be republished or saved exactly as they are, and that the queue is no
    /// longer being read.
    fileprivate static let wholeMessages = Precondition { state in
        guard let feed = state.feed else { return nil }
        if feed.managementFallbackReason != nil { return "without AMQP the messages can only be viewed" }
        if feed.isHolding, feed.hold?.isReading != false { return "wait, the queue is still being read" }
        let hasTruncatedBody = !feed.isQueue && feed.targetEntries.contains(where: \.message.isCut)
        return hasTruncatedBody ? "a message body was truncated" : nil
    }

    /// Requires that the browser still holds the messages unacked. Messages read via the management API pass this
    /// check, because ``wholeMessages`` refuses them with a better reason.
    fileprivate static let heldMessages = Precondition { state in
        guard let feed = state.feed, !feed.isHolding, feed.managementFallbackReason == nil else { return nil }
        return feed.isQueue
            ? "the messages are back in their queue; \(state.keyName(of: .readAgain)) browses them again"
            : "these are copies; only the messages of a queue can be dropped"
    }

    fileprivate static let oneMessage = Precondition { state in
        guard let feed = state.feed, feed.openMessageTopLine == nil else { return nil }
        let isSeveral = feed.groupsHaveFocus || feed.log.marks.count > 1
        return isSeveral ? "only one message can be edited at a time" : nil
    }
}

extension Form {
    /// The number of messages that the form suggests reading from a queue with consumers. It is small, because the
    /// consumers cannot get a message while the browser holds it.
    private static let suggestedCountWithConsumers = 100

    /// The form that asks how many messages of a queue to read and hold. `copies` is the directory for safety copies;
    /// nil if none may be made.
    package static func browse(
        _ queue: QueueID, hasConsumers: Bool, hasMetLimit: Bool = false, copies: String?, _ ticket: Ticket,
        at now: Duration
    )
        -> Form
    {
        let maxCount = HoldStatus.maxMessages
        let maxMebibytes = HoldStatus.maxBytes >> 20
        let countField = Field.text(.maxCount, "\(hasConsumers ? suggestedCountWithConsumers : maxCount)")
            .hint("Up to \(maxCount.grouped) messages, and \(maxMebibytes) MiB.")
        return Form(
            "Browse the messages of \(queue.name)", verb: "Browse", fields: [countField] + safetyField(copies), at: now
        ) {
            fields throws(Problem) in
            guard let count = Int(fields[.maxCount].text), (1...maxCount).contains(count) else {
                throw Problem(.maxCount, "enter a count from 1 to \(maxCount.grouped)")
            }
            var order = MoveOrder.look(at: queue, count: count, safetyCopies: safetyCopies(copies, fields))
            order.expectsMessagesAtLimit = hasMetLimit
            return .browse(order, ticket).withPreview
        }.overAMQP.about(ChangeOrder.holdingSummary)
    }
}

extension ConsoleOrder {
    /// Reads the first messages of a queue and holds them unacked. The order keeps running until the held messages
    /// are back in their queue.
    ///
    /// - Parameters:
    ///   - lookOrder: Which queue to read, and how many messages.
    ///   - ticket: Identifies this reading.
    ///   - sendBack: The order to send the messages back to their origin once they are read; nil to browse them.
    package static func browse(_ lookOrder: MoveOrder, _ ticket: Ticket, for sendBack: MoveOrder? = nil) -> ConsoleOrder
    {
        let reading = ReadOrder(lookOrder)
        let work: ChangeOrder.Work = { context throws(EndpointError) in
            // Before reading anything, check that the user has the permissions to send the messages back.
            if let sendBack, let mover = context.mover as? any PermissionChecking,
                let obstacle = try await mover.obstacle(
                    to: .read(sendBack, at: context.endpoint), at: context.endpoint)
            {
                throw .notBegun("the move", reason: obstacle)
            }
            // Messages that are to be sent back must be held, which the management API cannot do.
            if let permitted = sendBack.map(context.permitted) {
                try context.console.post([MessagesPanel.change { $0.feed?.sendBack = SendBack(order: permitted) }])
            }
            return try await context.console.worker(MessageFeedWorker.self)
                .browse(context.permitted(lookOrder), ticket, mayUseManagement: sendBack == nil, at: context.endpoint)
        }
        return ConsoleOrder(
            .browse(
                lookOrder, for: sendBack, request: Reading(ticket: ticket, order: sendBack ?? lookOrder), perform: work),
            willStart: { state in
                guard let sendBack else { return [.status(nil)] + state.showReading(reading, ticket) }
                var feed = MessageFeed(reading, ticket, filter: MessageSelection(), at: state.now)
                feed.sendBack = SendBack(order: sendBack)
                return [.status(nil), MessagesPanel.change { [feed] in $0.feed = feed }]
            },
            didEnd: { state, result in
                guard state.feed?.ticket == ticket else { return [] }
                return effectsAfterBrowsing(result, state)
            })
    }

    /// Updates the feed and the status line once a reading has ended and its messages are back in their queue.
    private static func effectsAfterBrowsing(_ result: Result<OrderResult, EndpointError>, _ state: any PanelContext)
        -> [PanelEffect]
    {
        let effects = MessagesPanel.markFailedIfNeeded(after: result)
        var clauses = (try? result.get().atRisk.map(\.clause)) ?? []
        if case .success(.returned(_, _, let outcome)) = result { clauses += outcome.clauses }
        if let moveResult = state.feed?.sendBack?.result {
            if clauses.isEmpty { return effects + [.status(moveResult)] }
            let warning = StatusMessage(outcome: .warning, text: ([moveResult.text] + clauses).joined(separator: "; "))
            return effects + [.status(warning)]
        }
        // The Messages panel itself shows how the reading ended, so its status line is cleared if there was no risk.
        let clearsStatus = clauses.isEmpty && state.panel == .messages
        return clearsStatus ? effects + [.status(nil)] : effects
    }

    /// The `request` of a browse order. Two orders with equal requests count as the same change.
    package struct Reading: Hashable, Sendable {
        package let ticket: Ticket
        package let order: MoveOrder
    }

    /// Deletes messages that the browser holds. Unless `copy` is nil, the confirmation offers to save them to that file first.
    package static func drop(_ choice: MessageChoice, copy: QueueCopy? = nil) -> ConsoleOrder {
        let order = choice.order(to: .nowhere, keeps: false)
        var drop = move(order, heldBy: choice.holder)
        drop.order = .drop(order, description: choice.words, perform: drop.order.perform)
        guard let copy else { return drop }

        var saving = copy.order
        saving.source = order.source
        saving.count = order.count
        var withCopy = move(saving, heldBy: choice.holder)
        withCopy.order = .drop(saving, description: choice.words, keeping: copy, perform: withCopy.order.perform)
        return drop.offeringCopies(by: withCopy)
    }
}
