package import WarrenJournal

/// A summary of what a node has restored from its journal.
package struct RecoverySummary: Hashable, Sendable {
    /// Durable queues.
    package var queues = 0
    /// Messages that are back in their queues.
    package var messages = 0
    /// Messages whose queues do not exist any more.
    package var discarded = 0
    /// Records that are not damaged but cannot be understood, and messages of which a part is missing.
    package var unreadable = 0
    /// Damaged parts of the journal that were left out.
    package var damage: [JournalDamage] = []
    /// The number of nodes that have lost part of the cluster's metadata. They rejoin as new members and get a full
    /// copy from the others.
    package var lostMetadata = 0

    /// Combines the summaries of a cluster's nodes. Every node knows all queues, so queues are not added up.
    package static func sum(_ parts: [RecoverySummary]) -> RecoverySummary {
        var sum = RecoverySummary()
        for part in parts {
            sum.queues = max(sum.queues, part.queues)
            sum.messages += part.messages
            sum.discarded += part.discarded
            sum.unreadable += part.unreadable
            sum.damage += part.damage
            sum.lostMetadata += part.lostMetadata
        }
        return sum
    }
}
