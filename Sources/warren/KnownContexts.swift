import Foundation
import WarrenConfig
import WarrenConsoleApp
import WarrenFiles
import WarrenManagementModel
import WarrenPanelKit
import WarrenRemote

/// The contexts in the configuration file, which the console offers besides the broker that it starts on.
struct KnownContexts {
    private let display: DisplayOptions
    private let file: Result<ContextFile, FileError>
    private var labels: [ContextLabel]

    /// Reads the configuration. An error in it is shown in the console instead of being thrown, because the first
    /// broker may need no configuration.
    init(_ display: DisplayOptions) {
        self.display = display
        file = Result { () throws(FileError) in
            try ContextFile.load(path: nil, environment: ProcessInfo.processInfo.environment)
        }
        let contexts = (try? file.get().contexts) ?? []
        labels = contexts.map(ContextLabel.init)
    }

    /// The list for a plain `warren`; nil if there is nothing to choose. A file with an error may have contexts.
    func picker() throws -> BrokerPicker? {
        var settings = try display.settings()
        settings.contexts = labels
        if case .failure(let error) = file { return BrokerPicker(settings, error: "\(error)") }
        return labels.isEmpty ? nil : BrokerPicker(settings)
    }

    /// Adds the broker that the console starts on to the list of contexts. Returns a copy of that broker whose settings
    /// include the whole list.
    mutating func add(first broker: ConsoleBroker) -> ConsoleBroker {
        var broker = broker
        let address = broker.endpoints[0].address
        // A broker that has no context gets a label of its own.
        let addressWithoutScheme = String(address.split(separator: "://").last ?? "")
        let name = broker.settings.isEmbedded ? "embedded" : addressWithoutScheme
        let label = broker.settings.context ?? ContextLabel(name, address: address, beside: labels)
        labels = [label] + labels.filter { $0.name != label.name }
        broker.settings.context = label
        addContextsAndNotifications(to: &broker.settings)
        if case .failure(let error) = file { broker.settings.problems.append(error) }
        return broker
    }

    /// The settings for listing all contexts without a console.
    ///
    /// - Throws: ``Failure`` if the configuration is invalid or has no contexts.
    func boardSettings() throws -> ConsoleSettings {
        if case .failure(let error) = file { throw Failure("\(error)", .usage) }
        guard !labels.isEmpty else { throw Failure("there are no contexts in \(try file.get().file)", .usage) }
        var settings = try display.settings()
        addContextsAndNotifications(to: &settings)
        return settings
    }

    /// Opens the broker of a context. It never prompts for a login, because the console is using the terminal.
    @Sendable func open(_ name: String, login: Login?) async throws -> ConsoleBroker {
        // Reload the file if the context was unknown at the start, because the user has since added it in the console.
        let knownContext = try? file.get().context(named: name)
        let context =
            try knownContext
            ?? ContextFile.load(path: nil, environment: ProcessInfo.processInfo.environment).context(named: name)
        var broker = try await RemoteTarget(opening: context, login: login).broker(display)
        addContextsAndNotifications(to: &broker.settings)
        return broker
    }

    private func addContextsAndNotifications(to settings: inout ConsoleSettings) {
        settings.contexts = labels
        // Send no notifications in the demo, whose problems are deliberate.
        let isDemo = settings.hasTour
        let configuredNotifications = try? file.get().notify
        settings.notify = isDemo ? nil : (configuredNotifications ?? Notify())
    }
}
