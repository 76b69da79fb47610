import WarrenConsoleKit
import WarrenPanelKit
import WarrenQueuePanels

/// The message that a console with an empty embedded broker shows until the first key: the addresses, the login and the
/// next step.
package struct Welcome: Sendable {
    private let addresses: [String]
    private let login: String

    /// - Parameters:
    ///   - readyLine: The line that `warren serve` prints once it is listening: `ready amqp=HOST:PORT[,…] http=…`.
    ///   - user: The name that was passed with `--user`; nil for the default user.
    ///   - keepsUsers: Whether the broker has stored users, in which case the `guest` password may differ.
    package init(readyLine: String, user: String?, keepsUsers: Bool) {
        let schemes = ["amqp": "amqp", "amqp/ssl": "amqps", "http": "http", "https": "https"]
        addresses = readyLine.split(separator: " ").compactMap { listener in
            // A listener is written as its name and one address for each node: "amqp=HOST:PORT,HOST:PORT".
            let parts = listener.split { $0 == "=" || $0 == "," }
            guard parts.count > 1, let scheme = schemes[String(parts[0])] else { return nil }
            let nodeCount = parts.count - 1
            return "\(scheme)://\(parts[1])" + (nodeCount > 1 ? " (node 1 of \(nodeCount))" : "")
        }
        let guestLogin = "guest, password guest" + (keepsUsers ? " unless changed" : "")
        login = user ?? guestLogin
    }

    func status(_ state: ConsoleState) -> StatusMessage {
        let declare = "\(state.keyName(of: .show(.queues))) then \(state.keyName(of: .declareQueue))"
        return StatusMessage(
            outcome: .accepted,
            text: "Listening on \(addresses.joined(separator: ", ")). Log in as \(login). "
                + "Next: \(declare) declares a queue. To see traffic, run warren demo.")
    }
}
