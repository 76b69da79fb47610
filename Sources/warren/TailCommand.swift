import ArgumentParser
import Foundation
import Synchronization
import WarrenBasics
import WarrenChanges
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenMessagesModel
import WarrenRemote

extension MessagesCommand {
    /// `warren messages tail`: prints copies of the messages that reach a queue or pass an exchange.
    struct Tail: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "tail", abstract: "Print copies of new messages as JSON Lines, and take none away.",
            usage: "warren messages tail [<options>] <address> (<queue> | --exchange <name>)",
            discussion: """
                It copies the bindings of the queue or the exchange, so it cannot show what is published straight to a queue. \
                It ends with --count, --for or ctrl-c, and says on standard error how many messages it has skipped.
                """)
        static let helpPage = HelpPage(
            examples: [
                "warren messages tail localhost --exchange shop --key 'order.#' --for 30s": "watch the orders",
                "warren messages tail localhost orders --count 1 | jq -r .body": "the next message for a queue",
            ], unusedOptions: [HelpPage.metrics])

        /// How many messages the printer takes at a time.
        private static let batch = 200

        @Argument(help: ArgumentHelp("The broker's address, then the queue.", valueName: "address-queue"))
        var words: [String] = []
        @Option(
            help: ArgumentHelp(
                "Only the messages that match this filter.", discussion: MessageSelection.hint, valueName: "filter"))
        var only = ""
        @Option(help: ArgumentHelp("End after this many messages.", valueName: "number")) var count: Int?
        @Option(
            name: .customLong("for"), help: ArgumentHelp("End after this time, such as 30s.", valueName: "time"),
            transform: RouteOptions.parseTime)
        var duration: Duration?
        @Flag(help: "Include messages that reach no queue. Their publishers then do not get them back.")
        var unroutable = false
        @OptionGroup var route: RouteOptions
        @OptionGroup var logging: LogOptions

        func validate() throws {
            if let count, count < 1 { throw ValidationError("--count must be at least 1") }
            if unroutable, route.exchange == nil { throw ValidationError("--unroutable requires --exchange") }
        }

        func run() async throws {
            let (remote, queue, _) = try route.operands(in: words)
            let selection: MessageSelection
            do { selection = try MessageSelection(parsing: only) } catch {
                throw Failure("--only: \(error.text)", .usage)
            }
            try await remote.withEndpoint { endpoint, broker in
                let changes = try ShellChanges(at: endpoint, of: broker, unlock: route.unlock, accepting: [])
                let order = order(of: queue, in: broker.vhost ?? "/")
                let printer = Mutex<MessagePrinter?>(nil)
                let change = ChangeOrder.tail(order, request: order) { clients throws(EndpointError) in
                    let source = try await changes.mover.begin(.tail(order), at: clients.endpoint)
                    try await follow(source, of: order, only: selection) { started in printer.withLock { $0 = started }
                    }
                    return .accepted
                }
                let plan = try await changes.plan([change])[0]
                let hasAsked = try await route.confirm(plan, changes)
                let result = try await changes.runUntilSignal(
                    risk: "the broker may nack messages that other clients are publishing", risksUnsavedMessages: false
                ) { try await changes.carryOut(plan, isCurrent: !hasAsked) }
                try printer.withLock { $0 }?.checkOutput()
                if case .failure(.unreachable(_, let reason, _)) = result {
                    throw Failure("the tail has ended: \(reason)", .unavailable)
                }
                if case .failure(let error) = result { throw Failure(error.message, error.changeStatus) }
            }
        }

        private func order(of queue: String?, in vhost: String) -> TailOrder {
            if let queue { return TailOrder(queue: QueueID(vhost: vhost, name: queue), rate: nil) }
            let exchange = ObjectID(vhost: vhost, name: route.exchange ?? "")
            return TailOrder(exchange: exchange, key: route.key ?? "", takesUnroutable: unroutable, rate: nil)
        }

        /// Prints the messages until the tail ends, removes its queue, and says how many were printed and skipped.
        /// - Throws: If the tail has ended by itself.
        private func follow(
            _ source: any MessageSource, of order: TailOrder, only selection: MessageSelection,
            onStart: (MessagePrinter) -> Void
        ) async throws(EndpointError) {
            describe(source.tail?.plan, of: order)
            let endReason = Mutex<EndpointError?>(nil)
            let queue = QueueID(vhost: order.target.vhost, name: order.source == .queue ? order.target.name : "")
            let printer = MessagePrinter(queue: queue, limit: count) {
                do throws(EndpointError) {
                    while true {
                        let messages = try source.dequeue(atMost: Self.batch)
                        let matches = selection.isEmpty ? messages : messages.filter(selection.matches)
                        if messages.isEmpty || !matches.isEmpty { return matches }
                    }
                } catch {
                    endReason.withLock { $0 = error }
                    return nil
                }
            }
            onStart(printer)
            await printer.wait(atMost: duration)
            await (source as? any DrainingSource)?.drain()
            await source.close()
            await printer.finish()
            Main.warn(summary(printer.status, source))
            if let error = endReason.withLock({ $0 }), error != .cancelled { throw error }
        }

        private func describe(_ plan: TailPlan?, of order: TailOrder) {
            let bindingCount = plan?.bindings.count ?? 0
            let name = "\(order.source.rawValue) \(order.target.name) in vhost \(order.target.vhost)"
            Main.warn("tailing \(name) with \(bindingCount.counting("binding"))")
            if let blindSpot = plan?.blindSpot(of: order) { Main.warn(blindSpot) }
            guard bindingCount == 0 else { return }
            let advice =
                order.source == .queue
                ? "warren messages save prints the messages that wait in the queue"
                : "--unroutable shows messages that reach no queue"
            Main.warn("there is no binding to copy yet; \(advice)")
        }

        private func summary(_ printed: MessagePrinter.Status, _ source: any MessageSource) -> String {
            let status = source.tail ?? TailStatus(plan: TailPlan(bindings: []))
            var skippedCount = status.skipped
            // What follows the last message that was asked for is not skipped.
            let wantedMore = printed.end != .countReached && printed.end != .readerGone
            if wantedMore {
                skippedCount += status.waiting + printed.unprinted + ((try? source.dequeue(atMost: .max))?.count ?? 0)
            }
            let skipped = status.wasFull ? "at least \(max(1, skippedCount).grouped)" : skippedCount.grouped
            return "\(printed.printed.counting("message")) printed, \(skipped) skipped"
        }
    }
}
