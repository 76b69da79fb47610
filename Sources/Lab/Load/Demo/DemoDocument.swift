internal import WarrenAMQP

/// The JSON content of a flow's messages.
enum DemoDocument: Sendable {
    case order(currency: String)
    case invoice, mail, payment, booking, login

    /// A publisher cycles through this many prebuilt bodies, so that each publish only has to fill in the id.
    private static let variantCount = 31
    private static let customers = ["Ada", "Bruno", "Chen", "Dara", "Emeka", "Freya", "Goran"]
    /// The name of each item, and its price in cents.
    private static let goods = [("teapot", 2450), ("mug", 890), ("green tea", 620), ("kettle", 3900), ("honey", 540)]

    /// The bodies that a publisher cycles through. Each begins with an id of zeros, which ``DemoMessage`` overwrites at
    /// each publish.
    func bodies(with flaw: DemoFlaw? = nil) -> [[UInt8]] {
        (0..<Self.variantCount).map { variant in
            let json: String = DemoMessage.blank + "," + jsonMembers(variant: variant, flaw: flaw) + "}"
            return Array(json.utf8)
        }
    }

    static func properties(of service: DemoService) -> BasicProperties {
        BasicProperties(contentType: "application/json", deliveryMode: 2, appID: service.name)
    }

    /// The JSON members that follow the id, without braces. `variant` selects the customer, the item and the quantity.
    /// A flaw appears as an order's status.
    private func jsonMembers(variant: Int, flaw: DemoFlaw?) -> String {
        let name = Self.customers[variant % Self.customers.count]
        let (item, cents) = Self.goods[variant % Self.goods.count]
        let count = 1 + variant % 3
        let total = "\(Double(cents * count) / 100)"
        return switch self {
        case .order(let currency):
            #""customer":"\#(name)","items":[{"name":"\#(item)","count":\#(count)}],"total":\#(total),"#
                + #""currency":"\#(currency)","status":"\#(flaw?.rawValue ?? "paid")""#
        case .invoice: #""customer":"\#(name)","total":\#(total),"due_in_days":14"#
        case .mail: #""to":"\#(name.lowercased())@example.com","subject":"Your \#(item) is on its way""#
        case .payment: #""customer":"\#(name)","amount":\#(total),"method":"card""#
        case .booking: #""account":"sales","amount":\#(total)"#
        case .login: #""event":"login","customer":"\#(name)""#
        }
    }
}

/// Why the demo's warehouse consumer cannot process an order. The order is dead-lettered, and is processed successfully
/// if the user moves it back to its queue.
enum DemoFlaw: String, CaseIterable, Sendable {
    /// The consumer rejects the order.
    case unpaid = "card declined"
    /// The consumer requeues the order until the queue's delivery limit is reached.
    case outOfStock = "out of stock"

    /// The queue's `x-delivery-limit`: high enough that a few crashes do not dead-letter a valid order.
    static let deliveryLimit: Int32 = 5
    /// The highest order number that can have a flaw. Later orders are all valid, so that dead letters do not pile up.
    static let lastFlawed: UInt64 = 600

    /// The flaw of a publisher's order with this number; nil for a valid order.
    init?(order number: UInt64) {
        // Every 13th order is flawed, and a quarter of those are out of stock.
        guard number <= Self.lastFlawed, number.isMultiple(of: 13) else { return nil }
        self = number.isMultiple(of: 4) ? .outOfStock : .unpaid
    }
}
