import WarrenRaft

@testable import WarrenEngine

/// Faults planted in a cluster, so that a test can show that the checks notice them.
enum ClusterFault: String, CaseIterable {
    /// An entry counts as committed as soon as one member has it on its disk.
    case confirmBeforeMajority
    /// The vote is not stored, so that a restarted node may vote twice.
    case forgottenVote
    /// A leader answers from its log although another node may lead by now.
    case staleLeaderAnswers
    /// A repeated publish counts as a new one.
    case lostDeduplication
    /// A follower gives up entries that it knows to be committed.
    case truncatedCommit
    /// A mirrored queue's leader confirms messages that its mirrors do not have.
    case unmirroredConfirm
    /// A new leader of a quorum queue sends dead letters again that had arrived, however long ago.
    case deadLettersAgain
    /// A quorum queue requeues what it keeps for the transactions of a node that is down.
    case forgottenPreparation
    /// A classic queue does not mark as redelivered what it had before a crash.
    case unmarkedRedelivery
    /// After a restart, queues expire and drop messages before they have their policy.
    case earlierPolicies
    /// A quorum queue takes dead letters that wait for room although it has none left.
    case roomPromisedTwice
    /// A full quorum queue that refuses publishes drops its oldest messages for a commit.
    case droppedForCommit

    var inNode: WarrenEngine.PlantedFault? {
        switch self {
        case .staleLeaderAnswers: .answerFromLog
        case .lostDeduplication: .forgetDuplicates
        case .unmirroredConfirm: .confirmBeforeMirrors
        case .deadLettersAgain: .forgetArrivedDeadLetters
        case .forgottenPreparation: .forgetPreparations
        case .unmarkedRedelivery: .forgetMarks
        case .earlierPolicies: .actOnEarlierPolicies
        case .roomPromisedTwice: .promiseRoomTwice
        case .droppedForCommit: .dropForCommits
        default: nil
        }
    }

    var inGroups: WarrenRaft.PlantedFault? {
        switch self {
        case .confirmBeforeMajority: .confirmBeforeMajority
        case .forgottenVote: .forgetVote
        case .truncatedCommit: .truncateCommitted
        default: nil
        }
    }
}
