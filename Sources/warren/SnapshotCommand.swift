import ArgumentParser
import WarrenConfig
import WarrenConsoleApp
import WarrenManagementClient
import WarrenManagementModel
import WarrenRemote
import WarrenTerminal

/// `warren snapshot`: prints the state of a broker once, as text or JSON.
struct SnapshotCommand: AsyncParsableCommand {
    enum Format: String, ExpressibleByArgument, CaseIterable {
        case text, json
    }

    static let configuration = CommandConfiguration(
        commandName: "snapshot",
        abstract: "Print one look at a broker and exit.",
        discussion: """
            It prints what --panel names and nothing else: as text the panel, as JSON its objects in the field names of RabbitMQ's \
            HTTP API. Where the broker refuses or fails to give them, nothing is printed, and the exit code is 77 or 69. \
            --panel contexts prints one line for each context of config.yaml, also for those that fail.
            """)

    @Argument(help: EndpointOptions.addressHelp) var addresses: [String] = []
    @OptionGroup var remote: EndpointOptions

    @Option(help: "text or json.")
    var format = Format.text

    @Option(
        help: ArgumentHelp(
            "\(Self.panels.dropLast().joined(separator: ", ")) or \(Self.panels.last ?? "").", valueName: "name"),
        transform: Self.panel)
    var panel = PanelID.queues

    @Option(help: ArgumentHelp("Columns and rows of the text.", valueName: "120x40"), transform: Self.size)
    var size = ConsoleSession.snapshotSize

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
        let display = try DisplayOptions.parse([])
        let snapshot = try await panel == .contexts ? ofAllContexts(display) : ofOneBroker(display)
        switch format {
        case .text: print(snapshot.text)
        case .json: print(try snapshot.json())
        }
    }

    private func ofOneBroker(_ display: DisplayOptions) async throws -> Snapshot {
        guard let target = try await remote.adding(addresses).target() else {
            throw Failure(
                "snapshot needs an address, such as localhost, or --context NAME: a broker of its own would be empty",
                .usage)
        }
        var settings = try display.settings()
        settings.context = target.context.map(ContextLabel.init)
        let session = ConsoleSession(
            broker: ConsoleBroker(endpoints: target.endpoints, settings: settings), display: display)
        let taken = await Result {
            try await session.snapshot(at: size, panel: panel, diagnoses: format == .text || panel == .diagnosis)
        }
        for endpoint in target.endpoints { await endpoint.shutdown() }
        return try taken.get()
    }

    private func ofAllContexts(_ display: DisplayOptions) async throws -> Snapshot {
        guard try !remote.adding(addresses).namesBroker else {
            throw Failure(
                "--panel contexts asks all contexts of config.yaml: leave out the address and --context", .usage)
        }
        let contexts = KnownContexts(display)
        return await Snapshot.contexts(
            of: BrokerDirectory(open: contexts.open), settings: try contexts.boardSettings(), size: size)
    }
}
