public import Journal

/// A summary of what a node has restored from its journal.
public struct RecoverySummary: Hashable, Sendable {
    /// Durable queues.
    public var queues = 0
    /// Messages that are back in their queues.
    public var messages = 0
    /// Messages whose queues do not exist any more.
    public var discarded = 0
    /// Records that are not damaged but cannot be understood, and messages of which a part is missing.
    public var unreadable = 0
    /// Damaged parts of the journal that were left out.
    public var damage: [JournalDamage] = []
    /// Nodes that have lost a part of the cluster's metadata, and get all of it from the others as new members.
    public var lostMetadata = 0

    /// The sum of several nodes' summaries.
    public static func sum(_ parts: [RecoverySummary]) -> RecoverySummary {
        var sum = RecoverySummary()
        for part in parts {
            sum.queues += part.queues
            sum.messages += part.messages
            sum.discarded += part.discarded
            sum.unreadable += part.unreadable
            sum.damage += part.damage
            sum.lostMetadata += part.lostMetadata
        }
        return sum
    }
}
