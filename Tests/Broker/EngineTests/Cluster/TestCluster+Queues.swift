import Testing
import WarrenAMQP

@testable import WarrenEngine

extension TestCluster {
    /// A node's object for a queue in "/".
    func queue(_ name: String, on number: Int) throws -> Queue {
        try #require(node(number).topology.virtualHosts["/"]?.queuesByName[name])
    }

    /// Advances time until all links are up and all nodes have the same metadata.
    func settle() -> Bool {
        run(10_000) {
            members.allSatisfy { member in
                (1...3).allSatisfy { member.node?.cluster?.isUp(UInt32($0)) == true }
            }
        } && converge()
    }

    /// The bodies of all messages of a queue, got one by one.
    func drain(_ client: WireClient, _ queue: String, acking: Bool = true) -> [String] {
        var bodies: [String] = []
        while ask(client, BasicGet(queue: queue)) == "basic.get-ok" {
            run { client.bodies.count == 1 }
            bodies += client.bodies
            guard acking, case .method(_, .basicGetOK(let got))? = client.frames.first else { continue }
            client.send(BasicAck(deliveryTag: got.deliveryTag), 1)
        }
        return bodies
    }
}

/// A weak reference, to check that an object is released.
struct Glimpse {
    private weak var object: AnyObject?

    init(_ object: AnyObject?) { self.object = object }

    var isGone: Bool { object == nil }
}

extension WireClient {
    var deliveries: [BasicDeliver] {
        frames.compactMap { if case .method(_, .basicDeliver(let delivery)) = $0 { delivery } else { nil } }
    }

    /// The last answer to a declaration.
    var declared: QueueDeclareOK? {
        frames.compactMap { if case .method(_, .queueDeclareOK(let declareOK)) = $0 { declareOK } else { nil } }.last
    }

    /// The publish numbers that the received frames ack and nack.
    var confirmed: (acks: Set<UInt64>, nacks: Set<UInt64>) {
        var acks: Set<UInt64> = []
        var nacks: Set<UInt64> = []
        for frame in frames {
            switch frame {
            case .method(_, .basicAck(let ack)) where ack.multiple:
                acks.formUnion((1...ack.deliveryTag).filter { !nacks.contains($0) })
            case .method(_, .basicAck(let ack)): acks.insert(ack.deliveryTag)
            case .method(_, .basicNack(let nack)): nacks.insert(nack.deliveryTag)
            default: break
            }
        }
        return (acks, nacks)
    }
}
