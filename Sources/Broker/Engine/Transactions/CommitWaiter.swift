/// Waits for a part of a transaction to be committed on another node.
protocol CommitWaiter: AnyObject {
    /// The part was committed, or it is unknown whether it was (`isDone` is false).
    func partEnded(isDone: Bool, in node: Node)
}
