/// The unsettled deliveries of one channel, and the consumers that have received them. It performs no I/O.
///
/// The consumers take turns, so each has one range of delivery tags.
struct DeliveryTags {
    private struct Consumer {
        let tag: String
        var deliveries: Range<UInt64>
    }

    private var consumers: [Consumer] = []
    /// The unsettled tags below `firstNewTag`. Those from there on are added in bulk, because a delivery must be cheap.
    private var olderTags = RangeSet<UInt64>()
    private var firstNewTag: UInt64 = 1
    private var nextTag: UInt64 = 1

    private var unsettled: RangeSet<UInt64> { olderTags.union(RangeSet(firstNewTag..<nextTag)) }

    var count: Int { unsettled.ranges.reduce(0) { $0 + $1.count } }

    func contains(_ tag: UInt64) -> Bool { (firstNewTag..<nextTag).contains(tag) || olderTags.contains(tag) }

    /// The tags of the consumers that have unsettled deliveries, the oldest first.
    var holdingConsumers: [String] {
        let unsettled = unsettled
        return consumers.filter { !unsettled.isDisjoint(RangeSet($0.deliveries)) }.map(\.tag)
    }

    /// Records that all further deliveries go to this consumer.
    mutating func addConsumer(_ tag: String) {
        if let last = consumers.indices.last {
            consumers[last].deliveries = consumers[last].deliveries.lowerBound..<nextTag
        }
        let oldestTag = olderTags.ranges.first?.lowerBound ?? firstNewTag
        consumers.removeAll { $0.deliveries.upperBound <= oldestTag }
        consumers.append(Consumer(tag: tag, deliveries: nextTag..<UInt64.max))
    }

    mutating func addDelivery(_ tag: UInt64) { nextTag = tag + 1 }

    /// Settles one delivery, or with `multiple` all up to it. Returns how many were unsettled.
    @discardableResult
    mutating func settle(_ tag: UInt64, multiple: Bool) -> Int {
        olderTags.insert(contentsOf: firstNewTag..<nextTag)
        firstNewTag = nextTag
        let tags = (multiple ? 0 : tag)..<tag + 1
        var count = contains(tag) ? 1 : 0
        if multiple { count = olderTags.intersection(RangeSet(tags)).ranges.reduce(0) { $0 + $1.count } }
        olderTags.remove(contentsOf: tags)
        return count
    }

    /// Divides the oldest unsettled deliveries into at most `limit` batches, and returns the last tag of each. A batch
    /// has at most `size` deliveries, all of one consumer.
    func batches(of size: Int, limit: Int) -> (lastTags: [UInt64], isAll: Bool) {
        let firstTags = consumers.map(\.deliveries.lowerBound)
        var lastTags: [UInt64] = []
        var room = 0
        for tag in unsettled.ranges.joined() {
            let isOfNextConsumer = lastTags.last.map { last in firstTags.contains { last < $0 && $0 <= tag } } ?? true
            if room == 0 || isOfNextConsumer {
                if lastTags.count == limit { return (lastTags, false) }
                lastTags.append(tag)
                room = size
            }
            lastTags[lastTags.count - 1] = tag
            room -= 1
        }
        return (lastTags, true)
    }
}
