import Testing

@testable import WarrenMessages

@Suite("The unsettled deliveries of a channel")
struct DeliveryTagsTests {
    /// Consumer "a" has the deliveries 1 to 5, and "b" has 6 to 12.
    private var tags: DeliveryTags {
        var tags = DeliveryTags()
        for (consumer, deliveries) in [("a", UInt64(1)...5), ("b", 6...12)] {
            tags.addConsumer(consumer)
            for tag in deliveries { tags.addDelivery(tag) }
        }
        return tags
    }

    @Test("a batch never spans two consumers, and skips what is settled")
    func batches() {
        var tags = tags
        #expect(tags.batches(of: 4, limit: 8) == ([4, 5, 9, 12], true))
        #expect(tags.batches(of: 4, limit: 2) == ([4, 5], false))
        for tag: UInt64 in [2, 6, 12] { tags.settle(tag, multiple: false) }
        #expect(tags.batches(of: 4, limit: 8) == ([5, 10, 11], true))
    }

    @Test("a consumer counts for as long as it holds a delivery, and nothing is settled twice")
    func holding() {
        var tags = tags
        #expect(tags.settle(4, multiple: true) == 4 && tags.holdingConsumers == ["a", "b"])
        #expect(tags.settle(5, multiple: false) == 1 && tags.holdingConsumers == ["b"])
        #expect(tags.settle(5, multiple: false) == 0 && tags.settle(6, multiple: true) == 1 && tags.count == 6)
    }
}
