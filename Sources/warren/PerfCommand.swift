import ArgumentParser
import Foundation
import WarrenAMQPClient
import WarrenBasics
import WarrenChanges
import WarrenLoad
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenProxy

/// `warren perf`: load on one broker, or on several side by side.
struct PerfCommand: AsyncParsableCommand, LoggingCommand {
    enum Format: String, ExpressibleByArgument, CaseIterable {
        case text, json
    }

    static let configuration = CommandConfiguration(
        commandName: "perf",
        abstract: "Load-test brokers and compare the results.",
        discussion: """
            Several brokers are tested in turn, round by round, so that all run under the same conditions. \
            Each round uses \
            its own queues, and fails if the numbers of published and consumed messages differ. \
            Ctrl-c stops the test and deletes the queues.
            """)
    static let helpPage = HelpPage(
        examples: [
            "warren perf --uri amqp://localhost --persistent --confirms 100": "persistent messages with confirms"
        ], addedOptions: ["--insecure"])

    @Option(
        name: .customLong("uri"),
        help: ArgumentHelp("AMQP URI; one for each broker.", discussion: [AMQPURI].loginHelp, valueName: "amqp-uri"))
    var uris: [String]

    @Option(
        name: .customLong("server-pid"),
        help: "Process ID of a local broker, to measure its CPU time; in the same order as the URIs.")
    var serverPIDs: [Int32] = []

    @Option(help: "Number of publishing connections.")
    var publishers = 1

    @Option(help: "Number of consuming connections; 0 means publish only.")
    var consumers = 1

    @Option(help: "Number of queues. Publishers cycle through all of them, and every queue has a consumer.")
    var queues = 1

    @Option(name: .customLong("queue-type"), help: "Type of the queues, such as quorum.")
    var queueType: String?

    @Option(help: "Message body size in bytes.")
    var size = 100

    @Flag(help: "Publish persistent messages to a durable queue.")
    var persistent = false

    @Option(help: ArgumentHelp("Use publisher confirms, with at most this many outstanding.", valueName: "window"))
    var confirms = 0

    @Option(help: ArgumentHelp("Publish in consecutive transactions of this size.", valueName: "size"))
    var tx = 0

    @Option(
        name: .customLong("ack-batch"),
        help: "Acknowledge manually in batches of this size; 0 means automatic acknowledgement.")
    var ackBatch = 0

    @Option(help: "Maximum unacknowledged deliveries per consumer; 0 means no limit.")
    var prefetch: UInt16 = 0

    @Option(help: "Messages per second for each publisher, evenly spaced; 0 means no limit.")
    var rate = 0.0

    @Option(
        name: .customLong("consume-rate"),
        help: ArgumentHelp(
            "Messages per second that each consumer acknowledges; 0 means no limit.",
            discussion: "The limit applies until publishing ends. The rest is then consumed at full speed.",
            valueName: "rate"))
    var consumeRate = 0.0

    @Option(help: "Duration of each round in seconds.")
    var duration = 5.0

    @Option(help: "Number of rounds; the table shows each broker's median.")
    var rounds = 3

    @Option(help: "text or json.")
    var format = Format.text

    @Option(help: EndpointOptions.unlockHelp) var unlock: [String] = []

    /// `WarrenCommand` consumes these options wherever they appear, so `--insecure` arrives only through this group.
    @OptionGroup(visibility: .private) var remote: EndpointOptions
    @OptionGroup var logging: LogOptions

    /// How long the queues may take to be deleted after ctrl-c.
    private static let deletionPatience = Duration.seconds(5)

    private var plan: LoadPlan {
        var plan = LoadPlan()
        plan.publishers = publishers
        plan.consumers = consumers
        plan.queues = queues
        plan.queueType = queueType
        plan.bodyBytes = size
        plan.isPersistent = persistent
        plan.confirmWindow = confirms
        plan.transactionSize = tx
        plan.ackBatch = ackBatch
        plan.prefetch = prefetch
        plan.publishRate = rate
        plan.consumeRate = consumeRate
        plan.seconds = duration
        return plan
    }

    func validate() throws {
        try remote.requireOnlyInsecure(for: "a load test")
        if let problem = plan.problem { throw ValidationError(problem) }
        if !(1...1000).contains(rounds) { throw ValidationError("--rounds \(rounds): use 1 to 1000") }
        if serverPIDs.count > uris.count { throw ValidationError("there are more --server-pid than --uri options") }
    }

    func run() async throws {
        let brokers = try [AMQPURI](uriOptions: uris, allowsInsecure: remote.insecure, unlock: unlock)
        if Build.isQuick {
            Main.warn("this is the quick build, which is only partly optimised. For benchmarks, build with ./release")
        }
        let risk = "queues warren.perf.* may be left behind"
        let reports = try await StopSignals.run(cleaningUpWithin: Self.deletionPatience, else: risk) {
            let queues = ObjectID(vhost: brokers[0].virtualHost, name: "warren.perf.*")
            return try await ActionLog.standard.logging("run", "load test", queues, at: brokers.map(\.description)) {
                try await measure(brokers)
            }
        }
        try show(reports)
        for report in reports where report.refused > 0 {
            Main.warn(
                "\(report.broker) refused \(report.refused) of \(report.published) messages in a round (basic.nack). "
                    + "Check whether a policy limits the length of the queues warren.perf.*")
        }
    }

    private func measure(_ brokers: [AMQPURI]) async throws -> [LoadReport] {
        var reports: [LoadReport] = []
        let line = ProgressLine()
        defer { line.end() }
        for round in 1...rounds {
            for (index, uri) in brokers.enumerated() {
                let generator = LoadGenerator(
                    uri: uri, plan: plan, serverProcess: index < serverPIDs.count ? serverPIDs[index] : nil,
                    progressInterval: line.interval)
                do {
                    var report = try await generator.run { [rounds] progress in
                        line.show("round \(round)/\(rounds)  \(uri)  \(progress)")
                    }
                    // The broker supplies this text, so remove any control characters before it reaches the terminal.
                    report.product = report.product.visible
                    reports.append(report)
                } catch let error as ClientError {
                    throw Failure("\(uri): \(error)", .unavailable)
                } catch let error as LoadError {
                    throw Failure("\(uri): \(error)", .no)
                }
            }
        }
        return reports
    }

    private func show(_ reports: [LoadReport]) throws {
        switch format {
        case .text:
            print(LoadReport.table(reports))
        case .json:
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
            print(String(decoding: try encoder.encode(reports), as: UTF8.self))
        }
    }
}
