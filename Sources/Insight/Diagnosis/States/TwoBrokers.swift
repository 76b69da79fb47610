import WarrenBasics
import WarrenManagementModel

/// Brokers that are no cluster answer at one address, or at the addresses of one context. That happens if peer discovery
/// fails at their first start, or if a node was removed from its cluster and still runs.
struct TwoBrokers: ProblemRule {
    static let kind = Problem.Kind.twoBrokers
    static let layer = Layer.state

    let rivals: [Responder]
    let sharesAddress: Bool

    static func find(in facts: Facts) -> [Detection] {
        let rivalry = facts.observed.identity.rivalry
        guard rivalry.rivals.count > 1 else { return [] }
        return [
            Self(rivals: rivalry.rivals, sharesAddress: rivalry.sharesAddress).detection(.critical, .broker, lasted: 0)
        ]
    }

    var summary: String {
        "\(rivals.count) brokers that are not one cluster answer at \(sharesAddress ? "this address" : "these addresses")"
    }

    var figure: String { "\(rivals.count) separate brokers" }
    var evidence: [String] { rivals.map { "One at \($0.address) consists of \($0.nodes.sorted().listed)." } }
    var outlook: String? { "A message that is published to one does not reach the consumers on the other." }

    var remedies: [Remedy] {
        [
            Remedy("If they should be a cluster, save the messages of one. Joining the other erases its data."),
            Remedy("Otherwise give each an address and a context of its own."),
        ]
    }
}
