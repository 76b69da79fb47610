/// Waits for a part of a transaction to be committed on another node.
protocol CommitWaiter: AnyObject {
    /// Called when the part has ended. `isDone` is true if it was committed, and false if its outcome is unknown.
    func partEnded(isDone: Bool, in node: Node)
}
