import Testing
import WarrenManagementModel

@Suite("versions and traits")
struct TraitTests {
    @Test("versions sort by their numbers, without their suffixes")
    func order() {
        let versions = ["4.0.0-rc.1", "3.13.7+12.g1a2b", "3.9.29", "3.13"].compactMap(Version.init).sorted()
        #expect(versions.map(\.description) == ["3.9.29", "3.13", "3.13.7", "4.0.0"])
    }

    @Test("other text is no version", arguments: ["", "4", "main", "4.x", "99999999999999999999.1"])
    func invalid(text: String) { #expect(Version(text) == nil) }

    @Test("a release that is newer than the table behaves like the newest one in it", arguments: ["4.4.0", "5.0.0"])
    func newer(version: String) {
        let broker = BrokerTraits(.rabbitMQ, version: version)
        #expect(broker.has(.uncountedRequeues) && broker.has(.negativeLimitIsUnlimited) && !broker.has(.mirroredQueues))
    }

    @Test("a delivery limit of -1 is a limit of 0 while any member runs RabbitMQ 3")
    func negativeLimit() {
        let old = BrokerTraits(.rabbitMQ, version: "3.13.7")
        let new = BrokerTraits(.rabbitMQ, version: "4.0.5")
        func rules(on broker: BrokerTraits) -> QueueRules {
            QueueRules(type: .quorum, arguments: ["x-delivery-limit": -1], policy: [:], on: broker)
        }
        #expect(rules(on: old).deliveryLimit == 0)
        #expect(rules(on: new).deliveryLimit == nil)
        #expect(rules(on: new).deliveryLimit(withMembers: [new, old]) == 0)
    }
}
