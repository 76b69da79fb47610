internal import WarrenManagementModel

/// The messages that were dropped instead of being dead-lettered, by the reason why they left their queue.
struct DropCounts {
    private var rejected: UInt64 = 0
    private var expired: UInt64 = 0
    private var maxLength: UInt64 = 0
    private var deliveryLimit: UInt64 = 0

    mutating func count(_ reason: DeathReason) {
        switch reason {
        case .rejected: rejected &+= 1
        case .expired: expired &+= 1
        case .maxLength: maxLength &+= 1
        case .deliveryLimit: deliveryLimit &+= 1
        }
    }

    mutating func add(_ other: DropCounts) {
        rejected &+= other.rejected
        expired &+= other.expired
        maxLength &+= other.maxLength
        deliveryLimit &+= other.deliveryLimit
    }

    var byCause: [DropCause: Int] {
        [
            .rejected: Int(clamping: rejected), .expired: Int(clamping: expired),
            .overflowed: Int(clamping: maxLength), .deliveryLimit: Int(clamping: deliveryLimit),
        ]
    }
}
