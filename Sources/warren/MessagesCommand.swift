import ArgumentParser
import Config
import Console
import Foundation
import ManagementClient
import ManagementModel
import Messages
import MessagesModel
import Synchronization
import Terminal

/// `warren messages`: saves, restores and moves the messages of a queue, for scripts.
struct MessagesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "messages", abstract: "Save, restore or move the messages of a queue.",
        discussion:
            "A message leaves its queue only once it is safe. The exit code is 1 if some that were meant did not go.",
        subcommands: [Save.self, Restore.self, Move.self])

    struct Save: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Write the ready messages to a file of JSON lines that only you can read.",
            discussion:
                "Without --take the messages are held meanwhile, so at most \(HoldStatus.maxMessages.grouped) are saved."
        )

        @Argument var queue: String
        @Argument(help: "A new file. With --take, a file of saved messages is continued.") var file: String
        @Flag(help: "Remove each message from the queue once it is on the disk.") var take = false
        @OptionGroup var options: Options

        func run() async throws {
            let path = URL(filePath: file).path(percentEncoded: false)
            try await options.run { MoveOrder(from: QueueID(vhost: $0, name: queue), to: .file(path), keeps: !take) }
        }
    }

    struct Restore: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Publish the messages of a file to a queue. The file stays.",
            discussion: "A restore that was stopped or killed goes on where it was, while file and target are the same."
        )

        @Argument var file: String
        @Argument(help: "By default the queue that the messages were saved from.") var queue: String?
        @Option(help: ArgumentHelp("Begin at this line of the file.", valueName: "number")) var fromLine: Int?
        @OptionGroup var options: Options

        func validate() throws { if fromLine ?? 1 < 1 { throw ValidationError("--from-line counts from 1") } }

        func run() async throws {
            let saved: QueueID?
            do {
                let reader = try MessageFileReader(path: file)
                try reader.skip(to: fromLine ?? 1)
                saved = try reader.next()?.queue
            } catch {
                throw Failure(error.description, .ioError)
            }
            guard let saved else { throw Failure("\(file) has no message to restore", .no) }
            let source = RestoreFile(
                path: file, firstLine: fromLine, notes: Options.log.restoreNotes, checksQueue: queue == nil)
            try await options.run(defaultVhost: queue == nil ? saved.vhost : nil) { vhost in
                let name = queue ?? saved.name
                return MoveOrder(from: QueueID(vhost: vhost, name: name), source: .file(source), to: .queue(name))
            }
        }
    }

    struct Move: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Move the ready messages to another queue, also on another broker.")

        @Argument var queue: String
        @Option(
            help: ArgumentHelp(
                "The queue that gets them; after a context's name and a colon, on that broker.",
                discussion: "Write :a:b for a queue a:b on this broker.", valueName: "[context:]queue"))
        var to: String
        @Option(help: ArgumentHelp("The target's vhost; by default its context's, or the source's.", valueName: "name"))
        var toVhost: String?
        @OptionGroup var options: Options

        func run() async throws {
            let parts = to.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            let (context, name) = (parts.count == 2 && !parts[0].isEmpty ? parts[0] : nil, parts[parts.count - 1])
            if name.isEmpty { throw Failure("--to names no queue", .usage) }
            if context == nil, toVhost == nil, name === queue { throw Failure("--to must name another queue", .usage) }
            var other: RemoteTarget?
            if let context {
                do {
                    let contexts = try ContextFile.load(path: nil, environment: ProcessInfo.processInfo.environment)
                    other = try await RemoteTarget(opening: contexts.context(named: context))
                } catch {
                    throw Failure("--to \(context): \(error)", .usage)
                }
            }
            try await options.run(to: other, in: toVhost ?? other?.context?.vhost) {
                MoveOrder(from: QueueID(vhost: $0, name: queue), to: .queue(name))
            }
        }
    }

    /// What the three commands have in common.
    struct Options: ParsableArguments {
        static var log: ActionLog { .standard(environment: ProcessInfo.processInfo.environment) }

        @Option(help: ArgumentHelp("The queue's vhost; by default the context's, or /.", valueName: "name"))
        var vhost: String?
        @Option(
            help: ArgumentHelp(
                "Only the messages that pass this filter.", discussion: MessageSelection.hint, valueName: "filter"))
        var only = ""
        @Option(help: ArgumentHelp("At most this many messages.", valueName: "number")) var count: Int?
        @Flag(help: "Do not ask.") var yes = false
        @Option(help: EndpointOptions.unlockHelp) var unlock: [String] = []
        @OptionGroup(title: "The broker") var remote: EndpointOptions

        func validate() throws {
            if !(1...MoveOrder.all).contains(count ?? 1) {
                throw ValidationError("--count is from 1 to \(MoveOrder.all)")
            }
        }

        /// Asks, carries out the order that `make` gives for the vhost, and prints the result.
        func run(
            defaultVhost: String? = nil, to other: RemoteTarget? = nil, in otherVhost: String? = nil,
            _ make: (String) -> MoveOrder
        ) async throws {
            let selection: MessageSelection
            do { selection = try MessageSelection(parsing: only) } catch {
                throw Failure("--only: \(error.text)", .usage)
            }
            guard remote.namesBroker else {
                throw Failure("name a broker: --connect localhost, or --context NAME", .usage)
            }
            try await remote.withEndpoint { endpoint, target in
                var order = make(vhost ?? defaultVhost ?? target.context?.vhost ?? "/")
                (order.selection, order.count) = (selection, count ?? order.count)
                for broker in [target] + (other.map { [$0] } ?? []) { try broker.checkAllowed(unlock: unlock) }
                var (destination, place): (MessageMover.Destination?, String) = (nil, "")
                if other != nil || otherVhost != nil {
                    let (far, farVhost) = (other ?? target, otherVhost ?? order.from.vhost)
                    let farEndpoint = far.endpoints[try await RemoteEndpoint.firstOverview(of: far.endpoints).place]
                    destination = MessageMover.Destination(far.mover, at: farEndpoint, vhost: farVhost)
                    place = " in vhost \(farVhost) on \(farEndpoint.address)"
                }
                for killed in try Self.log.claimInterruptedMoves() {
                    Main.standardError("warren: \(killed.interruption.visible)")
                }
                try await ask(order, at: endpoint, targetPlace: place)
                let tally = try await carryOut(order, by: target.mover, at: endpoint, to: destination)
                guard !tally.isComplete, tally.moved < order.count else { return }
                throw Failure("not all have gone", .no)
            }
        }

        private func ask(_ order: MoveOrder, at endpoint: RemoteEndpoint, targetPlace: String) async throws {
            let queue = "\(order.from.name) in vhost \(order.from.vhost) on \(endpoint.address)"
            let which =
                (count.map { "up to \($0.grouped) " } ?? "the ") + "messages" + (only.isEmpty ? "" : " with \(only)")
            var lines: [String]
            if case .file(let file) = order.source {
                lines = ["Publishes \(which) of \(file.path) to \(queue)."]
                if file.firstLine == nil {
                    lines[0] += " If the same restore has stopped before, it goes on there; --from-line 1 does not."
                }
            } else {
                let removal = order.keeps ? "They stay in the queue." : "Each is removed once it is safe there."
                lines = ["Sends \(which) of \(queue) to \(order.target.words)\(targetPlace). \(removal)"]
            }
            if order.publishes { lines.append(MoveOrder.changes) }
            let effect = order.source == .queue ? try await RequeueEffect.read(order.from, at: endpoint) : nil
            if let effect, order.holdsMessages || effect.mayDrop {
                lines.append("Messages that are read and do not go are put back. " + effect.warning)
            }
            if yes, effect?.mayDrop != true { return }
            for line in lines { Main.standardError(line.visible) }
            if yes { return }
            guard LoginPrompt.isAvailable else {
                throw Failure("nothing was done; --yes goes on without a question", .no)
            }
            let needsName = effect?.mayDrop == true
            Main.standardError(needsName ? "Type the queue's name to go on: " : "Go on? [y/N] ", terminator: "")
            let answer = readLine() ?? ""
            guard needsName ? answer == order.from.name : ["y", "yes"].contains(answer.lowercased()) else {
                throw Failure("nothing was done", .no)
            }
        }

        private func carryOut(
            _ order: MoveOrder, by mover: MessageMover, at endpoint: RemoteEndpoint,
            to destination: MessageMover.Destination?
        ) async throws -> MoveTally {
            // A limit on the size of files then fails the write, as a full disk does.
            signal(SIGXFSZ, SIG_IGN)
            let risk = "up to \(MoveOrder.window.grouped) messages may be duplicated"
            return try await StopSignals.run(cleaningUpWithin: .seconds(15), else: risk) {
                let (progress, start) = (ProgressLine(), ContinuousClock.now)
                let shownAt = Mutex(start)
                @Sendable func report(_ tally: MoveTally) {
                    guard shownAt.withLock({ .now - $0 >= progress.interval }) else { return }
                    shownAt.withLock { $0 = .now }
                    let rate = Int(Double(tally.moved) / ((.now - start) / .seconds(1)))
                    progress.show(
                        "\(tally.moved.counting("message")), \(rate.grouped)/s"
                            + (tally.waitsFor.map { "; waits, \($0.visible)" } ?? ""))
                }
                let tally = try await Self.log.record(order, at: endpoint.address) {
                    defer { progress.end() }
                    guard let destination else { return try await mover.move(order, at: endpoint, report: report) }
                    return try await mover.move(order, at: endpoint, to: destination, report: report)
                }
                Main.standardOutput("\(order.from.name): \(tally.words(order))".visible)
                return tally
            }
        }
    }
}

extension RemoteTarget {
    fileprivate var mover: MessageMover { MessageMover(origin: origin, addresses: amqp.find) }
}
