#if PLANTED_FAULTS
    /// Deliberate bugs, which tests set to show that their checks find them.
    public enum PlantedFault: CaseIterable, Sendable {
        /// An entry is committed as soon as one member has it durably.
        case confirmBeforeMajority
        /// The vote is left out of the hard state.
        case forgetVote
        /// A follower drops all entries after those of an append, even committed ones.
        case truncateCommitted
        /// Entries of earlier terms are committed by counting, so that a term need not start with one (Raft figure 8).
        case countOldTerms
        /// A leader counts its own copy before its disk has it.
        case countSelfUnsynced
        /// At a start, a stored log that contradicts the snapshot stays on the disk.
        case keepReplacedLog
    }
#endif
