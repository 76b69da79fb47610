/// Why a group refused a request of its owner. A refused request changes nothing.
public enum RaftRefusal: Error, Hashable, Sendable {
    /// This member does not lead; `leader` does, if it is known.
    case notLeader(leader: MemberID?)
    /// Leadership is being transferred. Retry with whichever member leads afterwards.
    case transferring
    /// Too many bytes are uncommitted, or too many reads are pending. Retry when some have completed.
    case overloaded
    /// The previous membership change is not committed yet, or the leader has not committed an entry in its own term
    /// (thesis §4.1; Ongaro's correction of 2015). Retry after that commit.
    case changePending
    /// The learner has not caught up (thesis §4.2.1): ask again when it has.
    case learnerBehind
    /// The request is impossible, such as adding a member twice, removing the last voter or handing leadership to a
    /// learner.
    case meaningless
}
