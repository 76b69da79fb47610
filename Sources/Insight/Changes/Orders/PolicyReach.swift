import WarrenBasics
import WarrenManagementModel

/// The queues that a policy applies to, read for the confirmation before the policy is cleared.
struct PolicyReach: Hashable, Sendable {
    let policy: PolicyInfo
    /// The names of the queues that the policy applies to. Only the queues that were read are included.
    let queues: [String]
    /// How many queues were checked. Only the first page is read, so this may be less than `total`.
    let readCount: Int
    /// The number of queues in the policy's vhost.
    let total: Int
    /// The names of the exchanges that the policy applies to, if it is meant for exchanges.
    var exchanges: [String] = []

    /// Reads the policy and the first page of its vhost's queues.
    ///
    /// - Throws: `EndpointError.notFound` if the policy no longer exists.
    static func read(
        _ endpoint: any Inspecting, _ id: ObjectID, isOperator: Bool = false
    ) async throws(EndpointError) -> PolicyReach {
        let policies =
            try await endpoint.reader.policies(in: id.vhost).filter { $0.isOperator == isOperator }
        guard let policy = policies.first(where: { $0.name.exact == id.name.exact }) else {
            throw .notFound("policy '\(id.name)' in vhost '\(id.vhost)'")
        }
        let page = try await endpoint.reader.firstQueues(
            EndpointCapabilities.largestPage, in: id.vhost, with: .statistics)
        var exchanges: [String] = []
        let isForExchanges = policy.appliesTo == "exchanges" || policy.definition["shards-per-node"] != nil
        if isForExchanges, !isOperator {
            exchanges = try await endpoint.reader.exchanges(in: id.vhost).filter { $0.policy.exact == id.name.exact }
                .map(\.name).sorted()
        }
        return PolicyReach(
            policy: policy, queues: page.items.filter(policy.applies).map(\.name).sorted(), readCount: page.items.count,
            total: page.filteredCount, exchanges: exchanges)
    }

    /// What clearing the policy does, in whole sentences. `age` is the text that says how old the data is.
    func sentences(age: String) -> [String] {
        let names = Figures.some(queues)
        let scope = readCount < total ? "\(readCount.grouped) checked, \(total.grouped) in total" : "\(total.grouped)"
        let count = queues.count.counting("queue")
        let reachSentence =
            queues.isEmpty
            ? "It applies to no queue (out of \(scope); \(age))."
            : "It applies to \(count) (out of \(scope); \(age)): \(names)."
        var sentences = queues.isEmpty && !exchanges.isEmpty ? [] : [reachSentence]
        if !exchanges.isEmpty {
            sentences.append("It applies to \(exchanges.count.counting("exchange")): \(Figures.some(exchanges)).")
        }
        sentences.append("These settings are removed: \(policy.settings).")
        if !queues.isEmpty || !exchanges.isEmpty {
            sentences.append("If another policy matches, that one applies instead.")
        }
        return sentences
    }
}
