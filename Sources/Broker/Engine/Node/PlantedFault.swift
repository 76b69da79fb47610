#if PLANTED_FAULTS
    /// Deliberate bugs, which tests set to show that their checks find them. A release build has none of them:
    /// `Package.swift` defines `PLANTED_FAULTS` only in debug builds and in the quick build.
    package enum PlantedFault: Sendable {
        /// A publish whose content arrives in a later socket read is confirmed as soon as its method frame arrives,
        /// before any queue has the message.
        case confirmBeforeEnqueue
        /// A consumer's ack inside a transaction confirms the message to its publisher before the message or the
        /// transaction is on disk.
        case confirmInCommit
        /// The topology is rewritten to the journal before it has ever changed. That record then has index 0, which the
        /// node cannot read at startup.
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
        /// The leader of a quorum queue does not record in its log that dead letters have reached their target queues.
        case forgetArrivedDeadLetters
        /// A quorum queue requeues deliveries kept for a transaction when the transaction's node is down.
        case forgetPreparations
        /// A classic queue omits the `redelivered` flag on messages that may have been delivered before a crash or by
        /// another leader.
        case forgetMarks
        /// Queues expire and drop messages even while their limits may still come from an outdated policy.
        case actOnEarlierPolicies
        /// A full quorum queue accepts at-least-once dead letters, which it should refuse until it has room.
        case promiseRoomTwice
        /// A full quorum queue with `reject-publish` drops its oldest messages to make room for a transaction's
        /// messages.
        case dropForCommits
    }
#endif
