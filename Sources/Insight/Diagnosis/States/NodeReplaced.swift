import WarrenBasics
import WarrenManagementModel

/// The broker has come back without its data. RabbitMQ keeps that in a directory that is named after the node
/// (RabbitMQ, "File and Directory Locations"), and a new container gets a new host name, or has no volume.
struct NodeReplaced: ProblemRule {
    static let kind = Problem.Kind.nodeReplaced
    static let layer = Layer.state
    static let needs: [Source] = [.overview]
    /// Nothing shows that the loss was dealt with, so it is reported for this long.
    static let noticeTime: Seconds = 3_600

    let name: String
    let formerNames: [String]
    let queues: Int
    let messages: Int

    private var hasSameName: Bool { formerNames.contains(name) }

    init(_ successor: BrokerIdentity.Successor) {
        name = successor.name
        formerNames = successor.predecessor.nodes.sorted()
        queues = successor.predecessor.queues.count
        messages = successor.predecessor.messages
    }

    /// If only an earlier run has seen the data, this is a note, because test brokers are made anew all the time.
    static func find(in facts: Facts) -> [Detection] {
        guard let successor = facts.observed.identity.successor, successor.isEmpty,
            facts.now - successor.since < noticeTime,
            successor.predecessor.seenAt > -Knowledge.recentTime
        else { return [] }
        return [
            Self(successor).detection(
                successor.wasSeenToGo ? .critical : .info, BrokerObject(.node, successor.name),
                lasted: facts.now - successor.since)
        ]
    }

    var summary: String {
        let count = queues.counting("durable queue")
        return hasSameName
            ? "came back empty; it had \(count)"
            : "came back empty in place of \(formerNames.listed), which had \(count)"
    }

    var figure: String { "had \(queues.brief("durable queue"))" }

    var evidence: [String] {
        let replacement =
            hasSameName
            ? "It has restarted under the same name, without its data."
            : "The same address is now answered by \(name), which is not in a cluster with \(formerNames.listed)."
        // A count of zero may also mean that the broker reported none.
        guard messages > 0 else { return [replacement] }
        return [replacement, "The broker held about \(messages.counting("message")) before."]
    }

    var remedies: [Remedy] {
        guard !hasSameName else {
            return [
                Remedy(
                    "Check that its data directory is on a volume that outlasts a restart, and that this is mounted."),
                Remedy("Save any new messages, then start the broker on its old data, or import its definitions."),
            ]
        }
        return [
            Remedy("Keep its volume: the old data may still be on the disk, in a directory with the old node's name."),
            Remedy(
                "Save any new messages, then start the broker under its old name. Give a container a fixed host name."),
        ]
    }
}
