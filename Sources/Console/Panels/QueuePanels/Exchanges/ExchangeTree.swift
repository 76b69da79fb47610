import WarrenBasics
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit

/// The exchanges with their bindings and destinations, as lines of a tree.
struct ExchangeTree {
    /// The maximum number of lines. A limit is needed because a subtree is repeated under every binding that leads to
    /// it.
    static let lineLimit = 5_000
    /// Maximum number of exchanges on the path from a root to a leaf.
    static let depthLimit = 32

    private let types: [ObjectID: String]
    private let bindings: [ObjectID: [BindingInfo]]
    /// The messages per second that each exchange or queue receives in total. No broker reports a rate per binding.
    private var rates: [ObjectRef: Double] = [:]
    private(set) var lines: [ObjectDetail.Line] = []
    /// Whether there were more than ``lineLimit`` lines.
    private(set) var isCut = false

    /// Creates the tree under `root`. If `root` is nil, creates enough trees to show every binding, and then lists the
    /// exchanges without bindings.
    init(_ exchanges: [ExchangeInfo], _ allBindings: [BindingInfo], queues: [QueueInfo], from root: ObjectID?) {
        types = Dictionary(exchanges.map { ($0.id, $0.type ?? "") }, uniquingKeysWith: { first, _ in first })
        let explicitBindings = allBindings.filter { !$0.source.isEmpty }
        bindings = Dictionary(grouping: explicitBindings) { ObjectID(vhost: $0.vhost, name: $0.source) }
            .mapValues { $0.sorted { ($0.routingKey, $0.destination) < ($1.routingKey, $1.destination) } }
        for exchange in exchanges { rates[.exchange(exchange.id)] = exchange.publishIn?.rate }
        for queue in queues { rates[.queue(queue.id)] = queue.rate(\.publish) }
        if let root {
            addTree(from: root)
            return
        }
        let destinations = Set(
            explicitBindings.filter { $0.destinationType == .exchange }.map {
                ObjectID(vhost: $0.vhost, name: $0.destination)
            })
        let exchangeIDs = exchanges.map(\.id).filter { !$0.name.isEmpty }.sorted()
        for id in exchangeIDs where !destinations.contains(id) && bindings[id] != nil { addTree(from: id) }
        // Any exchange with bindings that was not reached above is in a cycle, or is reached only from one.
        for id in exchangeIDs where bindings[id] != nil && !visitedExchanges.contains(id) { addTree(from: id) }
        let unboundExchanges = exchangeIDs.filter { bindings[$0] == nil && !destinations.contains($0) }
        addUnbound(unboundExchanges)
    }

    private mutating func addUnbound(_ unboundExchanges: [ObjectID]) {
        if !unboundExchanges.isEmpty {
            if !lines.isEmpty { add(.empty) }
            add(.head("\(unboundExchanges.count) WITHOUT BINDINGS"))
        }
        for id in unboundExchanges {
            add(.row(title(id), .dim, ObjectDetail.Link(opens: .exchange(id))))
        }
    }

    private var visitedExchanges: Set<ObjectID> = []

    private func title(_ id: ObjectID) -> String {
        let type = types[id].map { " (\($0))" } ?? ""
        return "\(ObjectRef.exchange(id).name)\(type)" + rateSuffix(.exchange(id))
    }

    /// The text that follows a name, such as "  gets 12/s"; empty if the object receives nothing.
    private func rateSuffix(_ ref: ObjectRef) -> String {
        rates[ref].flatMap { $0 > 0 ? "  gets \(Figures.rate($0))/s" : nil } ?? ""
    }

    private mutating func add(_ line: ObjectDetail.Line) {
        if lines.count < Self.lineLimit { lines.append(line) } else { isCut = true }
    }

    private mutating func addTree(from root: ObjectID) {
        if !lines.isEmpty { add(.empty) }
        add(.row(title(root), .title, ObjectDetail.Link(opens: .exchange(root))))
        addBranches(under: root, indent: "", ancestors: [root])
    }

    /// Adds a line for each binding from the exchange `id`, and recurses into destinations that are exchanges.
    /// `ancestors` are the exchanges from the root down to `id`. A binding back to one of them is marked as a cycle and
    /// is not followed.
    private mutating func addBranches(under id: ObjectID, indent: String, ancestors: Set<ObjectID>) {
        visitedExchanges.insert(id)
        let children = bindings[id] ?? []
        for (index, binding) in children.enumerated() {
            guard !isCut else { return }
            let isLast = index == children.count - 1
            let key = binding.routingKey.isEmpty ? "" : "\(binding.routingKey) "
            let arguments = binding.arguments.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value) " }.joined()
            let destination = ObjectID(vhost: binding.vhost, name: binding.destination)
            let isExchange = binding.destinationType == .exchange
            let isCycle = isExchange && ancestors.contains(destination)
            let name =
                isExchange ? title(destination) : "queue \(binding.destination)" + rateSuffix(.queue(destination))
            let connector = isLast ? "└─" : "├─"
            let cycleMark = isCycle ? " ↺" : ""
            let text = "\(indent)\(connector) \(key)\(arguments)→ \(name)\(cycleMark)"
            add(.row(text, isExchange ? .title : .text, binding.link(to: .destination)))
            if isExchange, !isCycle, ancestors.count < Self.depthLimit {
                addBranches(
                    under: destination, indent: indent + (isLast ? "   " : "│  "),
                    ancestors: ancestors.union([destination]))
            }
        }
    }
}

extension ObjectDetail {
    init(treeFrom root: ObjectID?, _ exchanges: [ExchangeInfo], _ bindings: [BindingInfo], queues: [QueueInfo]) {
        self.init()
        let tree = ExchangeTree(exchanges, bindings, queues: queues, from: root)
        lines = tree.lines
        needsWholeWidth = true
        if lines.isEmpty { lines = [.row("there are no bindings", .dim, nil)] }
        if tree.isCut { lines.append(.row("… only the first \(ExchangeTree.lineLimit) lines", .warning, nil)) }
    }
}
