internal import WarrenAMQP
internal import WarrenMessagesModel

extension HeaderChange {
    /// Drops the broker's own counters, which would go on counting in the new queue; RabbitMQ 4.3 counts every read.
    /// Renames `CC`, which would send the message to other queues again (RabbitMQ, "Sender-selected Distribution"). The
    /// new names sort as the old ones do: RabbitMQ 4 sorts headers, and a returned message must look as it was sent.
    static func forRepublishing(_ name: UnsafeRawBufferPointer) -> HeaderChange {
        switch name.count {
        case 2 where name.elementsEqual("CC".utf8): .rename("CC-moved")
        case 3 where name.elementsEqual("BCC".utf8): .rename("BCC-moved")
        case 16 where name.elementsEqual("x-acquired-count".utf8) || name.elementsEqual("x-delivery-count".utf8): .drop
        case MoveOrder.originalExchangeHeader.utf8.count where name.elementsEqual(MoveOrder.originalExchangeHeader.utf8):
            .drop
        default: .keep
        }
    }

    /// The same for a message that is sent back with a new ``MoveOrder/previousDeathsHeader``.
    static func forSendingBack(_ name: UnsafeRawBufferPointer) -> HeaderChange {
        let text = String(decoding: name, as: UTF8.self)
        return ReadMessage.isDeathHeader(text) || text == MoveOrder.previousDeathsHeader ? .drop : forRepublishing(name)
    }
}
