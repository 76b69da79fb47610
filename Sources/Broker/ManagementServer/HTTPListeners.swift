internal import Synchronization
internal import WarrenManagementModel

/// The open HTTP ports of a broker. They are tracked here because an endpoint knows only its AMQP ports, while the
/// overview and the health checks must show both kinds.
final class HTTPListeners: Sendable {
    private let open = Mutex<[Listener]>([])

    /// All open ports, sorted by node and port number.
    var all: [Listener] {
        let listeners = open.withLock { $0 }
        return listeners.sorted { ($0.node ?? "", $0.port ?? 0) < ($1.node ?? "", $1.port ?? 0) }
    }

    func add(_ listener: Listener) { open.withLock { $0.append(listener) } }
    func remove(_ listener: Listener) { open.withLock { listeners in listeners.removeAll { $0 == listener } } }
}
