internal import WarrenAMQP
package import WarrenEngine
internal import WarrenJournal

/// A node, a publisher and automatic-ack consumers without sockets: measures the broker without the network.
package final class Engine: Transport {
    /// Publishes in one read.
    package static let batch = 500
    /// Bytes of a body.
    static let bodyBytes = 100
    /// Time that passes with each read, nanoseconds: some timers come due, as they do in a busy broker.
    private static let readNanoseconds: UInt64 = 1_000_000

    private let node: Node
    private let publisher: Connection
    private let consumer: Connection
    private var time: UInt64 = 0
    /// Buffers of publishes, sent in turn and then from the start again.
    var reads: [[UInt8]] = []
    private var nextRead = 0

    /// A durable node completes every write at once; otherwise the storage is volatile.
    init(isDurable: Bool = false) {
        var configuration = NodeConfiguration(seed: 1)
        if isDurable { configuration.storage = InstantStorage() }
        node = Node(configuration, now: Instant(nanoseconds: 0))
        publisher = node.accept(peer: "publisher", now: node.now)
        consumer = node.accept(peer: "consumer", now: node.now)
        for connection in [publisher, consumer] {
            connection.transport = self
            pass(Self.handshake, to: connection)
        }
    }

    /// Discards the connection's output, as if a socket had sent it.
    package func update(_ connection: Connection) { connection.withOutbound { _ in true } }

    /// One read of publishes, through to the consumers' outbound buffers.
    package func publishBatch() {
        pass(reads[nextRead], to: publisher)
        nextRead = nextRead + 1 == reads.count ? 0 : nextRead + 1
    }

    /// Sends methods from the publisher's or the consumer's connection.
    func send(toConsumer isConsumer: Bool = true, _ write: (inout WireWriter) -> Void) {
        var writer = WireWriter()
        write(&writer)
        pass(Array(writer.bytes), to: isConsumer ? consumer : publisher)
    }

    /// The publisher asks for confirms.
    func confirm() { send(toConsumer: false) { $0.writeMethodFrame(ConfirmSelect(), channel: 1) } }

    /// Buffers of `batch` publishes each, with the routing keys in turn.
    static func reads(exchange: String, keys: [String], isPersistent: Bool = false) -> [[UInt8]] {
        var header = WireWriter()
        ContentHeader(
            bodySize: UInt64(bodyBytes), properties: BasicProperties(deliveryMode: isPersistent ? 2 : nil)
        ).encode(into: &header)
        let body = [UInt8](repeating: UInt8(ascii: "x"), count: bodyBytes)
        let count = max(keys.count / batch, 1)
        return (0..<count).map { number in
            var writer = WireWriter()
            for place in 0..<batch {
                let key = keys[(number * batch + place) % keys.count]
                writer.writeMethodFrame(BasicPublish(exchange: exchange, routingKey: key), channel: 1)
                body.withUnsafeBytes {
                    writer.writeContent(header: header.bytes, body: $0, channel: 1, frameMax: 131_072)
                }
            }
            return Array(writer.bytes)
        }
    }

    private static var handshake: [UInt8] {
        var writer = WireWriter()
        ProtocolHeader.bytes.withUnsafeBytes { writer.write($0) }
        writer.writeMethodFrame(
            ConnectionStartOK(mechanism: "PLAIN", response: Array("\0guest\0guest".utf8), locale: "en_US"), channel: 0)
        writer.writeMethodFrame(ConnectionTuneOK(channelMax: 2047, frameMax: 131_072, heartbeat: 0), channel: 0)
        writer.writeMethodFrame(ConnectionOpen(virtualHost: "/"), channel: 0)
        writer.writeMethodFrame(ChannelOpen(), channel: 1)
        return Array(writer.bytes)
    }

    private func pass(_ bytes: [UInt8], to connection: Connection) {
        // A waiting connection takes only a part of the buffer: pass the rest after a tick.
        var offset = 0
        while offset < bytes.count {
            let used = bytes.withUnsafeBytes {
                node.receive(UnsafeRawBufferPointer(rebasing: $0[offset...]), on: connection, now: node.now)
            }
            precondition(used > 0 && !connection.isFinished, "the node took nothing or ended the connection")
            offset += used
            tick()
        }
        time += Self.readNanoseconds
    }

    private func tick() {
        repeat { time += 1000 } while node.tick(now: Instant(nanoseconds: time)).hasMore
    }
}
