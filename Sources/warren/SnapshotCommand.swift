import ArgumentParser
import Foundation
import WarrenChanges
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
        abstract: "Print a snapshot of a broker and exit.",
        discussion: """
            Prints only the panel selected with --panel. A list is printed as a plain table with all its rows, \
            and any other panel as it appears on screen. With \
            --format json, the panel's objects are printed with the field names of RabbitMQ's \
            HTTP API. If the broker refuses the request or fails to answer, nothing is printed, \
            and the exit code is 77 or 69. \
            --panel contexts prints one line for each context in config.yaml, including those that fail.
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

    @Option(
        help: ArgumentHelp("Draw the panel as on a screen of this size.", valueName: "120x40"), transform: Self.size)
    var size: Size?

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
        print(try await panel == .contexts ? written(ofAllContexts(display)) : ofOneBroker(display))
    }

    private func written(_ snapshot: Snapshot) throws -> String {
        format == .text ? snapshot.text : try snapshot.json()
    }

    private func ofOneBroker(_ display: DisplayOptions) async throws -> String {
        guard let target = try await remote.adding(addresses).target() else {
            throw Failure(
                "snapshot requires an address, such as localhost, or --context NAME: an embedded broker would be empty",
                .usage)
        }
        var settings = try display.settings()
        settings.context = target.context.map(ContextLabel.init)
        settings.queues.vhost = target.vhost
        settings.actionLog = .standard(environment: ProcessInfo.processInfo.environment)
        let session = ConsoleSession(
            broker: ConsoleBroker(endpoints: target.endpoints, settings: settings), display: display)
        let taken = await Result {
            let isTable = format == .text && size == nil && panel.noun != nil
            let snapshot = try await session.snapshot(
                at: size ?? ConsoleSession.snapshotSize, panel: panel,
                diagnoses: format == .text && !isTable || panel == .diagnosis)
            let endpoint = target.endpoints.first { $0.address == snapshot.monitor.endpoint } ?? target.endpoints[0]
            do throws(EndpointError) {
                if isTable, let (lines, gap) = try await snapshot.table(from: endpoint) {
                    gap.map(Main.warn)
                    return lines.joined(separator: "\n")
                }
            } catch { throw error.failure }
            return try written(snapshot)
        }
        for endpoint in target.endpoints { await endpoint.shutdown() }
        return try taken.get()
    }

    private func ofAllContexts(_ display: DisplayOptions) async throws -> Snapshot {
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
