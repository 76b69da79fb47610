internal import WarrenAMQP
internal import WarrenMessagesModel

extension HeaderChange {
    /// Decides what happens to a header when its message is published again.
    ///
    /// The broker's delivery counters are dropped, because they would go on counting in the new queue (RabbitMQ 4.3
    /// counts every read). `CC` and `BCC` are renamed, because they would route the message to other queues again
    /// (RabbitMQ, "Sender-selected Distribution"). ``MoveOrder/originalExchangeHeader`` is dropped, because it belongs
    /// only in the temporary queue of a conversion.
    ///
    /// The new names sort like the old ones, so that RabbitMQ 4, which sorts headers by name, does not reorder them.
    /// That matters if the broker returns a message as unroutable, because the move recognises it by its bytes.
    static func forRepublishing(_ name: UnsafeRawBufferPointer) -> HeaderChange {
        // Compare the length first, which rules out most names without reading them.
        switch name.count {
        case 2 where name.elementsEqual("CC".utf8): .rename("CC-moved")
        case 3 where name.elementsEqual("BCC".utf8): .rename("BCC-moved")
        case 16 where name.elementsEqual("x-acquired-count".utf8) || name.elementsEqual("x-delivery-count".utf8): .drop
        case MoveOrder.originalExchangeHeader.utf8.count where name.elementsEqual(MoveOrder.originalExchangeHeader.utf8):
            .drop
        default: .keep
        }
    }

    /// Like ``forRepublishing(_:)``, for a dead letter that is sent back to its origin. Its death headers are dropped
    /// too, because a new ``MoveOrder/previousDeathsHeader`` replaces them.
    static func forSendingBack(_ name: UnsafeRawBufferPointer) -> HeaderChange {
        let text = String(decoding: name, as: UTF8.self)
        return ReadMessage.isDeathHeader(text) || text == MoveOrder.previousDeathsHeader ? .drop : forRepublishing(name)
    }
}
