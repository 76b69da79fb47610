import ArgumentParser
import Foundation
import Synchronization
import WarrenBasics
import WarrenChanges
import WarrenConfig
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenMessagesModel
import WarrenRemote

/// `warren messages`: saves, restores and moves the messages of a queue, for scripts.
struct MessagesCommand: Subcommand {
    static let configuration = CommandConfiguration(
        commandName: "messages", abstract: "Publish, tail, save, restore, move, or convert.",
        discussion:
            """
            A message leaves its queue only once it is safe at its target. Exits with 1 if any selected message was not \
            moved, or if the broker may have dropped one that was put back.
            """,
        subcommands: [Publish.self, Tail.self, Save.self, Restore.self, Move.self, Convert.self])
    static let helpPage = HelpPage(examples: [
        "warren messages move localhost orders.dlq --to-origin": "send dead letters back"
    ])

    struct Save: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "save", abstract: "Write the ready messages to a JSON Lines file that only you can read.",
            usage: "warren messages save [<options>] <address> ... <queue> <file>",
            discussion:
                "Without --take, the messages are held while they are saved, "
                + "so at most \(HoldStatus.maxMessages.grouped) are saved."
        )
        static let helpPage = HelpPage(
            examples: ["warren messages save localhost orders.dlq dead.jsonl": "copy the messages to a file"],
            unusedOptions: [HelpPage.metrics])

        @Argument(
            help: ArgumentHelp(
                "The broker's addresses, the queue, and a new file or - for standard output. With --take, an existing save file is appended to.",
                valueName: "address-queue-file"), completion: .file()) var words: [String] = []
        @Flag(help: "Remove each message from the queue once it is on disk.") var take = false
        @OptionGroup var options: Options
        @OptionGroup var logging: LogOptions

        func run() async throws {
            var (options, names) = try options.splittingOperands(words, ["QUEUE", "FILE"])
            let queue = names[0]
            let file = names[1]
            func save(to path: String) async throws {
                try await options.run { vhost in
                    MoveOrder(from: QueueID(vhost: vhost, name: queue), to: .file(path), keeps: !take)
                }
            }
            guard file == StandardStream.name else {
                return try await save(to: URL(filePath: file).path(percentEncoded: false))
            }
            guard !take else {
                throw Failure(
                    "--take requires a file: a message that is sent to standard output is not safe on disk", .usage)
            }
            if options.consent.dryRun { return try await save(to: "standard output") }
            options.printsMessages = true
            try await StandardStream.printFile(writtenBy: save)
        }
    }

    struct Restore: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "restore", abstract: "Publish the messages of a file to a queue. The file is kept.",
            usage: "warren messages restore [<options>] <address> <file> [<queue>]",
            discussion:
                "A restore skips the lines that the same queue has already got from the file, unless you pass --from-line."
        )
        static let helpPage = HelpPage(
            examples: [
                "warren messages restore localhost dead.jsonl orders": "publish the messages of the file to orders"
            ], unusedOptions: [HelpPage.metrics])

        @Argument(
            help: ArgumentHelp(
                "The broker's address, the file or - for standard input, and the queue if it is not the one that the messages were saved from.",
                valueName: "address-file-queue"), completion: .file()) var words: [String] = []
        @Option(help: ArgumentHelp("Begin at this line of the file.", valueName: "number")) var fromLine: Int?
        @OptionGroup var options: Options
        @OptionGroup var logging: LogOptions

        func validate() throws {
            if let fromLine, fromLine < 1 { throw ValidationError("--from-line counts from 1") }
        }

        func run() async throws {
            let (options, names) = try options.splittingOperands(words, ["FILE"], more: 1)
            let file = try StandardStream.path(toRead: names[0])
            let queue = names.dropFirst().first
            // Standard input may hold different messages on each run, so never resume an earlier restore from it.
            let fromLine = fromLine ?? (names[0] == StandardStream.name ? 1 : nil)
            let savedFrom = try sourceQueue(ofFile: file, atLine: fromLine ?? 1)
            if queue == nil, savedFrom.name.isEmpty {
                throw Failure("QUEUE is missing; these messages were not saved from a queue", .usage)
            }
            if options.consent.dryRun { try checkLines(ofFile: file, from: fromLine ?? 1) }

            // As a precaution, the restore stops if the file mixes messages from several queues or vhosts. Naming the
            // target queue allows any source queue, and also giving `--vhost` allows any source vhost.
            let acceptsAnyQueue = queue != nil
            let acceptsAnyVhost = acceptsAnyQueue && options.remote.vhost != nil
            let source = RestoreFile(
                path: file, firstLine: fromLine, notes: ActionLog.standard.restoreNotes,
                savedVhost: acceptsAnyVhost ? nil : savedFrom.vhost,
                savedQueue: acceptsAnyQueue ? nil : savedFrom.name)
            // Without a target queue, the messages return to their own vhost rather than to that of the context.
            let preferredVhost = queue == nil ? savedFrom.vhost : nil
            try await options.run(preferring: preferredVhost, otherwise: savedFrom.vhost) { vhost in
                let name = queue ?? savedFrom.name
                return MoveOrder(from: QueueID(vhost: vhost, name: name), source: .file(source), to: .queue(name))
            }
        }

        /// Throws at the line at which a restore would stop.
        private func checkLines(ofFile file: String, from line: Int) throws {
            do {
                let reader = try MessageFileReader(path: file)
                try reader.skip(to: line)
                while try reader.next() != nil {}
            } catch {
                throw Failure(error.description, .no)
            }
        }

        /// The queue from which the first message to restore was saved.
        private func sourceQueue(ofFile file: String, atLine line: Int) throws -> QueueID {
            let savedFrom: QueueID?
            do {
                let reader = try MessageFileReader(path: file)
                try reader.skip(to: line)
                savedFrom = try reader.next()?.queue
            } catch {
                throw Failure(error.description, .usage)
            }
            guard let savedFrom else { throw Failure("\(file) has no messages to restore", .no) }
            return savedFrom
        }
    }

    struct Move: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "move",
            abstract: "Move the ready messages to another queue, on any broker, or back to where they failed.",
            usage: "warren messages move [<options>] <address> ... <queue> (--to <queue> | --to-origin)")
        static let helpPage = HelpPage(
            examples: ["warren messages move localhost orders.dlq --to-origin": "send dead letters back"],
            unusedOptions: [HelpPage.metrics])

        @Argument(help: ArgumentHelp("The broker's addresses, then the queue.", valueName: "address-queue")) var words:
            [String] = []
        @Option(
            help: ArgumentHelp(
                "The target queue. Use CONTEXT:QUEUE for a queue on another broker.",
                discussion: "If a queue on this broker has a colon in its name, such as a:b, write :a:b.",
                valueName: "[context:]queue"))
        var to: String?
        @Flag(help: "Send each message back to the queue in which it failed, instead of --to.") var toOrigin = false
        @Option(
            help: ArgumentHelp(
                "The target vhost; defaults to that of its context, or of the source.", valueName: "name"))
        var toVhost: String?
        @OptionGroup var options: Options
        @OptionGroup var logging: LogOptions

        func validate() throws {
            let hasTargetQueue = to != nil
            let hasExactlyOneTarget = hasTargetQueue != toOrigin
            if !hasExactlyOneTarget { throw ValidationError("specify the target with either --to or --to-origin") }
            if toOrigin, toVhost != nil {
                throw ValidationError("--to-origin stays in the queue's vhost; leave --to-vhost out")
            }
        }

        func run() async throws {
            let (options, names) = try options.splittingOperands(words, ["QUEUE"])
            let queue = names[0]
            guard let to else {
                return try await options.run { MoveOrder(from: QueueID(vhost: $0, name: queue), to: .origin) }
            }
            // `--to` is QUEUE or CONTEXT:QUEUE. An empty context stands for this broker.
            let parts = to.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            let context = parts.count == 2 && !parts[0].isEmpty ? parts[0] : nil
            let targetQueue = parts[parts.count - 1]
            if targetQueue.isEmpty { throw Failure("--to requires a queue name", .usage) }
            if context == nil, toVhost == nil, targetQueue.exact == queue.exact {
                throw Failure("--to must name another queue", .usage)
            }
            let otherBroker = try await openTarget(inContext: context)
            try await options.run(to: otherBroker, in: toVhost ?? otherBroker?.context?.vhost) { vhost in
                MoveOrder(from: QueueID(vhost: vhost, name: queue), to: .queue(targetQueue))
            }
        }

        /// The broker of the context in `--to`; nil if the target queue is on the same broker.
        private func openTarget(inContext context: String?) async throws -> RemoteTarget? {
            guard let context else { return nil }
            do {
                let contexts = try ContextFile.load(path: nil, environment: ProcessInfo.processInfo.environment)
                return try await RemoteTarget(opening: contexts.context(named: context))
            } catch {
                throw Failure("--to \(context): \(error)", Failure(connecting: error).status)
            }
        }
    }

    /// The options that name the broker and say what the user permits, such as skipping the confirmation.
    struct Consent: ParsableArguments {
        @Flag(help: "Print what would happen, and change nothing.") var dryRun = false
        @Flag(help: "Do not ask for confirmation.") var yes = false
        @Flag(help: "Keep no safety copy of messages that the broker could drop.") var noCopy = false
        @Flag(help: "Include messages published over AMQP 1.0 or MQTT, although they lose some fields.")
        var allowConversion = false
        @Flag(
            help:
                "Include messages whose exchange or key must change, although retries or dead letters may then be lost."
        )
        var allowReaddressing = false
        @OptionGroup var risks: AcceptOptions
        @Option(help: EndpointOptions.unlockHelp) var unlock: [String] = []
        @OptionGroup(title: "The broker") var remote: EndpointOptions

        var acceptedRisks: [AcceptedRisk] {
            let flags: [(AcceptedRisk.Kind, Bool)] = [(.lostFields, allowConversion), (.lostRoutes, allowReaddressing)]
            return risks.accept + flags.filter(\.1).map { AcceptedRisk($0.0) }
        }

        /// The directory for safety copies; nil if none may be made.
        func safetyCopies(of target: RemoteTarget) -> String? {
            if noCopy || target.context?.allowsCopies == false { return nil }
            return ActionLog.standard.copies(of: target.name)
        }
    }

    /// The options and the logic that the `save`, `restore` and `move` subcommands share.
    struct Options: ParsableArguments {

        @Option(
            help: ArgumentHelp(
                "Only the messages that match this filter.", discussion: MessageSelection.hint, valueName: "filter"))
        var only = ""
        @Option(help: ArgumentHelp("At most this many messages.", valueName: "number")) var count: Int?
        @Option(help: ArgumentHelp("At most this many messages a second.", valueName: "number")) var rate: Int?
        @OptionGroup var consent: Consent

        /// Whether the messages are written to standard output, so that the result goes to standard error. This is not
        /// an option.
        var printsMessages = false

        var remote: EndpointOptions { consent.remote }
        private var yes: Bool { consent.yes }

        func validate() throws {
            if !(1...MoveOrder.all).contains(count ?? 1) {
                throw ValidationError("--count must be from 1 to \(MoveOrder.all)")
            }
        }

        /// Splits the arguments into the broker's addresses and the command's own arguments. Returns the options with
        /// those addresses added, and the command's arguments; see ``Operands``. `names` names the required arguments,
        /// and `more` is the number of optional ones.
        func splittingOperands(_ words: [String], _ names: [String], more: Int = 0) throws -> (Options, [String]) {
            let operands = try Operands(words, names, more: more, at: remote, for: .changing)
            var options = self
            options.consent.remote = operands.remote
            return (options, operands.values)
        }

        private func printResult(_ tally: MoveTally, of order: MoveOrder) {
            let line = "\(order.from.name): \(tally.summary(for: order))".visible
            if printsMessages { Main.standardError(line) } else { Main.standardOutput(line) }
        }

        /// Asks for confirmation, carries out a save, restore or move, and prints the result.
        ///
        /// - Parameters:
        ///   - preferredVhost: The vhost to use if `--vhost` is not given. If it is nil, the context's vhost is used.
        ///   - fallbackVhost: The vhost to use if the context has none either.
        ///   - otherBroker: The broker of the target queue, if that is not the source's broker.
        ///   - otherVhost: The vhost of the target queue, if that is not the source's vhost.
        ///   - makeOrder: Creates the order for the chosen vhost.
        func run(
            preferring preferredVhost: String? = nil, otherwise fallbackVhost: String = "/",
            to otherBroker: RemoteTarget? = nil, in otherVhost: String? = nil, _ makeOrder: (String) -> MoveOrder
        ) async throws {
            let selection: MessageSelection
            do { selection = try MessageSelection(parsing: only) } catch {
                throw Failure("--only: \(error.text)", .usage)
            }
            try await remote.withEndpoint { endpoint, broker in
                let vhost = remote.vhost ?? preferredVhost ?? broker.context?.vhost ?? fallbackVhost
                var order = makeOrder(vhost)
                order.selection = selection
                order.count = count ?? order.count
                order.rate = rate
                if let problem = order.rateProblem { throw Failure("--rate: \(problem)", .usage) }
                order.safetyCopies = consent.safetyCopies(of: broker)
                let changes = try ShellChanges(
                    at: endpoint, of: broker, unlock: consent.unlock, accepting: consent.acceptedRisks,
                    isDryRun: consent.dryRun)
                order.accepted = changes.acceptance.acceptedRisks(for: order.from.name)
                if !consent.dryRun { try otherBroker?.checkAllowed(unlock: consent.unlock) }
                try await changes.checkReadiness(for: order)
                var destination: MessageMover.Destination?
                var heading = "Queue \(order.from.name) in vhost \(order.from.vhost) on \(endpoint.address)"
                if otherBroker != nil || otherVhost != nil {
                    let targetBroker = otherBroker ?? broker
                    let targetVhost = otherVhost ?? order.from.vhost
                    let targetEndpoint = try await firstAnsweringEndpoint(of: targetBroker)
                    destination = MessageMover.Destination(targetBroker.mover, at: targetEndpoint, vhost: targetVhost)
                    heading += "; the target is in vhost \(targetVhost) on \(targetEndpoint.address)"
                }
                // `sendBack` holds messages before it asks. That must not happen at a rate, in a dry run, or if the question
                // could not be answered.
                let canConfirm = yes || LoginPrompt.isAvailable
                let readsFirst = order.target == .origin && canConfirm && order.rate == nil && !consent.dryRun
                if order.target == .origin, !readsFirst { order.isReviewed = false }
                if consent.dryRun {
                    let plan = try await changes.mover.countedPlan(order, at: endpoint, to: destination)
                    let offers = MoveNotice(plan).harms.filter {
                        $0.alternative == .precaution && !changes.acceptance.covers($0)
                    }
                    let lines =
                        description(of: plan, heading: heading) + offers.map { "To accept that, add \($0.option)" }
                    Main.standardOutput(lines.map(\.visible).joined(separator: "\n"))
                    let omission = changes.acceptable([(.move(order), BlastRadius(plan))]).failure
                    Main.warn("this was a dry run, so nothing was changed")
                    if let omission { throw omission }
                    if plan.overfillsTarget { throw Failure("not all messages would be moved", .no) }
                    return
                }

                // Report earlier moves whose process was killed, before this move is added to the action log.
                for interruptedMove in try ActionLog.standard.claimInterruptedMoves() {
                    Main.warn(interruptedMove.interruption())
                }

                let tally =
                    readsFirst
                    ? try await sendBack(order, changes, at: endpoint, heading: heading)
                    : try await confirmAndMove(order, changes, at: endpoint, to: destination, heading: heading)
                printResult(tally, of: order)
                try failIfIncomplete(tally, of: order)
            }
        }

        private func firstAnsweringEndpoint(of broker: RemoteTarget) async throws -> RemoteEndpoint {
            let index = try await RemoteEndpoint.firstOverview(of: broker.endpoints).index
            return broker.endpoints[index]
        }

        /// Plans a move, asks for confirmation, and carries it out. `heading` names the queue and the broker in the
        /// question. `destination` is nil unless the target is in another vhost or on another broker.
        private func confirmAndMove(
            _ order: MoveOrder, _ changes: ShellChanges, at endpoint: RemoteEndpoint,
            to destination: MessageMover.Destination?, heading: String
        ) async throws -> MoveTally {
            let mover = changes.mover
            let plan =
                yes
                ? try await mover.plan(order, at: endpoint, to: destination)
                : try await mover.countedPlan(order, at: endpoint, to: destination)
            if order.target == .origin, let refusal = try await refusal(of: plan, changes, at: endpoint) {
                return refusal
            }
            try await confirm(plan, changes, heading: heading)
            return try await runUntilSignal(plan, changes) {
                try await carryOut(plan, changes, to: destination, isCurrent: yes) { report throws(EndpointError) in
                    // Plan again unless `--yes` skipped the question, because the broker may have changed meanwhile.
                    let currentPlan = yes ? plan : try await mover.plan(order, at: endpoint, to: destination)
                    return try await mover.move(currentPlan, at: endpoint, to: destination, report: report)
                }
            }
        }

        /// Throws exit code 1 if the broker may have dropped a requeued message, or if selected messages were not moved
        /// for certain. Stopping at `--count` is not a failure.
        private func failIfIncomplete(_ tally: MoveTally, of order: MoveOrder) throws {
            if tally.atRisk.contains(where: \.wereReturned) { throw Failure("messages may have been dropped", .no) }
            let reachedCountForCertain = tally.moved >= order.count && tally.unsure == 0 && !tally.returning.isUnproven
            guard tally.isComplete || reachedCountForCertain else {
                let verb = if case .file = order.target { "saved" } else { "moved" }
                throw Failure("not all messages were \(verb)", tally.failureStatus)
            }
        }

        private func description(of plan: MovePlan, heading: String) -> [String] {
            let order = plan.order
            let onlyReadsMessages = order.isLook
            let summary = onlyReadsMessages ? "The messages must be read to find their origins." : order.summary
            return ["\(heading).", summary] + MoveNotice(plan).lines
        }

        /// The result of sending back if the messages could not be published once they are read; nil if they could.
        private func refusal(of plan: MovePlan, _ changes: ShellChanges, at endpoint: RemoteEndpoint) async throws
            -> MoveTally?
        {
            guard let obstacle = try await changes.mover.obstacle(to: plan, at: endpoint) else { return nil }
            var refusal = MoveTally()
            refusal.problem = obstacle
            return refusal
        }

        /// Prints what the move will do, and asks for confirmation. With `--yes` it does not ask, and prints the
        /// description only if there are warnings. `heading` is the first line, which names the queue and the broker.
        /// `readingPlan` is that of a reading which comes first.
        /// - Throws: If the user declines, or the move has a harm that was not accepted.
        private func confirm(
            _ plan: MovePlan, after readingPlan: MovePlan? = nil, _ changes: ShellChanges, heading: String
        ) async throws {
            let plans = [plan, readingPlan].compactMap { $0 }
            let notices = plans.map(MoveNotice.init)
            let harms = notices.flatMap(\.harms).uniqued()
            let warnings = notices.flatMap(\.warnings)
            if !yes || !warnings.isEmpty || !changes.acceptance.omissions(in: harms).isEmpty {
                let lines = description(of: plan, heading: heading) + harms.map(\.sentence) + warnings
                for line in lines.uniqued() { Main.standardError(line.visible) }
            }
            for harm in changes.acceptance.omissions(in: harms) where harm.alternative == .refusal {
                throw Failure("\(plan.order.from.name): \(harm.refusal)", .no)
            }
            if !yes { try await Confirmation.ask(orFailWith: "no message was moved") }
        }

        /// Sends dead letters back to the queues in which they failed. Those queues are named in the message headers,
        /// so the messages are normally read before the user gives the final confirmation. But if requeueing them after
        /// a "no" could drop them, all checks and confirmations happen before anything is read.
        private func sendBack(
            _ order: MoveOrder, _ changes: ShellChanges, at endpoint: RemoteEndpoint,
            heading: String
        )
            async throws -> MoveTally
        {
            var order = order
            var printedWarnings: [Caution.Kind] = []
            let readingOrder = order.look
            let readingPlan = try await MovePlan.read(readingOrder, at: endpoint)
            let requeueMayDropMessages = readingPlan.isHarmedByReturn
            if requeueMayDropMessages {
                // Limit the move to the messages that are ready now, so that the confirmation covers all of them.
                order.count = min(order.count, try await changes.mover.countReady(in: order.from, at: endpoint))
                guard order.count > 0 else {
                    var tally = MoveTally()
                    tally.delayed = readingPlan.delayedCount
                    return tally
                }
                let plan = try await MovePlan.read(order, at: endpoint)
                if let refusal = try await refusal(of: plan, changes, at: endpoint) { return refusal }
                try await confirm(plan, after: readingPlan, changes, heading: heading)
                if !yes { try await changes.reconfirm((.move(order), BlastRadius(plan))) }
                // The user has confirmed without reviewing where each message goes, and is not asked again.
                order.isReviewed = false
                printedWarnings = MoveNotice(plan).cautions.map(\.kind)
            } else if !MoveNotice(readingPlan).warnings.isEmpty || !MoveNotice(readingPlan).harms.isEmpty {
                // Confirm only the reading now. The move gets its own question once the origins are known.
                try await confirm(readingPlan, changes, heading: heading)
            }
            return try await runUntilSignal(readingPlan, changes) { [order, printedWarnings] in
                try await ActionLog.standard.logging("read", "queue", order.from, at: [endpoint.address]) {
                    try await readAndSendBack(order, changes, after: printedWarnings, at: endpoint, heading: heading)
                }
            }
        }

        /// Reads and holds the messages, sends them back to their origins, and requeues those that are left. If
        /// `order.isReviewed` is set, the user is shown the origins and asked first. Otherwise the user has already
        /// confirmed, and only warnings that are not among `printedWarnings` are printed.
        private func readAndSendBack(
            _ order: MoveOrder, _ changes: ShellChanges, after printedWarnings: [Caution.Kind],
            at endpoint: RemoteEndpoint,
            heading: String
        ) async throws -> MoveTally {
            let source = try await changes.mover.begin(ReadOrder(order.look), at: endpoint)
            let result = await Result {
                let heldMessages = try await readAllMessages(from: source)
                let listedOrder = order.listing(heldMessages, waiting: source.hold?.waiting ?? 0)
                guard listedOrder.count > 0, let holder = source as? any MessageMoving else {
                    var tally = MoveTally()
                    let missingFields = MissingFields(of: order.selection, in: heldMessages)
                    tally.missingField = missingFields.clause
                    if missingFields.selectsBlindly, !heldMessages.isEmpty { tally.problem = MissingFields.refusal }
                    return tally
                }
                let plan = try await MovePlan.read(listedOrder, at: endpoint)
                if listedOrder.isReviewed {
                    try await confirm(plan, changes, heading: heading)
                } else {
                    for warning in MoveNotice(plan).cautions.filter({ !printedWarnings.contains($0.kind) }).sentences {
                        Main.standardError(warning.visible)
                    }
                }
                return try await carryOut(plan, changes, isCurrent: yes || !listedOrder.isReviewed) {
                    report throws(EndpointError) in
                    try await holder.move(listedOrder, at: endpoint, report: report)
                }
            }
            await source.close()
            let hold = source.hold ?? HoldStatus()
            // Warn here after a cancellation or an error, because the caller then prints no result that would say so.
            let hasFailed = (try? result.get()) == nil
            if Task.isCancelled || hasFailed {
                for clause in [hold.atRisk?.clause].compactMap({ $0 }) + hold.returning.clauses { Main.warn(clause) }
            }
            var tally = try result.get()
            if let messagesAtRisk = hold.atRisk { tally.atRisk.append(messagesAtRisk) }
            tally.returning.add(hold.returning)
            if tally.moved < count ?? .max { tally.delayed = hold.delayed }
            if let reason = hold.stopReason { tally.problem = tally.problem ?? order.unreadRest(because: reason) }
            return tally
        }

        /// Collects the messages of a source until it has finished reading.
        private func readAllMessages(from source: any MessageSource) async throws -> [ReadMessage] {
            var heldMessages: [ReadMessage] = []
            while source.hold?.isReading == true {
                heldMessages += try source.dequeue(atMost: .max)
                try await Task.sleep(for: .milliseconds(20))
            }
            heldMessages += try source.dequeue(atMost: .max)
            return heldMessages
        }

        private func runUntilSignal(
            _ plan: MovePlan, _ changes: ShellChanges, _ work: @escaping @Sendable () async throws -> MoveTally
        ) async throws -> MoveTally {
            let risk = "up to \(MoveOrder.window.grouped) messages may be duplicated"
            return try await changes.runUntilSignal(risk: risk, risksUnsavedMessages: plan.limitsUnsavedMessages, work)
        }

        /// Has the executor carry out an order by means of `move`, which may reach another broker or held messages.
        private func carryOut(
            _ plan: MovePlan, _ changes: ShellChanges, to destination: MessageMover.Destination? = nil, isCurrent: Bool,
            _ move:
                @escaping @Sendable (_ report: @escaping @Sendable (MoveTally) -> Void) async throws(EndpointError) ->
                MoveTally
        ) async throws -> MoveTally {
            let order = plan.order
            var change = ChangeOrder.move(order, to: destination?.place)
            change.perform = { clients throws(EndpointError) in
                .moved(try await move { clients.reportProgress(order, $0) }, by: order)
            }
            guard
                case .moved(let tally, _) = try await changes.carryOut(
                    (change, BlastRadius(plan)), isCurrent: isCurrent
                ).get()
            else {
                preconditionFailure("the work above has no other result")
            }
            // Print the result now if a signal cancelled the move, because the caller will not get to print it.
            if Task.isCancelled { printResult(tally, of: order) }
            return tally
        }
    }
}

/// Shows the progress of a move at regular intervals.
final class MoveProgress: Sendable {
    private let line = ProgressLine()
    private let start = Mutex(ContinuousClock.now)
    private let shownAt = Mutex(ContinuousClock.now)

    /// Shows how many messages have been moved, unless the last update was too recent. The line names `queue` if one is
    /// given, and otherwise has the rate.
    func show(_ tally: MoveTally, of queue: String? = nil) {
        let hasProgress = tally.moved > 0 || tally.waitsFor != nil
        guard hasProgress, shownAt.withLock({ .now - $0 >= line.interval }) else { return }
        shownAt.withLock { $0 = .now }
        let rate = Int(Double(tally.moved) / ((.now - start.withLock { $0 }) / .seconds(1)))
        let sourceOrRate = queue.map { " from \($0.visible)" } ?? ", \(rate.grouped)/s"
        let waitReason = tally.waitsFor.map { "; waiting: \($0.visible)" } ?? ""
        line.show(tally.moved.counting("message") + sourceOrRate + waitReason)
    }

    func begin() {
        start.withLock { $0 = .now }
        shownAt.withLock { $0 = .now }
    }

    func end() { line.end() }
}
