internal import NIOCore
internal import NIOPosix
internal import Synchronization
package import WarrenAMQPClient
package import WarrenManagementModel
package import WarrenMessagesModel

/// Moves messages over AMQP: publishes each at its new place, and acknowledges it at the old one after the confirm.
///
/// Properties and headers stay the same, byte for byte, with these exceptions. The broker's own counters are removed
/// (`x-acquired-count`, `x-delivery-count`). `CC` and `BCC` become `CC-moved` and `BCC-moved`, or the message would be
/// copied again. When a dead letter is sent back, its death headers move into ``MoveOrder/previousDeathsHeader``. A
/// message with another user's `user-id` is moved only by a user with the tag `impersonator`, because RabbitMQ refuses
/// it from any other.
///
/// A new place to move messages from or to is a ``MoveSource`` or a ``MoveTarget``. ``MoveRun`` joins the two, and
/// ``MoveLedger`` decides when a message may leave. Only `QueueRules` knows what a queue does with a message, and
/// `QueueBehaviour` applies that to one. `MovePlan` asks it for an order, `MoveRouter` addresses each message,
/// `MoveNotice` tells the user, and ``SourceQueue`` protects the messages that stay.
package final class MessageMover: MessageMoving {
    /// Returns the broker's AMQP addresses. Called for each move, because nodes come and go.
    package typealias Addresses = @Sendable () async throws(EndpointError) -> [AMQPURI]

    /// Where the AMQP addresses come from. An address is never used if it turns out to reach another broker than the
    /// management API.
    package enum Origin: Sendable {
        /// The addresses come from the broker's list of listeners. Each is used only if it is proven to reach that
        /// broker.
        case listeners
        /// The user has given the addresses. They are used even if it cannot be proven which broker they reach.
        case user
        /// The addresses belong to the broker in this process, so they need no proof.
        case thisProcess
    }

    let addresses: Addresses
    let origin: Origin
    /// The combinations of management endpoint, AMQP address and vhost that have passed a ``BrokerProof``. Readers of
    /// streams skip the proof for these, because their read-only proof takes seconds.
    let provenForStreams = Mutex<Set<[String]>>([])
    /// When a purge last waited in vain for a proven connection.
    let purgeTimedOutAt = Mutex<ContinuousClock.Instant?>(nil)
    let progressClock = ProgressClock()
    let isInHurry = Atomic(false)
    package var lastProgress: ContinuousClock.Instant? { progressClock.latest }
    package func hurry() { isInHurry.store(true, ordering: .relaxed) }
    private let fallback: (any MessageMoving)?

    /// Creates a mover that uses the first of the `addresses` that answers, or `fallback` if none does. A vhost in an
    /// address is ignored, because each move names its own.
    package init(fallback: (any MessageMoving)? = nil, origin: Origin = .listeners, addresses: @escaping Addresses) {
        self.addresses = addresses
        self.origin = origin
        self.fallback = fallback
    }

    /// Checks the broker's addresses and returns them for another AMQP client, such as a drill. If `vhost` is given, it
    /// replaces the vhost of each address. An address that the user has named is returned even if it is down now,
    /// because it may work later.
    ///
    /// - Throws: If an address reaches another broker than `endpoint`, or may do so.
    package func provenAddresses(
        in vhost: String?, at endpoint: any Inspecting
    ) async throws(EndpointError) -> [AMQPURI] {
        var uris = try await addresses()
        let proof = await BrokerProof(origin, at: endpoint, onlyReads: false)
        for index in uris.indices {
            uris[index].virtualHost = vhost ?? uris[index].virtualHost
            do {
                try await proof.open(uris[index]).close()
            } catch let error as BrokerProof.Unproven {
                throw .notBegun("the login", reason: error.reason)
            } catch let error as EndpointError {
                throw error
            } catch {
                // The address is down. That is an error only if it came from the broker's list of listeners.
                if origin == .listeners { throw .notBegun("the login", reason: "\(error)") }
            }
        }
        return uris
    }

    /// Another broker as the target of a move.
    package struct Destination: Sendable {
        fileprivate let mover: MessageMover
        fileprivate let endpoint: any Inspecting
        fileprivate let vhost: String

        package var place: OtherVhost { (endpoint, vhost) }

        /// `mover` and `endpoint` are those of the broker that receives the messages.
        package init(_ mover: MessageMover, at endpoint: any Inspecting, vhost: String) {
            self.mover = mover
            self.endpoint = endpoint
            self.vhost = vhost
        }
    }

    /// Moves messages; see ``MessageMoving``. If the order lists messages that were read earlier, this method can copy
    /// them but not move them, because only the ``QueueHold`` that read them can acknowledge them.
    /// - Throws: If no address answers, or if the broker refuses to begin.
    package func move(
        _ order: MoveOrder, at endpoint: any Inspecting, report: @escaping @Sendable (MoveTally) -> Void
    ) async throws(EndpointError) -> MoveTally {
        let isCopy = order.keeps
        guard isCopy || order.listed.isEmpty else {
            throw .notBegun("the move", reason: "the messages are not held")
        }
        do throws(EndpointError) {
            let movePlan = try await MovePlan.read(order, at: endpoint)
            return try await run(movePlan, at: endpoint, to: nil, report: report)
        } catch let failure {
            // The fallback stands in only if AMQP is unavailable, and only to move from a queue to a broker.
            let isFromQueueToBroker = order.source == .queue && order.publishes
            guard let fallback, isFromQueueToBroker, failure.isAMQPUnavailable else { throw failure }
            do throws(EndpointError) {
                return try await fallback.move(order, at: endpoint, report: report)
            } catch .notBegun(let what, let reason) {
                throw .notBegun(what, reason: "\(reason); over AMQP: \(failure.message)")
            }
        }
    }

    /// Like ``move(_:at:report:)``, for a plan that was just read. `destination` must be the one that the plan was read
    /// for.
    package func move(
        _ plan: MovePlan, at endpoint: any Inspecting, to destination: Destination?,
        report: @escaping @Sendable (MoveTally) -> Void
    ) async throws(EndpointError) -> MoveTally {
        try await run(plan, at: endpoint, to: destination, report: report)
    }

    /// Reads the source and the target of an order, and plans the move. `other` is the target's broker and vhost, or
    /// nil if they are the source's.
    package func plan(
        _ order: MoveOrder, at endpoint: any Inspecting, to other: Destination?
    ) async throws(EndpointError) -> MovePlan {
        try await MovePlan.read(order, at: endpoint, to: other?.place)
    }

    /// Like ``plan(_:at:to:)``, with the counts that a user is shown before deciding.
    package func countedPlan(
        _ order: MoveOrder, at endpoint: any Inspecting, to other: Destination?
    ) async throws(EndpointError) -> MovePlan {
        var plan = try await plan(order, at: endpoint, to: other)
        await plan.readCounts(at: endpoint, to: other?.place)
        return plan
    }

    /// Opens the connections that a plan needs, carries out the move, and closes the connections again.
    ///
    /// - Parameters:
    ///   - holder: Nil unless the order lists messages that are held.
    ///   - otherBroker: The target's broker and vhost; nil if they are the source's.
    ///   - sharedLift: That of a hold on the same queue, which removes its policy itself.
    func run(
        _ plan: MovePlan, at endpoint: any Inspecting, holder: Holder? = nil, to otherBroker: Destination?,
        sharing sharedLift: LimitLift? = nil,
        report: @escaping @Sendable (MoveTally) -> Void
    ) async throws(EndpointError) -> MoveTally {
        let order = plan.order
        let hasIncompleteMessage = order.listed.contains { $0.isCut || $0.header.isEmpty }
        if hasIncompleteMessage { throw .notBegun("the move", reason: "only a part of a message was read") }
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let ownBroker = Destination(self, at: endpoint, vhost: order.from.vhost)
        var consuming: MoveRun.End?
        var publishing: MoveRun.End?
        let lift = sharedLift ?? LimitLift(for: plan, at: endpoint)
        let result: Result<MoveTally, EndpointError>
        do {
            if order.source == .queue { consuming = try await Self.connect(to: ownBroker, on: loop) }
            if order.publishes { publishing = try await Self.connect(to: otherBroker ?? ownBroker, on: loop) }
            var queue: SourceQueue?
            if let consuming {
                queue = try await SourceQueue(plan, on: consuming.connection, lift: lift, mover: self, at: endpoint)
            }
            let run = try await MoveRun.prepare(
                plan, from: queue, holder: holder, publishing: publishing, on: loop, clock: progressClock,
                report: report)
            result = .success(await run.run())
        } catch {
            result = .failure(
                EndpointError(ending: "the move", error) ?? .unreachable("AMQP", reason: .init(amqp: error)))
        }
        for end in [consuming, publishing] { await end?.connection.close() }
        var tally = try result.get()
        if sharedLift == nil { tally.returning.remainingPolicy = await lift.remove(countingWith: self) }
        return tally
    }

    /// Connects to the first address of a broker that answers. A refusal or a failed ``BrokerProof`` is thrown at once,
    /// without trying the remaining addresses.
    static func connect(to broker: Destination, on loop: any EventLoop, for operation: String = "the move") async throws
        -> MoveRun.End
    {
        let candidates = try await broker.mover.addresses()
        let proof = await BrokerProof(broker.mover.origin, at: broker.endpoint, onlyReads: false)
        var failure = EndpointError.unreachable("AMQP", reason: "no address is known")
        for var uri in candidates {
            uri.virtualHost = broker.vhost
            do {
                return MoveRun.End(connection: try await proof.open(uri, on: loop), uri: uri, endpoint: broker.endpoint)
            } catch {
                if let refusal = EndpointError(ending: operation, error) { throw refusal }
                let atProxy = if case ClientError.proxyFailed = error { true } else { false }
                failure = .unreachable("\(uri)", reason: .init(amqp: error), atProxy: atProxy)
            }
        }
        throw failure
    }
}

extension EndpointError {
    /// Whether AMQP cannot be used here: no address answers, or none may be used.
    var isAMQPUnavailable: Bool {
        switch self {
        case .unreachable, .noUsableListener: true
        default: false
        }
    }
}
