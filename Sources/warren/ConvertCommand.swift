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
        @Flag(
            help: "Convert even if messages cannot keep their exchange or key, so that retries through these are lost.")
        var allowReaddressing = false
        @OptionGroup var options: Consent
        @OptionGroup var logging: LogOptions

        private var dryRun: Bool { options.dryRun }

        func run() async throws {
            // Any number of further queues may follow the first.
            let operands = try Operands(words, ["QUEUE"], more: words.count, at: options.remote, for: .changing)
            try await operands.remote.withEndpoint { endpoint, target in
                let changes = try ShellChanges(at: endpoint, of: target, unlock: options.unlock, isDryRun: dryRun)
                let plans = try await changes.plan(operands.values.map { order(for: $0, on: target) })
                plans.forEach(changes.show)
                // Ask all questions before the first conversion, so that a "no" leaves every queue unchanged.
                if !dryRun, !options.yes, plans.contains(where: { $0.radius.effects.conversionStage != .done }) {
                    try await Confirmation.ask(orFailWith: "nothing was changed")
                }
                for plan in plans where plan.radius.effects.needsOwnConfirmation && !allowReaddressing {
                    try askToAcceptReaddressing(of: plan.order.target.name)
                }
                if dryRun { return Main.warn("this was a dry run, so nothing was changed") }
                // The result says this too, but this run may be killed before it prints the result.
                for plan in plans where plan.radius.effects.conversionStage == .interrupted {
                    Main.standardError("\(plan.order.target.name): resuming; \(ConversionResult.duplicates)".visible)
                }
                try await changes.carryOut(
                    plans, areCurrent: options.yes, risk: "run the command again to finish the conversion")
            }
        }

        private func order(for name: String, on target: RemoteTarget) -> ChangeOrder {
            let queue = ConversionNames(QueueID(vhost: target.vhost ?? "/", name: name)).queue
            var order = Conversion.order(for: queue, safetyCopies: options.safetyCopies(of: target))
            order.allowsConversion = options.allowConversion
            order.allowsReaddressing = allowReaddressing
            return .convert(order)
        }

        /// Asks the user to accept that retries may be lost for messages that cannot keep their exchange or routing
        /// key. Throws if the user declines or gave `--yes`, which does not cover this risk.
        private func askToAcceptReaddressing(of name: String) throws {
            let refusal = Failure(
                "nothing was changed; to convert \(name), let its consumers empty it first, or accept the lost retries with --allow-readdressing",
                .no)
            guard !options.yes else { throw refusal }
            if dryRun { return }
            Main.standardError(
                "Retries of the messages in \(name.visible) may be lost. Type the queue's name to accept that: ",
                terminator: "")
            guard readLine() == name else { throw refusal }
        }
    }
}
