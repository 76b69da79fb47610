import WarrenBasics
package import WarrenChanges
package import WarrenManagementModel
package import WarrenPanelKit

extension ConsoleOrder {
    package static func declareQueue(_ id: QueueID, _ settings: QueueSettings) -> ConsoleOrder {
        ConsoleOrder(.declareQueue(id, settings), creates: .queue(id))
    }

    /// Purges a queue. Unless `copy` is nil, the confirmation offers to save the messages to that file first.
    package static func purgeQueue(_ id: QueueID, copy: QueueCopy?) -> ConsoleOrder {
        purgeQueue(id).offeringCopy(copy)
    }

    /// Removes a queue's ready messages.
    package static func purgeQueue(_ id: QueueID) -> ConsoleOrder { ConsoleOrder(.purgeQueue(id)) }

    /// `ifEmpty` and `ifUnused` are options in the confirmation, and toggling one builds the order anew. Without either,
    /// the confirmation also offers to keep the messages in `copy`.
    package static func deleteQueue(_ id: QueueID, ifEmpty: Bool, ifUnused: Bool, copy: QueueCopy? = nil)
        -> ConsoleOrder
    {
        ConsoleOrder(
            .deleteQueue(id, ifEmpty: ifEmpty, ifUnused: ifUnused),
            options: [
                Option(label: "only if it is empty", isOn: ifEmpty) {
                    deleteQueue(id, ifEmpty: !ifEmpty, ifUnused: ifUnused, copy: copy)
                },
                Option(label: "only if it has no consumers", isOn: ifUnused) {
                    deleteQueue(id, ifEmpty: ifEmpty, ifUnused: !ifUnused, copy: copy)
                },
            ], removes: .queue(id)
        ).offeringCopy(ifEmpty || ifUnused ? nil : copy)
    }
}
