import WarrenChanges
package import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// The browser for the messages of a queue, a tail and a stream.
package struct MessagesPanel: BackgroundPanel {
    package static let title = PanelTitle(tab: "Messages", summary: "the messages of a queue, a stream or a tail")
    package static let polls: Set<Resource> = [.exchanges]
    package static let isPerVhost = false
    package static let noTarget = "no message has arrived"
    package static let actions = PanelActions(
        both: [
            .switchToGroups, .groupBy, .markMessage, .markMessages, .filterMessages, .bodyFormat, .previousMessage,
            .nextMessage,
            .moveMessages, .dropMessages, .saveMessages, .editMessage, .copyBody, .changeReading, .readAgain, .takeAll,
            .restoreAll, .openFile,
        ])

    /// The messages that the panel shows, and how far reading them has got; nil until something is read.
    package var feed: MessageFeed?
    /// The saved files that hold the only copy of some messages; nil until the console has looked for such files.
    var onlyInFiles: [(path: String, count: Int)]?

    package init() {}

    /// The line that other panels show while this one holds a queue's messages unacked, tails an exchange or reads a
    /// stream. Nil while it shows a file, which does not involve the broker, and if it holds messages during a move.
    package static func activity(_ state: any PanelContext) -> Activity? {
        guard let feed = state.feed, feed.isActive, feed.file == nil else { return nil }
        // While a move is running, the stop key applies to the move.
        if feed.isQueue, state[QueuesPanel.self].move != nil { return nil }
        let name = feed.order.target.name
        let stopKey = state.keyName(of: .stopMove)
        let line: String
        if feed.isQueue {
            let heldCount = (feed.hold?.held ?? 0).grouped
            line = "holding \(heldCount) of \(name)  :messages shows them  \(stopKey) puts them back"
        } else {
            let source = feed.isTail ? "tail of \(name)" : "stream \(name)"
            line = "\(source): \(feed.log.receivedCount.grouped) received  :messages shows it  \(stopKey) stops it"
        }
        let lineForOtherPanels: String? = state.panel == .messages ? nil : line
        // Switching to another broker stops the reading, so that no tail stays bound and no messages stay held unseen.
        return Activity(line: lineForOtherPanels, onSwitch: .stops, stop: state.stopReading())
    }

    package static func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        MessagesPanelView.draw(state, &canvas)
    }

    /// The queue, exchange or stream that is being read; nil until a message is selected.
    package static func target(_ state: any PanelContext) -> ObjectRef? {
        guard let feed = state.feed, feed.log.selected != nil else { return nil }
        return ObjectRef(.messages, feed.order.target)
    }

}

extension Action {
    /// Tails the selected exchange of the Exchanges panel.
    static let tail = Action(
        name: "tail", defaultKeys: ["m"], label: "tail",
        description: "watch copies of messages passing through the exchange",
        group: .change, isDangerous: true, needsSelection: true, needs: [.tailable], footerRank: 3, naming: .target,
        run: { state in
            state.act(on: state.targetExchange) { [.form(.tail(TailOrder(exchange: $0), at: state.now))] }
        })

    static let filterMessages = Action(
        name: "filter-messages", defaultKeys: ["/"], label: "filter",
        description: "filter messages by text, key, header, reason or age",
        group: .list, needs: [.feed], footerRank: 2,
        run: { state in state.feed.map { [.dialog(MessageFilterPrompt($0.log))] } ?? [] })

    static let bodyFormat = Action(
        name: "body-format", defaultKeys: ["d"], label: "JSON/text/hex",
        description: "switch the body format: JSON, text, hex, decoded",
        group: .list, needsSelection: true, needs: [.shownMessage], footerRank: 3,
        run: MessageFeed.changing { feed in
            guard let page = feed.page, let index = page.formats.firstIndex(of: page.format) else { return }
            feed.format = page.formats[(index + 1) % page.formats.count]
        })

    static let previousMessage = Action(
        name: "previous-message", defaultKeys: [.left, "h"], label: "previous",
        description: "open the message before this one",
        group: .move, needs: [.openMessage], footerRank: 1,
        run: MessageFeed.changing { $0.openMessage(movingBy: -1) })

    static let nextMessage = Action(
        name: "next-message", defaultKeys: [.right, "l"], label: "next",
        description: "open the message after this one",
        group: .move, needs: [.openMessage], footerRank: 1,
        run: MessageFeed.changing { $0.openMessage(movingBy: 1) })

    static let changeReading = Action(
        name: "change-reading", defaultKeys: ["n"], label: "change",
        description: "browse with another key, limit, offset or count",
        group: .list, needs: [.feed, .readingIsAllowed], footerRank: 4,
        run: { state in
            switch state.feed?.order {
            case .tail(let order): [.form(.tail(order, at: state.now))]
            case .stream(let id, _): [.form(.read(id, utcOffset: state.clock.offset, at: state.now))]
            case .queue(let id, _, _, _): state.askToBrowse(id)
            case .file: [.form(.openFile(at: state.now))]
            case nil: []
            }
        })

    static let readAgain = Action(
        name: "read-again", defaultKeys: ["r"], label: "restart",
        description: "browse the queue again, restart the tail, or continue in the stream",
        group: .list, needs: [.feed, .endedReading, .readingIsAllowed], footerRank: 1,
        run: { $0.readAgain() })
}

extension MessageFeed {
    /// Opens the next message (`step` 1) or the previous one (-1), scrolled to its top.
    fileprivate mutating func openMessage(movingBy step: Int) {
        log.move(by: step)
        openMessageTopLine = 0
    }
}

extension Precondition {
    fileprivate static let feed = Precondition { $0.feed == nil ? "nothing is being tailed or browsed" : nil }
    fileprivate static let endedReading = Precondition {
        $0.feed?.isActive == true && $0.feed?.file == nil ? "it is still running" : nil
    }
    fileprivate static let openMessage = Precondition { $0.isMessageOpen ? nil : "no message is open" }

    /// Requires that a message is visible, either in the preview or because it is open.
    fileprivate static let shownMessage = Precondition { state in
        state.messagesLayout.preview == nil ? openMessage.refusal(state) : nil
    }

    /// Tailing declares a queue and bindings, and browsing a queue delivers its messages, so both count as changes.
    /// Reading a stream changes nothing.
    fileprivate static let readingIsAllowed = Precondition { state in
        let changesBroker = state.feed?.isQueue == true || state.feed?.isTail == true
        return changesBroker ? state.writeGuard.refusal(at: state.now) : nil
    }

    /// Requires that the selected exchange can be tailed. An exchange that is not listed is judged by its name alone.
    fileprivate static let tailable = Precondition { state in
        guard let id = state.targetExchange else {
            let isOtherDetailOpen = state.list.opened != nil
            return isOtherDetailOpen ? "open one exchange first" : nil
        }
        let exchange = state.monitor.exchanges.value?.items.first { $0.id == id }
        return TailPlan.refusal(of: exchange ?? ExchangeInfo(vhost: id.vhost, name: id.name))
    }
}

extension ConsoleOrder {
    /// Begins a tail. The order is complete once the temporary queue is bound, but the tail
    /// continues. `ticket` identifies the ``MessageFeed`` that receives the messages.
    static func tail(_ order: TailOrder, _ ticket: Ticket) -> ConsoleOrder {
        let work: ChangeOrder.Work = { context throws(EndpointError) in
            let worker = try context.console.worker(MessageFeedWorker.self)
            guard try await worker.begin(.tail(order), ticket, at: context.endpoint) else {
                throw .notBegun("the tail", reason: "it was stopped")
            }
            return .accepted
        }
        return ConsoleOrder(
            .tail(order, request: ticket, perform: work),
            willStart: { $0.showReading(.tail(order), ticket) },
            didEnd: { state, result in
                guard case .failure = result, state.feed?.ticket == ticket else { return [] }
                // The Messages panel shows the failure itself, so clear the status line if that panel is open.
                let clearStatus: [PanelEffect] = state.panel == .messages ? [.status(nil)] : []
                return MessagesPanel.markFailedIfNeeded(after: result) + clearStatus
            })
    }
}
