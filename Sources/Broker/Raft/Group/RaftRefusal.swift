/// Why a group refused a request of its owner. A refused request changes nothing.
public enum RaftRefusal: Error, Hashable, Sendable {
    /// This member does not lead; `leader` does, if it is known.
    case notLeader(leader: MemberID?)
    /// Leadership is being handed over: ask again, there or here, when that is done.
    case transferring
    /// Too many bytes wait to be committed, or too many reads to be answered: ask again when some are.
    case overloaded
    /// The previous change of members is not committed, or no entry of the leader's term is (thesis §4.1; Ongaro's
    /// correction of 2015): ask again when that is done.
    case changePending
    /// The learner has not caught up (thesis §4.2.1): ask again when it has.
    case learnerBehind
    /// The request is impossible, such as adding a member twice, removing the last voter or handing leadership to a
    /// learner.
    case meaningless
}
