internal import WarrenAMQP
internal import WarrenManagementModel

/// The queue or exchange that a binding leads to.
enum Destination: Hashable, Comparable {
    case queue(String)
    case exchange(String)

    var name: String {
        switch self {
        case .queue(let name), .exchange(let name): name
        }
    }

    private var isQueue: Bool { if case .queue = self { true } else { false } }

    /// Names are compared by their bytes; see `ExactName`.
    static func == (left: Destination, right: Destination) -> Bool {
        left.isQueue == right.isQueue && left.name.exact == right.name.exact
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(isQueue)
        hasher.combine(name.exact)
    }
}

/// A binding of a queue or an exchange to an exchange. Two bindings that differ only in their arguments are two
/// bindings (AMQP 0-9-1, `queue.bind`).
struct Binding: Hashable {
    let destination: Destination
    let routingKey: [UInt8]
    let arguments: FieldTable
}
