import WarrenBasics
import WarrenManagementModel

/// The broker does not answer, or refuses the user. Nothing else is known meanwhile.
struct BrokerUnreachable: ProblemRule {
    static let kind = Problem.Kind.brokerUnreachable
    static let layer = Layer.state

    let reason: String

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.contactFailure.map { [Self(reason: $0).detection(.critical, .broker, lasted: 0)] } ?? []
    }

    var summary: String { reason }

    var figure: String { "its state is unknown" }
    var evidence: [String] { ["Any other problems shown are based on its last response."] }
    var remedies: [Remedy] { [Remedy("Check the network, the credentials, and that the broker is running.")] }
}
