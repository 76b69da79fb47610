#if PLANTED_FAULTS
    /// Deliberate bugs, which tests set to show that their checks find them. A release build has none of them:
    /// `Package.swift` defines `PLANTED_FAULTS` only in debug builds and in the quick build.
    package enum PlantedFault: Sendable {
        /// A publish whose content comes in a later read is confirmed as soon as its method is there, before any queue
        /// has the message.
        case confirmBeforeEnqueue
        /// An acknowledgement in a commit confirms the message's publish before the disk has the message or the commit.
        case confirmInCommit
        /// The topology is written again even before its first change, with index 0, and no start can read that index.
        case unreadableFirstIndex
        /// The leader of a quorum queue confirms commands that are only in its own log, before they are committed.
        case answerFromLog
        /// A quorum queue treats a publish that is sent again as a new one.
        case forgetDuplicates
        /// A node treats a transaction that another node sends again as a new one.
        case forgetTransactions
        /// An outbox removes a transaction once it has been sent, before the receiver has stored it.
        case settleWhenSent
        /// The leader of a mirrored queue confirms messages that its mirrors do not have yet.
        case confirmBeforeMirrors
        /// The leader of a quorum queue does not record that dead letters have arrived.
        case forgetArrivedDeadLetters
        /// A quorum queue requeues deliveries kept for a transaction when the transaction's node is down.
        case forgetPreparations
        /// A classic queue delivers as new what it may have delivered before a crash, or under another leader.
        case forgetMarks
        /// Queues expire and drop messages while they may still have an earlier policy.
        case actOnEarlierPolicies
        /// A quorum queue takes every dead letter that waits for room, as if each were the only one.
        case promiseRoomTwice
        /// A full quorum queue that refuses publishes drops its oldest messages for those of a transaction.
        case dropForCommits
    }
#endif
