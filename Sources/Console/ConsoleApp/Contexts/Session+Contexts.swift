import WarrenBasics
import WarrenChanges
import WarrenConfig
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

extension ConsoleEvent {
    init(_ event: Tunnel.Event) {
        switch event {
        case .down(let reason): self = .trouble("\(reason.capitalizedFirst). Warren will restart it.")
        case .openAgain: self = .done("The tunnel is open again")
        }
    }
}

/// The effects that concern other brokers, and notifications about problems.
extension Session {
    /// Starts connecting to a context in the background, and posts the result once it answers or fails.
    func openContext(_ name: String, login: Login?, _ ticket: Ticket) {
        Task { [directory, mailbox] in
            mailbox.post(.contextOpened(ticket, await directory.connect(to: name, login: login)))
        }
    }

    /// Rings the bell and runs the notify command, if the user has enabled them.
    func notify(_ notice: Notice) {
        guard let settings = broker.settings.notify else { return }
        if settings.ringsBell { screen?.ringBell() }
        guard let command = notice.command(settings) else { return }
        Task { [mailbox] in
            do throws(UserCommand.Failure) {
                _ = try await command.run()
            } catch {
                mailbox.post(
                    .trouble("notify command \(command.words[0]): \(error.reason). Not sent: \(notice.summary)"))
            }
        }
    }

    /// A function that reads the definitions of another broker, given as a URL or as the name of a context. A context
    /// is opened in the same way as for a switch to it, so it may also be the embedded broker.
    var otherBrokers: OtherBroker.Reader {
        { [directory, brokersByURL] other throws(EndpointError) in
            if other.isURL {
                guard let brokersByURL else { throw .notBegun("the comparison", reason: "use a context, not a URL") }
                return try await brokersByURL(other)
            }
            let endpoints = try await directory.broker(named: other.name).endpoints
            var source = try await DefinitionsSource.read(firstOf: endpoints)
            source.name = other.name
            return source
        }
    }
}
