import WarrenBasics
import WarrenManagementModel

/// The broker does not answer, or refuses the user. Nothing else is known meanwhile.
struct BrokerUnreachable: Rule {
    static let kind = Problem.Kind.brokerUnreachable

    let reason: String

    static func find(in facts: Facts) -> [Finding] {
        facts.observed.contactFailure.map { [Self(reason: $0).finding(.critical, .broker, lasted: 0)] } ?? []
    }

    var summary: String { reason }
    var evidence: [String] { ["The other problems are those of its last answer."] }
    var remedies: [Remedy] { [Remedy("Check the network and the login, and whether the broker runs.")] }
}
