internal import NIOCore
internal import WarrenAMQPServer
internal import WarrenManagementModel
internal import WarrenServerTLS

/// An AMQP port that is reserved for a cluster node, whether or not the node is currently listening on it.
struct NodePort: Sendable {
    let reserved: ReservedPort
    /// Nil for plain AMQP.
    let tls: ServerTLS?

    var isEncrypted: Bool { tls != nil }
    /// "HOST:PORT".
    var address: String { "\(reserved.host):\(reserved.port)".bracketingHost }
}

/// The listener on an AMQP port of a cluster node. Use it only on that node's event loop.
///
/// The port is closed while the node is not serving clients, so they are refused at once and try the next node. If
/// connections were accepted and then closed, the broker would look faulty.
final class ClusterListener {
    private let port: NodePort
    private let eventLoop: any EventLoop
    private var channel: (any NIOCore.Channel)?
    private var isOpening = false
    /// The driver that receives the accepted connections. It is nil while the port should be closed.
    private var driver: NodeDriver?
    /// Called after the port was opened or closed, or could not be opened.
    var changed: () -> Void = {}
    /// Why the last attempt to open the port failed.
    private(set) var failure: ListenError?

    /// Delay before opening a port is tried again.
    private static let retryDelay = TimeAmount.seconds(1)

    init(_ port: NodePort, on eventLoop: any EventLoop) {
        self.port = port
        self.eventLoop = eventLoop
    }

    var isOpen: Bool { channel != nil }

    /// Opens the port and passes its connections to `driver`, or closes the port if `driver` is nil. An attempt to open
    /// the port that is already under way finishes first.
    func serve(_ driver: NodeDriver?) {
        self.driver = driver
        updatePort()
    }

    /// Opens the port if there is a driver, and closes it if there is none. While an attempt to open is under way, this
    /// does nothing: `finishOpening` deals with any change.
    private func updatePort() {
        if let driver {
            if !isOpen, !isOpening { startOpening(for: driver) }
        } else if let openChannel = channel {
            channel = nil
            openChannel.close(promise: nil)
            changed()
        }
    }

    /// Starts to open the port for `driver`. `finishOpening` receives the result on the event loop.
    private func startOpening(for driver: NodeDriver) {
        isOpening = true
        let host = port.reserved.host
        let number = port.reserved.port
        let boundSelf = NIOLoopBound(self, eventLoop: eventLoop)
        let opening = AMQPListener.bind(host: host, port: number, tls: port.tls, driver: driver)
        opening.hop(to: eventLoop).whenComplete { result in boundSelf.value.finishOpening(result, for: driver) }
    }

    /// Called when an attempt to open the port for `openingDriver` has ended. A failed attempt is retried later.
    private func finishOpening(_ result: Result<any NIOCore.Channel, any Error>, for openingDriver: NodeDriver) {
        isOpening = false
        switch result {
        case .success(let channel):
            // If the node has stopped serving or has restarted meanwhile, this listener belongs to an outdated driver.
            guard driver === openingDriver else {
                channel.close(promise: nil)
                return updatePort()
            }
            self.channel = channel
            failure = nil
            changed()
        case .failure(let error):
            failure = ListenError(host: port.reserved.host, port: port.reserved.port, error)
            changed()
            let boundSelf = NIOLoopBound(self, eventLoop: eventLoop)
            eventLoop.scheduleTask(in: Self.retryDelay) { boundSelf.value.updatePort() }
        }
    }
}
