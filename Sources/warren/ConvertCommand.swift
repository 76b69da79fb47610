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
            commandName: "convert",
            abstract: "Convert classic queues to quorum queues, with their bindings, settings and messages.",
            usage: "warren messages convert [<options>] <address> <queue> ...",
            discussion: """
                Stop the publishers and consumers of the queues first. If the command is interrupted, run it again: it finishes \
                the conversion or rolls it back. Exits with 1 if a queue was not converted, or may have duplicates.
                """)
        static let helpPage = HelpPage(
            examples: ["warren messages convert localhost orders --dry-run": "print the plan"],
            unusedOptions: [HelpPage.metrics])

        @Argument(help: ArgumentHelp("The broker's address, then the queues.", valueName: "address-queue")) var words:
            [String] = []
        @OptionGroup var options: Consent
        @OptionGroup var logging: LogOptions

        private var dryRun: Bool { options.dryRun }

        func run() async throws {
            // Any number of further queues may follow the first.
            let operands = try Operands(words, ["QUEUE"], more: words.count, at: options.remote, for: .changing)
            try await operands.remote.withEndpoint { endpoint, target in
                let changes = try ShellChanges(
                    at: endpoint, of: target, unlock: options.unlock, accepting: options.acceptedRisks, isDryRun: dryRun
                )
                let allPlans = try await changes.plan(operands.values.map { order(for: $0, on: target, changes) })
                allPlans.forEach(changes.show)
                let (plans, omission) = changes.acceptable(allPlans)
                if dryRun {
                    Main.warn("this was a dry run, so nothing was changed")
                } else {
                    try await convert(plans, changes)
                }
                if let omission { throw omission }
            }
        }

        private func convert(_ plans: [ShellChanges.Plan], _ changes: ShellChanges) async throws {
            if !options.yes, plans.contains(where: { $0.radius.effects.conversionStage != .done }) {
                try await Confirmation.ask(orFailWith: "nothing was changed")
            }
            // The result says this too, but this run may be killed before it prints the result.
            for plan in plans where plan.radius.effects.conversionStage == .interrupted {
                Main.standardError("\(plan.order.target.name): resuming; \(ConversionResult.duplicates)".visible)
            }
            try await changes.carryOut(
                plans, areCurrent: options.yes, risk: "run the command again to finish the conversion")
            if let rebuilt = plans.first(where: \.radius.effects.isRebuild) {
                let name = rebuilt.order.target.name
                throw Failure(
                    "\(name) was not converted, because its rebuild had to be finished first; run the command again",
                    .no)
            }
        }

        private func order(for name: String, on target: RemoteTarget, _ changes: ShellChanges) -> ChangeOrder {
            let queue = ConversionNames(QueueID(vhost: target.vhost ?? "/", name: name)).queue
            var order = Conversion.order(for: queue, safetyCopies: options.safetyCopies(of: target))
            order.accepted = changes.acceptance.acceptedRisks(for: queue.name)
            return .convert(order)
        }
    }
}
