internal import Synchronization
internal import WarrenManagementModel

/// The open HTTP ports of a broker. They are tracked here because an endpoint knows only its AMQP ports, while the
/// overview and the health checks must show both kinds.
final class HTTPListeners: Sendable {
    private let open = Mutex<[Listener]>([])

    /// All open ports, sorted by node and port number.
    var all: [Listener] {
        open.withLock { $0 }.sorted { ($0.node ?? "", $0.port ?? 0) < ($1.node ?? "", $1.port ?? 0) }
    }

    func opened(_ listener: Listener) { open.withLock { $0.append(listener) } }
    func closed(_ listener: Listener) { open.withLock { $0.removeAll { $0 == listener } } }
}
