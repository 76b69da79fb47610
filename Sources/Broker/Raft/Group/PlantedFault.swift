#if PLANTED_FAULTS
    /// Deliberate bugs. A test switches one on to prove that its safety checks detect it.
    public enum PlantedFault: CaseIterable, Sendable {
        /// An entry is committed as soon as one member has it durably.
        case confirmBeforeMajority
        /// The vote is left out of the hard state.
        case forgetVote
        /// A follower drops all entries after those of an append, even committed ones.
        case truncateCommitted
        /// A leader commits entries of earlier terms by counting their replicas, and appends no entry at the start of
        /// its own term (Raft figure 8).
        case countOldTerms
        /// A leader counts its own copy of an entry towards the majority before that copy is on disk.
        case countSelfUnsynced
        /// At startup, a stored log that contradicts the snapshot is left on disk.
        case keepReplacedLog
    }
#endif
