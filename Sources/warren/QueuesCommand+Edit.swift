import ArgumentParser
import WarrenBasics
import WarrenChanges
import WarrenConfig
import WarrenManagementModel
import WarrenMessagesModel
import WarrenRemote

extension QueuesCommand {
    struct Edit: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "edit", abstract: "Change a queue's limits, TTL or dead-letter route.",
            usage: "warren queues edit [<options>] <address> <queue>",
            discussion: """
                What a policy can set is changed at once, by a policy for this queue. A setting that is fixed by an argument \
                needs a rebuild, which keeps the queue's messages and bindings, and for which its clients must stop. If a \
                rebuild is interrupted, run the command again. The value none removes a limit.
                """)
        static let helpPage = HelpPage(
            examples: [
                "warren queues edit localhost orders --max-length 100000": "ask, then raise the limit",
                "warren queues edit localhost orders --message-ttl none --dry-run": "say how the TTL would be removed",
            ], unusedOptions: [HelpPage.metrics])

        @Argument(
            help: ArgumentHelp(
                "The broker's address, unless --context is given, and then the queue.", valueName: "address-queue"))
        var words: [String] = []
        @Option(help: ArgumentHelp("The most messages that may wait.", valueName: "number")) var maxLength: String?
        @Option(help: ArgumentHelp("The most bytes that may wait.", valueName: "number")) var maxBytes: String?
        @Option(
            help: ArgumentHelp(
                "What a full queue does: drop-head, reject-publish or reject-publish-dlx. With a first limit, it rejects.",
                valueName: "mode"), completion: .list(QueueSetting.overflowModes))
        var overflow: String?
        @Option(
            name: .customLong("message-ttl"),
            help: ArgumentHelp("When a message expires, such as 30s or 2h.", valueName: "time"))
        var messageTTL: String?
        @Option(help: ArgumentHelp("How long a stream keeps messages, such as 7D.", valueName: "time")) var maxAge:
            String?
        @Option(help: ArgumentHelp("How often a delivery from a quorum queue may fail.", valueName: "number"))
        var deliveryLimit: String?
        @Option(help: ArgumentHelp("Send dead letters to this queue.", valueName: "name")) var deadLetterQueue: String?
        @Option(help: ArgumentHelp("Send dead letters to this exchange.", valueName: "name")) var deadLetterExchange:
            String?
        @Option(
            help: ArgumentHelp(
                "The routing key for that exchange; by default each message keeps its own.", valueName: "key"))
        var deadLetterKey: String?
        @Flag(help: "Drop dead letters.") var noDeadLetters = false
        @Flag(help: "Change a shared policy for all its queues. Without this, the queue gets its own copy of it.")
        var sharedPolicy = false
        @OptionGroup var change: ChangeOptions
        @OptionGroup var logging: LogOptions

        func validate() throws {
            guard [deadLetterQueue != nil, deadLetterExchange != nil, noDeadLetters].count(where: { $0 }) <= 1 else {
                throw ValidationError(
                    "use only one of --dead-letter-queue, --dead-letter-exchange and --no-dead-letters")
            }
            if deadLetterKey != nil, deadLetterExchange == nil {
                throw ValidationError("--dead-letter-key requires --dead-letter-exchange")
            }
            // An unset variable in a script must not remove a setting.
            let values = [
                maxLength, maxBytes, overflow, messageTTL, maxAge, deliveryLimit, deadLetterQueue, deadLetterExchange,
            ]
            if values.contains("") {
                throw ValidationError(
                    "a value is empty; none removes a limit, and the default exchange is \(QueueSetting.defaultExchange)"
                )
            }
        }

        private var request: QueueEdit.Request {
            let texts: [QueueSetting: String?] = [
                .maxLength: maxLength, .maxBytes: maxBytes, .overflow: overflow, .messageTTL: messageTTL,
                .maxAge: maxAge,
                .deliveryLimit: deliveryLimit,
            ]
            var request = QueueEdit.Request(texts.compactMapValues { $0 })
            request.editsSharedPolicy = sharedPolicy
            if let deadLetterQueue { request.sendDeadLetters(toQueue: deadLetterQueue) }
            if deadLetterExchange != nil || noDeadLetters {
                request.texts[.deadLetterExchange] = deadLetterExchange ?? ""
                request.texts[.deadLetterKey] = deadLetterKey ?? ""
            }
            return request
        }

        func run() async throws {
            let wasInterrupted = try await editOrFinish()
            // The interrupted rebuild may have had other values than this command.
            if wasInterrupted, !change.dryRun, !request.texts.isEmpty { _ = try await editOrFinish() }
        }

        /// Returns true if it has finished an interrupted rebuild instead of making the edit.
        private func editOrFinish() async throws -> Bool {
            var wasInterrupted = false
            try await change.run(on: words, asksAlways: true, risk: "run the command again to finish the rebuild") {
                ids, endpoint, target in
                guard ids.count == 1 else {
                    throw Failure("name one queue; to change several, use --shared-policy", .usage)
                }
                let copies = target.context?.allowsCopies == false ? nil : ActionLog.standard.copies(of: target.name)
                let risks = Acceptance(change.risks.accept).acceptedRisks(for: ids[0].name)
                let queue: EditableQueue?
                do throws(EndpointError) { queue = try await EditableQueue.read(ids[0], at: endpoint) } catch {
                    throw Failure("edit \(ids[0].name): \(error.reason)", error.changeStatus)
                }
                guard let queue else {
                    wasInterrupted = true
                    return [.finishRebuild(of: ids[0], safetyCopies: copies, accepting: risks)]
                }
                return [.editQueue(try edit(of: queue), safetyCopies: copies, accepting: risks)]
            }
            return wasInterrupted
        }

        private func edit(of queue: EditableQueue) throws(Failure) -> QueueEdit {
            guard !request.texts.isEmpty else { throw Failure("name a setting, such as --max-length 1000", .usage) }
            do { return try QueueEdit(queue, request) } catch {
                let status: ExitStatus =
                    switch error.kind {
                    case .wrongValue: .usage
                    case .obstacle: .no
                    case .missingRight: .notPermitted
                    }
                throw Failure("\(error.setting.rawValue): \(error.text)", status)
            }
        }
    }
}
