import WarrenBasics
import WarrenManagementModel

/// The broker has come back empty under another node name. RabbitMQ keeps its data in a directory that is named after
/// the node (RabbitMQ, "File and Directory Locations"), and a new container gets a new host name.
struct NodeReplaced: ProblemRule {
    static let kind = Problem.Kind.nodeReplaced
    static let layer = Layer.state
    static let needs: [Source] = [.overview]
    /// Nothing shows that the loss was dealt with, so it is reported for this long.
    private static let noticeTime: Seconds = 3_600

    let name: String
    let formerNames: [String]
    let queues: Int
    let messages: Int

    static func find(in facts: Facts) -> [Detection] {
        guard let newcomer = facts.observed.identity.newcomer, newcomer.hasStartedEmpty,
            facts.now - newcomer.since < noticeTime
        else { return [] }
        let former = newcomer.predecessor
        let cause = Self(
            name: newcomer.name, formerNames: former.nodes.sorted(), queues: former.queues.count,
            messages: former.messages)
        return [cause.detection(.critical, BrokerObject(.node, newcomer.name), lasted: facts.now - newcomer.since)]
    }

    var summary: String {
        "came back empty in place of \(formerNames.listed), which had \(queues.counting("durable queue"))"
    }

    var evidence: [String] {
        let replacement =
            "The same address is now answered by \(name), which is not in a cluster with \(formerNames.listed)."
        // A count of zero may also mean that the broker reported none.
        guard messages > 0 else { return [replacement] }
        return [replacement, "The broker held about \(messages.counting("message")) before."]
    }

    var remedies: [Remedy] {
        [
            Remedy("Keep its volume: the old data may still be on the disk, in a directory with the old node's name."),
            Remedy(
                "Save any new messages, then start the broker under its old name. Give a container a fixed host name."),
        ]
    }
}
