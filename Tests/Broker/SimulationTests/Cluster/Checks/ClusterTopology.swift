import WarrenAMQP
import WarrenBasics

@testable import WarrenEngine

/// A queue of the simulated cluster, by what its declaration says.
struct ClusterQueue {
    enum Overflow: String {
        case dropHead = "drop-head"
        case rejectPublish = "reject-publish"
        case rejectPublishDLX = "reject-publish-dlx"
    }

    /// How dead letters find their queue.
    enum DeadLetterRoute {
        /// By the default exchange, with the queue's name as routing key.
        case byName
        /// By `ClusterTopology.deadLetterExchange`, with the message's own keys.
        case byOwnKeys
        /// As the policies say; see `PolicyChanges.swift`.
        case byPolicy
    }

    let name: String
    var isQuorum = true
    var isDurable = true
    /// Whether no client deletes or purges the queue.
    var isStable = true
    /// A policy gives it mirrors; see `MirroredQueues`.
    var isMirrored = false
    /// The node that declares a stable queue.
    var declaredOn: UInt32 = 1
    var deliveryLimit: Int?
    var lengthMax: Int?
    var overflow: Overflow?
    /// Milliseconds.
    var lifetime: Int?
    /// Where its dead letters go.
    var deadLettersTo: String?
    var deadLetterRoute = DeadLetterRoute.byName
    /// Whether it dead-letters at least once.
    var keepsDeadLetters = false
    /// Whether only dead letters that wait for room come here, and no client reads them before the end. Then the queue
    /// never has a reason to drop a message, or to exceed its limit.
    var isOnlyDrained = false
    var hasPriorities = false
    var hasSingleActiveConsumer = false

    static let maxPriority: UInt8 = 3

    /// Whether a publish may be refused for lack of room.
    var mayRefuse: Bool {
        let refusesByArguments = lengthMax != nil && overflow != .dropHead
        return refusesByArguments || deadLetterRoute == .byPolicy
    }

    var arguments: FieldTable {
        var arguments = FieldTable()
        if isQuorum { arguments["x-queue-type"] = .string("quorum") }
        if let deliveryLimit { arguments["x-delivery-limit"] = .int32(Int32(deliveryLimit)) }
        if let lengthMax { arguments["x-max-length"] = .int32(Int32(lengthMax)) }
        if let overflow { arguments["x-overflow"] = .string(overflow.rawValue) }
        if let deadLettersTo, deadLetterRoute == .byName {
            arguments["x-dead-letter-exchange"] = .string("")
            arguments["x-dead-letter-routing-key"] = .string(deadLettersTo)
        }
        if deadLetterRoute == .byOwnKeys {
            arguments["x-dead-letter-exchange"] = .string(ClusterTopology.deadLetterExchange)
        }
        if keepsDeadLetters { arguments["x-dead-letter-strategy"] = .string("at-least-once") }
        if let lifetime { arguments["x-message-ttl"] = .int32(Int32(lifetime)) }
        if hasPriorities { arguments["x-max-priority"] = .int32(Int32(Self.maxPriority)) }
        if hasSingleActiveConsumer { arguments["x-single-active-consumer"] = .boolean(true) }
        return arguments
    }
}

/// A group of features that a world may have. Clients give half of their work to the queues of their world's features.
enum ClusterFeature: CaseIterable {
    /// Length limits with every overflow mode.
    case overflow
    /// Dead-lettering at least once, into queues with little room.
    case keptDeadLetters
    /// Changes of policies and imports of definitions.
    case policies
    /// Priorities, single active consumers, `CC`, `BCC` and direct replies.
    case addressing

    var queues: [ClusterQueue] {
        switch self {
        case .overflow:
            [
                ClusterQueue(name: "classic-short", isQuorum: false, lengthMax: 4, overflow: .rejectPublish),
                ClusterQueue(name: "quorum-shorter", declaredOn: 3, lengthMax: 2, overflow: .rejectPublish),
                ClusterQueue(
                    name: "classic-spilling", isQuorum: false, declaredOn: 2, lengthMax: 3, overflow: .rejectPublishDLX,
                    deadLettersTo: "quorum-dead"),
                ClusterQueue(name: "classic-ring", isQuorum: false, declaredOn: 3, lengthMax: 4, overflow: .dropHead),
                ClusterQueue(name: "quorum-ring", lengthMax: 4, overflow: .dropHead),
                ClusterQueue(
                    name: "classic-overflowing", isQuorum: false, lengthMax: 3, overflow: .dropHead,
                    deadLettersTo: "classic-dead"),
                ClusterQueue(
                    name: "quorum-overflowing", declaredOn: 2, lengthMax: 3, overflow: .dropHead,
                    deadLettersTo: "quorum-dead"),
                ClusterQueue(name: "classic-fleeting", isQuorum: false, lifetime: 100, deadLettersTo: "quorum-shorter"),
            ]
        case .keptDeadLetters:
            Self.narrow
                + (Self.narrow + Self.narrow.suffix(1)).enumerated().map { number, target in
                    ClusterQueue(
                        name: "quorum-keeping-\(number)", declaredOn: UInt32(number % 3 + 1), overflow: .rejectPublish,
                        lifetime: 100, deadLettersTo: target.name, keepsDeadLetters: true)
                }
        case .policies:
            [true, false].map { isQuorum in
                ClusterQueue(
                    name: isQuorum ? "quorum-ruled" : "classic-ruled", isQuorum: isQuorum, declaredOn: isQuorum ? 2 : 3,
                    lifetime: 900, deadLettersTo: "quorum-dead", deadLetterRoute: .byPolicy)
            }
        case .addressing:
            [
                ClusterQueue(name: "classic-priorities", isQuorum: false, declaredOn: 2, hasPriorities: true),
                ClusterQueue(name: "classic-single", isQuorum: false, hasSingleActiveConsumer: true),
                ClusterQueue(name: "quorum-single", declaredOn: 3, hasSingleActiveConsumer: true),
                ClusterQueue(
                    name: "classic-copied", isQuorum: false, lifetime: 300, deadLettersTo: "classic-dead",
                    deadLetterRoute: .byOwnKeys),
                ClusterQueue(
                    name: "quorum-copied", declaredOn: 2, lifetime: 300, deadLettersTo: "quorum-dead",
                    deadLetterRoute: .byOwnKeys),
            ]
        }
    }

    private static let narrow = [
        ClusterQueue(name: "quorum-narrow", declaredOn: 2, lengthMax: 2, overflow: .rejectPublish),
        ClusterQueue(
            name: "classic-narrow", isQuorum: false, declaredOn: 3, lengthMax: 2, overflow: .rejectPublish,
            isOnlyDrained: true),
        ClusterQueue(
            name: "classic-narrow-ring", isQuorum: false, lengthMax: 2, overflow: .dropHead, isOnlyDrained: true),
        ClusterQueue(name: "quorum-narrow-ring", declaredOn: 3, lengthMax: 2, overflow: .dropHead, isOnlyDrained: true),
    ]
}

/// The queues and exchanges of the simulated cluster.
struct ClusterTopology {
    /// The stable queues of every world.
    static let common = [
        ClusterQueue(name: "quorum-1"),
        ClusterQueue(name: "quorum-2", declaredOn: 2),
        ClusterQueue(name: "quorum-limit", declaredOn: 3, deliveryLimit: 3, deadLettersTo: "classic-dead"),
        ClusterQueue(name: "quorum-short", declaredOn: 2, lengthMax: 6, overflow: .rejectPublish),
        ClusterQueue(name: "quorum-fleeting", declaredOn: 3, lifetime: 700, deadLettersTo: "quorum-dead"),
        ClusterQueue(name: "quorum-mortal-1", deadLettersTo: "quorum-dead"),
        ClusterQueue(name: "quorum-mortal-2", declaredOn: 2, deadLettersTo: "classic-dead"),
        ClusterQueue(name: "quorum-dead", declaredOn: 3),
        ClusterQueue(name: "classic-dead", isQuorum: false, declaredOn: 3),
        ClusterQueue(name: "classic-1", isQuorum: false),
        ClusterQueue(name: "classic-2", isQuorum: false, declaredOn: 2),
        ClusterQueue(name: "classic-3", isQuorum: false, declaredOn: 3),
        ClusterQueue(name: "mirrored-1", isQuorum: false, isMirrored: true),
        ClusterQueue(name: "mirrored-2", isQuorum: false, isMirrored: true, declaredOn: 2),
    ]
    static let volatile = [
        ClusterQueue(name: "volatile-quorum-1", isStable: false),
        ClusterQueue(name: "volatile-quorum-2", isStable: false, deliveryLimit: 2),
        ClusterQueue(name: "volatile-classic", isQuorum: false, isStable: false),
        ClusterQueue(name: "volatile-transient", isQuorum: false, isDurable: false, isStable: false),
    ]
    static let mirrored = common.filter(\.isMirrored)

    /// A fanout exchange, and where its messages go.
    static let fanout = "fan"
    static let fannedOut = ["quorum-1", "quorum-2", "classic-1"]
    static let volatileExchange = "volatile-exchange"
    /// A direct exchange. It sends the dead letters of a queue on if one of their keys is that queue's name.
    static let deadLetterExchange = "dead-by-key"

    private static let byName = Dictionary(
        uniqueKeysWithValues: (common + volatile + ClusterFeature.allCases.flatMap(\.queues)).map { ($0.name, $0) })

    static func queue(_ name: String) -> ClusterQueue? { byName[name] }

    let features: [ClusterFeature]
    let stable: [ClusterQueue]
    /// The queues of the features that clients use before the end.
    private let featured: [ClusterQueue]

    init(_ features: [ClusterFeature]) {
        self.features = features
        stable = Self.common + features.flatMap(\.queues)
        featured = features.flatMap(\.queues).filter { !$0.isOnlyDrained }
    }

    /// A stable queue for a client to use.
    func pick(_ random: inout SplitMix64) -> ClusterQueue {
        let queues = !featured.isEmpty && random.chance(50) ? featured : Self.common
        return random.pick(queues)
    }
}
