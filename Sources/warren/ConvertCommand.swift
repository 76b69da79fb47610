import ArgumentParser
import Foundation
import WarrenBasics
import WarrenChanges
import WarrenConfig
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenMessagesModel
import WarrenRemote

extension MessagesCommand {
    struct Convert: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            abstract: "Convert classic queues to quorum queues, with their bindings, settings and messages.",
            usage: "warren messages convert [<options>] <address> <queue> ...",
            discussion: """
                Stop the publishers and consumers of the queues first. If the command is interrupted, run it again: it finishes \
                the conversion or rolls it back. Exits with 1 if a queue was not converted.
                """)
        static let helpPage = HelpPage(
            examples: ["warren messages convert localhost orders --dry-run": "print the plan"],
            unusedOptions: [HelpPage.metrics])

        @Argument(help: ArgumentHelp("The broker's address, then the queues.", valueName: "address-queue")) var words:
            [String] = []
        @Flag(help: "Print the plan and change nothing.") var dryRun = false
        @Flag(
            help: "Convert even if messages cannot keep their exchange or key, so that retries through these are lost.")
        var allowReaddressing = false
        @OptionGroup var options: Consent
        @OptionGroup var logging: LogOptions

        func run() async throws {
            // Any number of further queues may follow the first.
            let operands = try Operands(words, ["QUEUE"], more: words.count, at: options.remote, for: .changing)
            try await operands.remote.withEndpoint { endpoint, target in
                if !dryRun { try target.checkAllowed(unlock: options.unlock) }
                let ids = operands.values.map { QueueID(vhost: target.vhost ?? "/", name: $0) }
                let plans = try await printPlans(ids, at: endpoint)
                if dryRun { return }
                if !options.yes, plans.contains(where: { $0.stage != .done }) {
                    try await Confirmation.ask(orFailWith: "nothing was changed")
                }
                // Ask all questions before the first conversion, so that a "no" leaves every queue unchanged.
                var readdressedQueues: Set<QueueID> = []
                for plan in plans {
                    let mayReaddress = try allowReaddressing || askToAcceptReaddressing(plan)
                    if mayReaddress { readdressedQueues.insert(plan.names.queue) }
                }
                for plan in plans {
                    try await carryOut(plan, readdressing: readdressedQueues, at: endpoint, of: target)
                }
            }
        }

        /// Converts one queue, and throws if that does not succeed. `readdressedQueues` are the queues for which the
        /// user accepts that messages may lose their exchange or routing key.
        private func carryOut(
            _ plan: ConversionPlan, readdressing readdressedQueues: Set<QueueID>, at endpoint: RemoteEndpoint,
            of target: RemoteTarget
        ) async throws {
            // An interrupted conversion may have duplicated messages. The result says so too, but warn now, in case
            // this run is killed between its last change and printing the result.
            if plan.stage == .interrupted {
                Main.standardError("\(plan.names.queue.name): resuming; \(ConversionResult.duplicates)".visible)
            }
            var order = Conversion.order(for: plan.names.queue, safetyCopies: options.safetyCopies(of: target))
            order.allowsConversion = options.allowConversion
            order.allowsReaddressing = readdressedQueues.contains(order.from)
            let failureText = "\(order.from.name) was not converted"
            do {
                let result = try await convert(order, at: endpoint, by: target.mover)
                if result.problem != nil { throw Failure(failureText, .no) }
            } catch EndpointError.notBegun(_, let reason) {
                throw Failure("\(failureText): \(reason)", .no)
            }
        }

        /// Reads and prints the conversion plan of each queue. Throws if any queue cannot be converted, so that none
        /// is.
        private func printPlans(_ ids: [QueueID], at endpoint: RemoteEndpoint) async throws -> [ConversionPlan] {
            var plans: [ConversionPlan] = []
            for (id, plan) in zip(ids, try await ConversionPlan.read(ids, at: endpoint)) {
                var lines = ["Queue \(id.name) in vhost \(id.vhost) on \(endpoint.address)"]
                switch plan {
                case .success(let plan):
                    plans.append(plan)
                    lines += plan.lines.map { "    " + $0 }
                case .failure(let error):
                    guard case .notBegun(_, let reason) = error else { throw error }
                    lines.append("    It cannot be converted: \(reason).")
                }
                for line in lines { printPlanLine(line) }
            }
            let sideEffects = try await SideEffects.read(plans.map { .convertQueue($0.names.queue) }, at: endpoint)
            for line in sideEffects.sentences { printPlanLine(line) }
            guard plans.count == ids.count else {
                throw Failure(
                    "\((ids.count - plans.count).counting("queue")) cannot be converted; nothing was changed", .no)
            }
            return plans
        }

        /// Prints to standard output in a dry run, whose result is the plan, and otherwise to standard error.
        private func printPlanLine(_ line: String) {
            if dryRun { Main.standardOutput(line.visible) } else { Main.standardError(line.visible) }
        }

        /// Asks the user to accept that retries may be lost for messages that cannot keep their exchange or routing
        /// key. Returns false if the plan has no such messages. Throws if the user declines or gave `--yes`, which does
        /// not cover this risk.
        private func askToAcceptReaddressing(_ plan: ConversionPlan) throws -> Bool {
            guard plan.readdressesMessages else { return false }
            let name = plan.names.queue.name
            let refusal = Failure(
                "nothing was changed; to convert \(name), let its consumers empty it first, or accept the lost retries with --allow-readdressing",
                .no)
            guard !options.yes else { throw refusal }
            Main.standardError(
                "Retries of the messages in \(name.visible) may be lost. Type the queue's name to accept that: ",
                terminator: "")
            guard readLine() == name else { throw refusal }
            return true
        }

        /// Runs one conversion, records it in the action log, and prints its progress and result. A signal cancels it
        /// cleanly.
        private func convert(_ order: MoveOrder, at endpoint: RemoteEndpoint, by mover: MessageMover) async throws
            -> ConversionResult
        {
            try await StopSignals.run(
                cleaningUpWithin: StopSignals.cleanupTime, else: "run the command again to finish the conversion"
            ) {
                let progress = MoveProgress()
                let startRecord = ActionRecord(
                    action: "convert", kind: "queue", target: order.from, settings: [:], endpoint: endpoint.address,
                    time: Date())
                let result = try await Options.log.record(startRecord, result: MutationResult.converted) {
                    defer { progress.end() }
                    return try await Conversion.run(order, at: endpoint, by: mover) { currentMove, tally in
                        progress.show(tally, of: currentMove.from.name)
                    }
                }
                Main.standardOutput("\(order.from.name): \(result.words)".visible)
                return result
            }
        }
    }
}
