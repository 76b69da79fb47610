import WarrenBasics
import WarrenManagementModel

/// A node that runs cannot reach others that run.
struct Partition: Rule {
    static let kind = Problem.Kind.partition
    static let layer = Layer.state
    static let explains = NodeDown.explains

    let unreachable: [String]

    static func find(in facts: Facts) -> [Finding] {
        facts.observed.nodes.filter { !$0.unreachable.isEmpty && $0.state == .running }.map {
            Self(unreachable: $0.unreachable).finding(.critical, BrokerObject(.node, $0.name), lasted: 0)
        }
    }

    var summary: String { "cannot reach \(unreachable.listed)" }
    var evidence: [String] { ["The nodes are running, but the network between them is or was down."] }
    var remedies: [Remedy] { [Remedy(.restartNode, "Repair the network between the nodes.")] }
}
