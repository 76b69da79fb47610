import ArgumentParser
import Foundation
import WarrenChanges
import WarrenConfig
import WarrenConsoleApp
import WarrenManagementClient
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenRemote
import WarrenTerminal

/// `warren snapshot`: prints the state of a broker once, as text or JSON.
struct SnapshotCommand: AsyncParsableCommand, LoggingCommand {
    enum Format: String, ExpressibleByArgument, CaseIterable {
        case text, json
    }

    static let configuration = CommandConfiguration(
        commandName: "snapshot",
        abstract: "Print a snapshot of a broker and exit.",
        discussion: """
            Prints only the panel selected with --panel. A list is printed as a plain table with all its rows, \
            and any other panel as it appears on screen. With \
            --format json, the panel's objects are printed with the field names of RabbitMQ's \
            HTTP API. If the broker refuses the request or fails to answer, nothing is printed, \
            and the exit code is 77 or 69. \
            --panel contexts prints one line for each context in config.yaml, including those that fail.

            \(EndpointOptions.defaultAddressHelp)
            """)
    static let helpPage = HelpPage(
        examples: ["warren snapshot localhost --panel connections --format json": "every connection, as JSON"],
        unusedOptions: [HelpPage.amqp])

    @Argument(help: EndpointOptions.addressHelp) var addresses: [String] = []
    @OptionGroup var remote: EndpointOptions

    @Option(help: "text or json.")
    var format = Format.text

    @Option(
        help: ArgumentHelp(
            "\(Self.panels.dropLast().joined(separator: ", ")) or \(Self.panels.last ?? "").", valueName: "name"),
        transform: Self.panel)
    var panel = PanelID.queues

    @Option(
        help: ArgumentHelp("Draw the panel as on a screen of this size.", valueName: "120x40"), transform: Self.size)
    var size: Size?

    @OptionGroup var logging: LogOptions

    private static let panels = PanelID.allCases.map(\.name)

    private static func panel(_ name: String) throws -> PanelID {
        guard let panel = PanelID.allCases.first(where: { $0.name == name }) else {
            throw ValidationError("there is no panel '\(name)': use \(panels.joined(separator: ", "))")
        }
        return panel
    }

    private static func size(_ text: String) throws -> Size {
        let parts = text.split(separator: "x", omittingEmptySubsequences: false).map { Int($0) }
        guard parts.count == 2, let columns = parts[0], let rows = parts[1], (1...1000).contains(columns),
            (1...1000).contains(rows)
        else { throw ValidationError("'\(text)' is not a size: use columns x rows, such as 120x40") }
        return Size(columns: columns, rows: rows)
    }

    func run() async throws {
        if panel == .contexts {
            let defaultDisplay = try DisplayOptions.parse([])
            let snapshot = try await snapshotOfAllContexts(defaultDisplay)
            return print(try formatted(snapshot))
        }
        // As text, a list is printed as a plain table, unless `--size` asks for it as it appears on the screen.
        let isListPanel = panel.noun != nil
        let printsTable = format == .text && size == nil && isListPanel
        let printsScreen = format == .text && !printsTable
        // The header of the screen shows the number of problems, so drawing any panel requires the diagnosis. So do the ages of the queues.
        let needsDiagnosis = printsScreen || panel == .diagnosis || panel == .queues
        let snapshot = try await remote.adding(addresses, for: .reading).snapshot(
            of: panel, size: size ?? ConsoleSession.snapshotSize, diagnoses: needsDiagnosis,
            withAllPages: !printsScreen)
        if !printsScreen, snapshot.isList, let missingRowsNote = snapshot.gap { Main.warn(missingRowsNote) }
        print(printsTable && snapshot.isList ? snapshot.table.joined(separator: "\n") : try formatted(snapshot))
    }

    private func formatted(_ snapshot: Snapshot) throws -> String {
        format == .text ? snapshot.text : try snapshot.json()
    }

    private func snapshotOfAllContexts(_ display: DisplayOptions) async throws -> Snapshot {
        guard try !remote.adding(addresses).namesBroker else {
            throw Failure(
                "--panel contexts queries all contexts in config.yaml: leave out the address and --context", .usage)
        }
        let contexts = KnownContexts(display)
        return await Snapshot.contexts(
            of: BrokerDirectory(open: contexts.open), settings: try contexts.boardSettings(),
            size: size ?? ConsoleSession.snapshotSize)
    }
}

extension EndpointOptions {
    /// Reads one panel of the broker. Without `withAllPages`, a long list has only the page that the console would
    /// load.
    func snapshot(
        of panel: PanelID, size: Size = ConsoleSession.snapshotSize, diagnoses: Bool = false,
        findsQueueUses: Bool = false, withAllPages: Bool
    ) async throws -> Snapshot {
        try await withTarget { target in
            let defaultDisplay = try DisplayOptions.parse([])
            var settings = Self.snapshotSettings(try defaultDisplay.settings(), for: target, defaultDisplay)
            settings.diagnosis.findsQueueUses = findsQueueUses
            if panel == .diagnosis { settings.diagnosis.followLog = target.diagnosisOptions.followLog }
            let session = ConsoleSession(
                broker: ConsoleBroker(endpoints: target.endpoints, settings: settings), display: defaultDisplay)
            let snapshot = try await session.snapshot(at: size, panel: panel, diagnoses: diagnoses)
            guard withAllPages else { return snapshot }
            // Read the other pages from the endpoint that supplied the first one.
            let endpoint = target.endpoints.first { $0.address == snapshot.monitor.endpoint } ?? target.endpoints[0]
            return try await snapshot.withAllPages(from: endpoint)
        }
    }

    /// Reads all queues of the chosen vhost, and only as much else as their columns need.
    func snapshotOfQueues() async throws -> Snapshot {
        let reads = SharedReads()
        let display = try DisplayOptions.parse([])
        // The panels are set up while the broker answers.
        let displaySettings = Task { ConsoleSettings(themes: .plain) }
        return try await withEndpoint(sharing: reads, with: [.vhosts, .queues, .consumers, .bindings]) {
            endpoint, target in
            let settings = Self.snapshotSettings(await displaySettings.value, for: target, display)
            return try await SharedReads.use(reads) {
                try await Snapshot.queues(at: endpoint, settings: settings, size: ConsoleSession.snapshotSize)
            }
        }
    }

    private static func snapshotSettings(
        _ displaySettings: ConsoleSettings, for target: RemoteTarget, _ display: DisplayOptions
    ) -> ConsoleSettings {
        var settings = displaySettings
        settings.context = target.context.map(ContextLabel.init)
        settings.diagnosis.isHurried = true
        settings.diagnosis.maxWaits = target.context?.maxWaits ?? []
        settings.diagnosis.ownAcknowledgements = target.diagnosisOptions.ownAcknowledgements
        settings.queues.vhost = target.vhost
        settings.actionLog = .standard(environment: ProcessInfo.processInfo.environment)
        settings.history = display.history.history(of: target)
        return settings
    }
}
