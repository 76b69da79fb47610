internal import WarrenAMQP
internal import WarrenManagementModel

/// An exchange with its bindings.
///
/// Bindings are numbered in the order in which they were made. `index` finds the numbers of matching bindings, and
/// `byNumber` the bindings. So adding and removing a binding needs no search through the others.
final class Exchange {
    let name: String
    let settings: ExchangeDefinition
    private let index: BindingIndex
    private var lastNumber: UInt64 = 0
    private var byNumber: [UInt64: Binding] = [:]
    private var numbers: [Binding: UInt64] = [:]
    /// The numbers of all bindings, oldest first.
    private var allNumbers: [UInt64] = []
    private var hadBinding = false
    private var policyChoice = PolicyChoice()

    @exclusivity(unchecked) var counters = ExchangeCounters()
    var samples = CounterSamples(ExchangeCounters())

    init(name: String, settings: ExchangeDefinition) {
        self.name = name
        self.settings = settings
        index = BindingIndex(settings.kind)
    }

    /// Whether an auto-delete exchange has lost its last binding.
    var isAbandoned: Bool { settings.isAutoDelete && hadBinding && numbers.isEmpty }
    /// Whether this is one of the exchanges that every virtual host is created with.
    var isSystem: Bool { name.isEmpty || name.hasPrefix("amq.") }
    var bindingCount: Int { numbers.count }
    /// All bindings, oldest first.
    var bindings: [Binding] { allNumbers.compactMap { byNumber[$0] } }
    /// The policy that applies to this exchange, or nil if none does.
    func policy(of policies: Policies) -> Policy? { policyChoice.current(in: policies, for: name, .exchange) }

    /// The exchange for messages that match no binding (RabbitMQ, "Alternate Exchanges"): from the arguments, or else
    /// from the policy. The default exchange has none, even if a policy matches it.
    func alternate(under policies: Policies) -> String? {
        guard !name.isEmpty else { return nil }
        let argument = ExchangeArguments.alternate
        return (settings.arguments[argument] ?? policy(of: policies)?.definition[argument])?.text
    }

    /// Adds a binding, unless an identical one exists (AMQP 0-9-1, `queue.bind`: "ignore duplicate bindings"). Returns
    /// whether it is new.
    func bind(_ binding: Binding) -> Bool {
        guard numbers[binding] == nil else { return false }
        lastNumber += 1
        numbers[binding] = lastNumber
        byNumber[lastNumber] = binding
        allNumbers.append(lastNumber)
        index.insert(lastNumber, binding)
        hadBinding = true
        return true
    }

    func has(_ binding: Binding) -> Bool { numbers[binding] != nil }

    /// Removes a binding; returns whether it was there.
    func unbind(_ binding: Binding) -> Bool {
        guard let number = numbers.removeValue(forKey: binding) else { return false }
        byNumber[number] = nil
        allNumbers.remove(ascending: number)
        index.remove(number, binding)
        return true
    }

    /// The destinations of the bindings that match a message, oldest binding first.
    func destinations(_ routingKey: UnsafeRawBufferPointer, headers: FieldTable?) -> [Destination] {
        let matchingNumbers =
            switch index {
            case .direct(let index): index.match(routingKey)
            case .fanout: allNumbers
            case .topic(let trie): trie.match(routingKey)
            case .headers(let index): index.match(headers ?? FieldTable())
            }
        return matchingNumbers.compactMap { byNumber[$0]?.destination }
    }
}
