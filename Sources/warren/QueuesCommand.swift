import ArgumentParser
import Foundation
import WarrenBasics
import WarrenChanges
import WarrenConfig
import WarrenConsoleApp
import WarrenConsoleKit
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenRemote

/// `warren queues`: lists, declares, edits, purges and deletes queues, so that scripts can do the console's most common tasks.
struct QueuesCommand: Subcommand {
    static let configuration = CommandConfiguration(
        commandName: "queues", abstract: "List, declare, edit, purge or delete queues.",
        discussion: "For everything else that a script may do to a broker, use rabbitmqadmin.",
        subcommands: [List.self, Declare.self, Edit.self, Purge.self, Delete.self])
    static let helpPage = HelpPage(examples: [
        "warren queues list localhost --filter 'ready>0'": "the queues that have ready messages",
        "warren queues purge localhost orders": "ask, then delete the ready messages of orders",
    ])

    struct List: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Print the queues, the fullest first.",
            discussion: """
                \(EndpointOptions.defaultAddressHelp)

                A filter can compare ready, unacked, age, total, consumers, unused, in, type, state, node and more; ? in the \
                console's Queues panel lists the fields. Dead-letter queues are found by their names, such as '*.dlq ready>0'.
                """)
        static let helpPage = HelpPage(
            examples: ["warren queues list localhost --filter '*.dlq ready>0'": "the queues with dead letters"],
            unusedOptions: [HelpPage.amqp, HelpPage.metrics])

        @Argument(help: EndpointOptions.addressHelp) var addresses: [String] = []
        @Option(
            parsing: .unconditional,
            help: ArgumentHelp(
                "As after / in the console: part of a name, !exclude, ~regex, ready>1k.", valueName: "text"))
        var filter = ""
        @Option(help: "Format of the list.") var format = SnapshotCommand.Format.text
        @OptionGroup(title: "The broker") var remote: EndpointOptions
        @OptionGroup var logging: LogOptions

        func run() async throws {
            let filterOperators: Set<Character> = ["*", "<", ">", "~", "!"]
            for word in addresses where !filterOperators.isDisjoint(with: word) {
                throw Failure("'\(word)' is not an address. To filter the list, use --filter '\(word)'", .usage)
            }
            let broker = try remote.adding(addresses, for: .reading)
            // Only the whole diagnosis knows whether a queue takes part in anything.
            let snapshot =
                Snapshot.needsQueueUses(filter: filter)
                ? try await broker.snapshot(of: .queues, diagnoses: true, findsQueueUses: true, withAllPages: true)
                : try await broker.snapshotOfQueues()
            let filteredSnapshot = try Failure.reading("--filter") { try snapshot.keepingQueues(matching: filter) }
            if snapshot.monitor.vhosts.value?.allSatisfy(\.isClosed) == true {
                throw Failure("the user has no permission in any vhost, so no queue can be listed", .notPermitted)
            }
            if let missingRowsNote = snapshot.gap { Main.warn(missingRowsNote) }
            if let note = filteredSnapshot.unusedNote { Main.warn(note) }
            if let note = filteredSnapshot.undecidedNote {
                // With statistics, only new and unavailable queues lack figures, and the rest of the list is of use.
                if snapshot.monitor.areStatisticsOff { throw Failure(note + "; its statistics are off", .unavailable) }
                Main.warn(note)
            } else if !filter.isEmpty, filteredSnapshot.monitor.queues.value?.items.isEmpty == true {
                Main.warn("no queue matches the filter")
            }
            print(format == .text ? filteredSnapshot.table.joined(separator: "\n") : try filteredSnapshot.json())
        }
    }

    struct Declare: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "declare", abstract: "Declare queues.",
            usage: "warren queues declare [<options>] <address> <queue> ...",
            discussion:
                "A queue that exists with the same settings is left as it is. It asks first only if a new queue would change where messages go, or could lose them."
        )
        static let helpPage = HelpPage(
            examples: [
                "warren queues declare localhost jobs --type quorum --dead-letter-queue": "jobs and jobs.dlq"
            ], unusedOptions: [HelpPage.amqp, HelpPage.metrics])

        @Argument(help: ChangeOptions.wordsHelp) var words: [String] = []
        @Option(help: "classic, quorum or stream; by default that of the vhost.") var type: String?
        @Flag(help: "Also declare QUEUE.dlq, for rejected and expired messages.") var deadLetterQueue = false
        @Option(help: ArgumentHelp("Refuse new messages at this length.", valueName: "number")) var maxLength: Int?
        @Option(
            name: .customLong("message-ttl"),
            help: ArgumentHelp("When a message expires, such as 30s or 2h.", valueName: "time"),
            transform: Self.parseTTL)
        var messageTTL: Int?
        @Flag(help: "Set the limits and the dead-letter queue by a policy, so that applications need no arguments.")
        var byPolicy = false
        @Flag(help: "The queue does not survive a restart.") var transient = false
        @Flag(help: "Delete the queue when its last consumer leaves.") var autoDelete = false
        @Option(
            name: .customLong("argument"),
            help: ArgumentHelp("Any other argument, such as x-expires=60000. Can be repeated.", valueName: "name=value")
        )
        var arguments: [String] = []
        @OptionGroup var change: ChangeOptions
        @OptionGroup var logging: LogOptions

        private static func parseTTL(_ text: String) throws -> Int {
            guard let seconds = NewQueue.Options.seconds(in: text) else {
                throw ValidationError("enter a time such as 30s, 5m, 2h or 1d")
            }
            return seconds
        }

        func run() async throws {
            try await change.run(on: words, asksAlways: false, needsVhosts: true) { ids, endpoint, _ in
                let vhosts = try await endpoint.reader.vhosts()
                guard let vhost = vhosts.first(where: { $0.name.exact == ids[0].vhost.exact }) else {
                    throw EndpointError.notFound("vhost '\(ids[0].vhost)'")
                }
                if vhost.isClosed { throw EndpointError.forbidden("vhost '\(vhost.name)'", tagNeeded: nil) }
                for id in ids where deadLetterQueue && ids.contains(QueueID(vhost: id.vhost, name: id.name + ".dlq")) {
                    throw Failure("--dead-letter-queue already declares \(id.name).dlq; leave out that name", .usage)
                }
                let broker = try await endpoint.capabilities()
                do {
                    return try ids.map { try NewQueue(options(for: $0), among: vhosts, on: broker).order }
                } catch let problem as NewQueue.Problem {
                    throw Failure("\(problem.field.rawValue): \(problem.text)", .usage)
                }
            }
        }

        private func options(for id: QueueID) throws(Failure) -> NewQueue.Options {
            var options = NewQueue.Options(id)
            options.type = type.map(QueueType.init(rawValue:))
            options.hasDeadLetterQueue = deadLetterQueue
            options.maxLength = maxLength
            options.messageTTL = messageTTL
            options.usesPolicy = byPolicy
            options.isDurable = !transient
            options.isAutoDelete = autoDelete
            do {
                options.arguments = try Form.arguments(
                    arguments.joined(separator: " "), field: .arguments, known: .queueArguments)
            } catch {
                throw Failure("--argument: \(error.text)", .usage)
            }
            return options
        }
    }

    struct Purge: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "purge", abstract: "Delete the ready messages of queues.",
            usage: "warren queues purge [<options>] <address> <queue> ...",
            discussion: """
                It takes exact names in one vhost, never a filter. It says what each purge deletes and asks first. If one of \
                the queues does not exist or cannot be purged, none is purged. Only an administrator's permissions can be \
                checked beforehand.
                """)
        static let helpPage = HelpPage(
            examples: [
                "warren queues purge localhost orders --dry-run": "say what a purge would delete",
                "warren queues purge --context production orders --unlock production --yes": "purge without a question",
            ], unusedOptions: [HelpPage.metrics])

        @Argument(help: ChangeOptions.wordsHelp) var words: [String] = []
        @Flag(help: "Save the messages to a file first. The console's U key restores them.") var keepCopy = false
        @OptionGroup var change: ChangeOptions
        @OptionGroup var logging: LogOptions

        func run() async throws {
            try await change.run(on: words, asksAlways: true) { ids, _, target in
                guard keepCopy else { return ids.map { .purgeQueue($0, isReviewed: change.dryRun || !change.yes) } }
                return try copies(of: ids, on: target).map(\.purge)
            }
        }
    }

    struct Delete: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete", abstract: "Delete queues with their messages.",
            usage: "warren queues delete [<options>] <address> <queue> ...",
            discussion: """
                It takes exact names in one vhost, never a filter. It says what each deletion destroys and asks first. If one \
                of the queues does not exist or cannot be deleted, none is deleted.
                """)
        static let helpPage = HelpPage(
            examples: [
                "warren queues delete localhost orders --dry-run": "say what a deletion would destroy",
                "warren queues delete localhost orders --if-empty --yes": "delete it only if it has no messages",
            ], unusedOptions: [HelpPage.metrics])

        @Argument(help: ChangeOptions.wordsHelp) var words: [String] = []
        @Flag(help: "Delete a queue only if it has no messages.") var ifEmpty = false
        @Flag(help: "Delete a queue only if it has no consumers.") var ifUnused = false
        @Flag(help: "Save the messages to a file first. The console's U key restores them.") var keepCopy = false
        @OptionGroup var change: ChangeOptions
        @OptionGroup var logging: LogOptions

        func validate() throws {
            if keepCopy, ifEmpty || ifUnused {
                throw ValidationError("--keep-copy cannot be combined with --if-empty or --if-unused")
            }
        }

        func run() async throws {
            try await change.run(on: words, asksAlways: true) { ids, endpoint, target in
                for id in ids where ifEmpty {
                    do throws(EndpointError) { try await endpoint.reader.requireNoMessages(in: id) } catch {
                        throw Failure("delete \(id.name): \(error.reason); nothing was changed", error.changeStatus)
                    }
                }
                guard keepCopy else { return ids.map { .deleteQueue($0, ifEmpty: ifEmpty, ifUnused: ifUnused) } }
                return try copies(of: ids, on: target).map(\.deletion)
            }
        }
    }

    /// The files for `--keep-copy`.
    private static func copies(of ids: [QueueID], on target: RemoteTarget) throws(Failure) -> [QueueCopy] {
        if target.context?.allowsCopies == false { throw Failure("the context does not allow copies of messages", .no) }
        let log = ActionLog.standard
        return ids.map { id in
            let path = "\(log.copies(of: target.name))/\(id.fileName(at: Date())).jsonl"
            return QueueCopy(queue: id, path: path, notes: log.restoreNotes)
        }
    }

    /// The options and the logic that the subcommands for changes share.
    struct ChangeOptions: ParsableArguments {
        typealias Orders = ([QueueID], RemoteEndpoint, RemoteTarget) async throws -> [ChangeOrder]

        static let wordsHelp = ArgumentHelp(
            "The broker's address, unless --context is given, and then the queues.", valueName: "address-queue")

        @Flag(help: "Print what would happen, and change nothing.") var dryRun = false
        @Flag(help: "Do not ask for confirmation. This does not unlock a broker.") var yes = false
        @OptionGroup var risks: AcceptOptions
        @Option(help: EndpointOptions.unlockHelp) var unlock: [String] = []
        @OptionGroup(title: "The broker") var remote: EndpointOptions

        /// Plans the changes to all queues, asks for confirmation, and only then makes the changes.
        ///
        /// - Parameters:
        ///   - words: The broker's address and the names of the queues.
        ///   - asksAlways: Whether even a harmless change needs confirmation.
        ///   - needsVhosts: Whether `makeOrders` reads the vhosts.
        ///   - risk: What may happen if a signal does not leave a change the time to stop.
        func run(
            on words: [String], asksAlways: Bool, needsVhosts: Bool = false,
            risk: String = "a copy may have messages that are still in their queue", _ makeOrders: Orders
        ) async throws {
            let anyNumberOfQueues = words.count
            let operands = try Operands(words, ["QUEUE"], more: anyNumberOfQueues, at: remote, for: .changing)
            let reads = SharedReads()
            try await operands.remote.withEndpoint(
                sharing: reads, with: needsVhosts ? [.vhosts, .defaultExchanges] : []
            ) {
                endpoint, target in
                let changes = try ShellChanges(
                    at: endpoint, of: target, unlock: unlock, accepting: risks.accept, isDryRun: dryRun, sharing: reads)
                let queues = operands.values.map { QueueID(vhost: target.vhost ?? "/", name: $0) }.uniqued()
                let allPlans = try await SharedReads.use(reads) {
                    try await changes.plan(makeOrders(queues, endpoint, target))
                }
                func isShown(_ plan: ShellChanges.Plan) -> Bool { dryRun || asksAlways || !plan.radius.isHarmless }
                // A harmless plan needs no question, but may still have a weakness to point out.
                for plan in allPlans where !isShown(plan) {
                    for sentence in plan.radius.sideEffectSentences { Main.warn(sentence) }
                }
                if dryRun || yes { allPlans.filter(isShown).forEach(changes.show) }
                let (plans, omission) = changes.acceptable(allPlans)
                if dryRun {
                    Main.warn("this was a dry run, so nothing was changed")
                } else {
                    if !yes { try await confirm(plans.filter(isShown), changes) }
                    try await changes.carryOut(
                        plans, areCurrent: yes || !plans.contains(where: isShown),
                        risk: risk)
                }
                if let omission { throw omission }
            }
        }

        /// Prints the plans and asks. A queue whose name must be typed gets its own question, and the others share a
        /// final one.
        private func confirm(_ plans: [ShellChanges.Plan], _ changes: ShellChanges) async throws {
            var needsFinalQuestion = false
            for plan in plans {
                changes.show(plan)
                if plan.radius.needsTyping {
                    try await changes.ask(about: plan)
                } else {
                    needsFinalQuestion = true
                }
            }
            if needsFinalQuestion { try await Confirmation.ask(orFailWith: "nothing was changed") }
        }
    }
}
