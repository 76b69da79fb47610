import ArgumentParser
import Foundation
import Synchronization
import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenMessagesModel
import WarrenPanelKit
import WarrenRemote

extension MessagesCommand {
    /// `warren messages publish`: publishes new messages over AMQP, and waits for their confirms.
    struct Publish: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "publish", abstract: "Publish messages to a queue or an exchange, with confirms.",
            usage: "warren messages publish [<options>] <address> (<queue> | --exchange <name>) [<body>]",
            discussion: """
                The body is the last argument, the content of --file, or standard input. Exits with 1 if a message was \
                unroutable, refused or not confirmed, or if a reply did not come. It asks first only if the messages could \
                push others out of a queue.
                """)
        static let helpPage = HelpPage(
            examples: [
                "warren messages publish localhost orders '{\"id\":7}' --header tenant=eu": "one message for a queue",
                "warren messages publish localhost --exchange shop --key order.eu --lines < orders.txt":
                    "one message for each line",
                "warren messages publish localhost prices A7 --wait-for-reply | jq -r .body": "call an RPC service",
            ], unusedOptions: [HelpPage.metrics])

        private static let defaultTimeout = Duration.seconds(10)

        @Argument(help: ArgumentHelp("The broker's address, the queue, and the body.", valueName: "address-queue-body"))
        var words: [String] = []
        @Option(help: ArgumentHelp("Read the body from this file.", valueName: "file"), completion: .file())
        var file: String?
        @Flag(help: "Publish each line of the input as a message.") var lines = false
        @Option(
            help: ArgumentHelp("Publish the body this many times, or at most this many lines.", valueName: "number"))
        var count: Int?
        @Option(help: ArgumentHelp("At most this many messages a second.", valueName: "number")) var rate: Int?
        @Flag(help: "Send the messages as requests, and print their replies as JSON Lines.") var waitForReply = false
        @Option(
            help: ArgumentHelp("How long to wait for replies. (default: 10s)", valueName: "time"),
            transform: RouteOptions.parseTime)
        var timeout: Duration?
        @Flag(help: "Print what would happen, and publish nothing.") var dryRun = false
        @OptionGroup var risks: AcceptOptions
        @OptionGroup var route: RouteOptions
        @OptionGroup(title: "The message") var message: PropertyOptions
        @OptionGroup var logging: LogOptions

        func validate() throws {
            if !(1...MoveOrder.all).contains(count ?? 1) {
                throw ValidationError("--count must be from 1 to \(MoveOrder.all)")
            }
            if !MoveOrder.rates.contains(rate ?? 1) {
                throw ValidationError("--rate must be from 1 to \(MoveOrder.rates.upperBound)")
            }
            if timeout != nil, !waitForReply { throw ValidationError("--timeout requires --wait-for-reply") }
        }

        func run() async throws {
            let (remote, queue, rest) = try route.operands(in: words, more: 1)
            try checkEncodingOfArguments()
            let properties = try message.properties()
            if waitForReply, properties.json["reply_to"] != nil {
                throw Failure("--wait-for-reply sets reply_to itself", .usage)
            }
            let input = try input(besides: rest.first)
            try await remote.withEndpoint { endpoint, broker in
                let changes = try ShellChanges(
                    at: endpoint, of: broker, unlock: route.unlock, accepting: risks.accept, isDryRun: dryRun)
                let exchange = ObjectID(vhost: broker.vhost ?? "/", name: route.exchange ?? "")
                var order = PublishOrder(exchange: exchange, key: queue ?? route.key ?? "", properties: properties)
                order.count = lines ? count : count ?? 1
                order.rate = rate
                order.replyTimeout = waitForReply ? timeout ?? Self.defaultTimeout : nil
                let bodies: MessageMover.Bodies
                if lines, let input {
                    bodies = input.lines()
                } else {
                    let body = try input?.whole() ?? Data(rest.joined().utf8)
                    bodies = { body }
                }
                for warning in properties.headerWarnings { Main.warn(warning) }
                try await publish(order, bodies, from: lines ? input : nil, changes)
            }
        }

        /// Swift replaces the bytes of an argument that are not UTF-8, which would alter the message.
        private func checkEncodingOfArguments() throws(Failure) {
            let arguments = UnsafeBufferPointer(start: CommandLine.unsafeArgv, count: Int(CommandLine.argc))
            for case let argument? in arguments.dropFirst() where String(validatingCString: argument) == nil {
                throw Failure("an argument is not UTF-8; pass a binary body with --file or on standard input", .usage)
            }
        }

        /// The file or the standard input that has the body; nil if the body is an argument.
        private func input(besides body: String?) throws(Failure) -> BodyInput? {
            guard body == nil else {
                if file != nil || lines { throw Failure("with --file or --lines, leave out the body", .usage) }
                return nil
            }
            if file == nil, !lines, isatty(STDIN_FILENO) == 1 {
                throw Failure("BODY is missing; give it as an argument, with --file or on standard input", .usage)
            }
            return try BodyInput(file ?? StandardStream.name)
        }

        /// Plans, asks if necessary, and publishes. `lineInput` is nil unless each of its lines is a message.
        private func publish(
            _ order: PublishOrder, _ bodies: @escaping MessageMover.Bodies, from lineInput: BodyInput?,
            _ changes: ShellChanges
        ) async throws {
            let replies = waitForReply && !dryRun ? ReplyPrinter(vhost: order.exchange.vhost) : nil
            func plan(_ order: PublishOrder) async throws -> ShellChanges.Plan {
                try await changes.plan([change(order, bodies, replies: replies, mover: changes.mover)])[0]
            }
            var chosenPlan = try await plan(order)
            var needsNoQuestion = false
            // The first plan assumes endless lines. They are counted only if that would overflow a queue.
            if let lineInput, !chosenPlan.radius.effects.overflows.isEmpty {
                needsNoQuestion = route.yes && changes.acceptance.omissions(in: chosenPlan.radius.harms).isEmpty
                if dryRun || !needsNoQuestion {
                    Main.warn("a queue has a length limit, so the lines are counted first")
                    var countedOrder = order
                    countedOrder.count = min(try lineInput.countLines(), order.count ?? .max)
                    chosenPlan = try await plan(countedOrder)
                }
            }
            if dryRun { return try describe(chosenPlan, changes) }
            let hasAsked = needsNoQuestion ? false : try await route.confirm(chosenPlan, changes)
            let tally = try await changes.runUntilSignal(
                risk: "some messages may not be published", risksUnsavedMessages: false
            ) { [chosenPlan] in
                try await carryOut(chosenPlan, isCurrent: !hasAsked, replies: replies, changes)
            }
            guard !tally.isComplete else { return }
            let isPublished = tally.published == tally.sent && tally.problem == nil
            let missing = "no reply came in time for \(tally.missingReplies.counting("request"))"
            throw Failure(isPublished ? missing : "not all messages were published", .no)
        }

        private func describe(_ plan: ShellChanges.Plan, _ changes: ShellChanges) throws(Failure) {
            for sentence in plan.radius.sentences(at: plan.radius.readAt) { Main.standardOutput(sentence.visible) }
            Main.warn("this was a dry run, so nothing was changed")
            if let failure = changes.acceptable([plan]).failure { throw failure }
        }

        private func change(
            _ order: PublishOrder, _ bodies: @escaping MessageMover.Bodies, replies: ReplyPrinter?, mover: MessageMover
        ) -> ChangeOrder {
            .publish(order) { clients throws(EndpointError) in
                let progress = PublishProgress()
                defer { progress.end() }
                return .confirmed(
                    try await mover.publish(
                        order, bodies: bodies, at: clients.endpoint, onReply: { replies?.add($0) },
                        report: progress.show))
            }
        }

        /// Prints the result too, because the caller does not get to that after a signal.
        private func carryOut(
            _ plan: ShellChanges.Plan, isCurrent: Bool, replies: ReplyPrinter?, _ changes: ShellChanges
        )
            async throws -> PublishTally
        {
            let result = try await changes.carryOut(plan, isCurrent: isCurrent)
            let report = ChangeReport(plan.order, result).text
            await replies?.finish()
            switch result {
            case .success(.confirmed(let tally)):
                if replies == nil { Main.standardOutput(report.visible) } else { Main.standardError(report.visible) }
                try replies?.printer.checkOutput()
                return tally
            case .success: preconditionFailure("publishing has no other result")
            case .failure(let error): throw Failure(report, error.changeStatus)
            }
        }
    }
}

/// The properties and headers of a new message.
struct PropertyOptions: ParsableArguments {
    @Option(
        name: .customLong("header"),
        help: ArgumentHelp("A header; its value may be JSON. Can be repeated.", valueName: "name=value"))
    var headers: [String] = []
    @Option(help: ArgumentHelp("Such as application/json.", valueName: "type")) var contentType: String?
    @Option(help: ArgumentHelp("The queue for replies.", valueName: "queue")) var replyTo: String?
    @Option(name: .customLong("correlation-id"), help: ArgumentHelp("A text that replies repeat.", valueName: "text"))
    var correlationID: String?
    @Option(
        name: .customLong("property"),
        help: ArgumentHelp(
            "Any property. Can be repeated.",
            discussion: "The properties are \(OutgoingProperties.names.joined(separator: ", ")).",
            valueName: "name=value"))
    var others: [String] = []
    @Flag(help: "The messages need not survive a restart.") var transient = false

    func properties() throws(Failure) -> OutgoingProperties {
        var settings = [("content_type", contentType), ("reply_to", replyTo), ("correlation_id", correlationID)]
        for pair in others {
            guard let sign = pair.firstIndex(of: "=") else {
                throw Failure("--property: '\(pair)' is not name=value", .usage)
            }
            settings.append((String(pair[..<sign]), String(pair[sign...].dropFirst())))
        }
        let table = try headerTable()
        var properties = OutgoingProperties(isPersistent: !transient)
        do {
            for case (let name, let text?) in settings { try properties.set(name, to: text) }
            try properties.setHeaders(table)
        } catch {
            throw Failure(error.text, .usage)
        }
        return properties
    }

    private func headerTable() throws(Failure) -> [String: JSONValue] {
        var table: [String: JSONValue] = [:]
        for pair in headers {
            let header: (name: String, value: JSONValue)
            do { header = try Form.argument(pair, field: .headers) } catch {
                throw Failure("--header: \(error.text)", .usage)
            }
            guard table.updateValue(header.value, forKey: header.name) == nil else {
                throw Failure("--header: \(header.name) appears twice", .usage)
            }
        }
        return table
    }
}

/// Passes replies from the connection to standard output.
private final class ReplyPrinter: Sendable {
    private final class Pending: Sendable {
        let contents = Mutex((replies: [ReadMessage](), isClosed: false))
    }

    let printer: MessagePrinter
    private let pending = Pending()

    init(vhost: String) {
        printer = MessagePrinter(queue: QueueID(vhost: vhost, name: "")) { [pending] in
            pending.contents.withLock { contents in
                defer { contents.replies = [] }
                return contents.replies.isEmpty && contents.isClosed ? nil : contents.replies
            }
        }
    }

    func add(_ reply: ReadMessage) {
        if printer.status.end == nil { pending.contents.withLock { $0.replies.append(reply) } }
    }

    func finish() async {
        pending.contents.withLock { $0.isClosed = true }
        await printer.finish()
    }
}

/// Shows how far publishing has got, whenever that changes.
private final class PublishProgress: Sendable {
    private let line = ProgressLine()
    private let shown = Mutex((text: PublishTally().summary, at: ContinuousClock.now))

    func show(_ tally: PublishTally) {
        let text = (tally.summary + (tally.waitsFor.map { "; waiting: \($0)" } ?? "")).visible
        shown.withLock { shown in
            // A line that is redrawn would be mixed up with the replies.
            guard tally.replies == nil || tally.waitsFor != nil else { return }
            guard text != shown.text, .now - shown.at >= line.interval else { return }
            shown = (text, .now)
            line.show(text)
        }
    }

    func end() { line.end() }
}
