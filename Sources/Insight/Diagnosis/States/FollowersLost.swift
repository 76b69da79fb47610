import WarrenBasics
import WarrenManagementModel

/// A single leader has fewer followers than its cluster has had. The broker simply leaves a lost one out of its list.
struct FollowersLost: ProblemRule {
    static let kind = Problem.Kind.followersLost
    static let layer = Layer.state
    static let needs = [Source.nodes]

    let connected: Int
    let most: Int

    static func find(in facts: Facts) -> [Detection] {
        guard let followers = facts.observed.followers, let since = followers.missingSince,
            let leader = facts.observed.resources.keys.first
        else { return [] }
        let cause = Self(connected: followers.connected, most: followers.most)
        return [
            cause.detection(
                followers.connected == 0 ? .critical : .warning, BrokerObject(.node, leader), lasted: facts.now - since)
        ]
    }

    var summary: String { "has lost \(most - connected) of \(most.counting("follower"))" }

    var figure: String { "\(connected) of \(most) connected" }
    var size: Double { Double(most - connected) }
    var evidence: [String] { ["The leader lists \(connected.counting("follower")). Earlier, the cluster had \(most)."] }
    var outlook: String? {
        connected == 0 ? "New messages have only one copy, and no node can take over if the leader fails." : nil
    }
    var remedies: [Remedy] {
        [Remedy("Bring the missing nodes back. If you have removed them on purpose, mute this problem.")]
    }
}
