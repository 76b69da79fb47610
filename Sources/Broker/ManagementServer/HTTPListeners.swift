internal import Synchronization
internal import WarrenManagementModel

/// The open HTTP ports of a broker. An endpoint knows only the AMQP ports; the overview and the health checks show both.
final class HTTPListeners: Sendable {
    private let open = Mutex<[Listener]>([])

    /// By node and port.
    var all: [Listener] {
        open.withLock { $0 }.sorted { ($0.node ?? "", $0.port ?? 0) < ($1.node ?? "", $1.port ?? 0) }
    }

    func opened(_ listener: Listener) { open.withLock { $0.append(listener) } }
    func closed(_ listener: Listener) { open.withLock { $0.removeAll { $0 == listener } } }
}
