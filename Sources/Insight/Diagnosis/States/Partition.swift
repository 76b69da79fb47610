import WarrenBasics
import WarrenManagementModel

/// A running node cannot reach other running nodes.
struct Partition: ProblemRule {
    static let kind = Problem.Kind.partition
    static let layer = Layer.state
    static let explains = NodeDown.explains

    let unreachable: [String]

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.nodes.filter { !$0.unreachable.isEmpty && $0.state == .running }.map {
            Self(unreachable: $0.unreachable).detection(.critical, BrokerObject(.node, $0.name), lasted: 0)
        }
    }

    var summary: String { "cannot reach \(unreachable.listed)" }

    var figure: String { "cannot reach \(unreachable.count.brief("node"))" }
    var evidence: [String] { ["The nodes are running, but the network between them is or was down."] }
    var remedies: [Remedy] { [Remedy(.restartNode, "Repair the network between the nodes.")] }
}
