import Synchronization
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTestSupport

@testable import WarrenMessages

/// How a test ends a move early.
enum Interruption: CaseIterable {
    /// The task of the move is cancelled.
    case cancellation
    /// The connections of the move are closed.
    case disconnection
}

extension ConnectedBroker {
    typealias Move = @Sendable (_ report: @escaping @Sendable (MoveTally) -> Void) async throws -> MoveTally

    /// Runs a move to the queue `new`, and interrupts it once it has published its first messages.
    ///
    /// The move cannot finish before that. The queue takes only ten messages, and it has a consumer that never
    /// acknowledges, so the move keeps waiting for room.
    func interrupt(by interruption: Interruption, _ move: @escaping Move) async throws -> MoveTally {
        try await declare("new", ["x-max-length": .int32(10), "x-overflow": .string("reject-publish")])
        let consumer = try await ClientConnection.open(uri)
        let consuming = try await consumer.openChannel()
        try await consuming.call(BasicQos(prefetchCount: 1))
        try await consuming.call(BasicConsume(queue: "new"))

        let running = RunningMove()
        let (progress, progressed) = AsyncStream.makeStream(of: Void.self)
        let task = running.start {
            defer { progressed.finish() }
            return try await move { tally in
                guard tally.seen > 0 else { return }
                if interruption == .cancellation { running.cancel() }
                progressed.yield()
            }
        }
        for await _ in progress { break }
        if interruption == .disconnection {
            for name in try await moverConnections() {
                // The move closes its other connections itself when it loses one.
                try? await endpoint.closeConnection(name: name, reason: "closed by the test")
            }
        }
        let tally = try await task.value
        await consumer.close()
        return tally
    }

    /// Waits until the test's own connection is the only one.
    func waitForOtherConnectionsToClose() async throws {
        try await eventually("the end of the other connections") {
            try await endpoint.reader.connections(in: nil).count == 1 ? true : nil
        }
    }

    /// Only the mover gives its connections a name of their own.
    private func moverConnections() async throws -> [String] {
        let all = try await endpoint.reader.connections(in: nil)
        return all.filter { $0.clientProperties["connection_name"] != "warren" }.map(\.name)
    }
}

/// Lets a move cancel its own task while it reports progress.
private final class RunningMove: Sendable {
    private let task = Mutex<Task<MoveTally, any Error>?>(nil)

    func start(_ move: @escaping @Sendable () async throws -> MoveTally) -> Task<MoveTally, any Error> {
        // Started under the lock, so that even the earliest `cancel` finds the task.
        task.withLock { stored in
            let started = Task { try await move() }
            stored = started
            return started
        }
    }

    func cancel() { task.withLock { $0 }?.cancel() }
}

/// Passes messages on to another target, but is no longer writable after the first. The move then stops reading.
final class StallingTarget: MoveTarget {
    private let base: any MoveTarget
    private let isStalled = Mutex(false)
    private let onStall: @Sendable () -> Void

    init(_ base: any MoveTarget, onStall: @escaping @Sendable () -> Void) {
        self.base = base
        self.onStall = onStall
    }

    var isWritable: Bool { isStalled.withLock { !$0 } }

    func put(_ place: Placement, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun) {
        base.put(place, properties: properties, body: body, for: run)
        isStalled.withLock { $0 = true }
        onStall()
    }

    func finish() async { await base.finish() }
}
