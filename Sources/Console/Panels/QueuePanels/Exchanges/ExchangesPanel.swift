import WarrenConsoleKit
import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal
import WarrenTopology

/// Every exchange, and the tree of their bindings.
package struct ExchangesPanel: ListPanel {
    package static let title = PanelTitle(tab: "Exchanges", key: "3", summary: "every exchange")
    package static let polls: Set<Resource> = [.exchanges, .wiring]
    package static let actions = PanelActions(
        both: [.tree, .testRoute, .tail, .deleteExchange, .bind, .publish], list: [.declareExchange, .unfoldBuiltIns],
        detail: [.unbind])

    package static let listing = Listing(
        ExchangeRows.columns, unfolding: .unfoldBuiltIns, items: { $0.monitor.exchanges }, ref: { .exchange($0.id) },
        unlisted: { .exchange($0) },
        rows: { exchanges, state in exchanges.map { ExchangeRows.row($0, state.monitor) } })

    /// How many recently published bodies the publish form remembers.
    private static let maxRememberedBodies = 10

    /// No preview has room for more bindings than this.
    private static let maxPreviewedBindings = 200

    /// The topology that the open route tester uses; nil until it has arrived.
    var topology: (vhost: String, result: Result<VhostTopology, EndpointError>)?
    /// The bodies that were published last, the newest first.
    private(set) var publishedBodies: [String] = []

    package init() {}

    /// Moves or adds a body to the front of ``publishedBodies``. Empty bodies are not kept.
    mutating func remember(_ body: String) {
        let newestFirst = [body] + publishedBodies.filter { $0 != body }
        publishedBodies = newestFirst.prefix(Self.maxRememberedBodies).filter { !$0.isEmpty }
    }

    /// The detail of one exchange or, if `ref` stands for a tree, the tree of bindings once they have been loaded.
    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        let fetched = state.monitor.detail.value
        let exchanges = state.monitor.exchanges.value?.items
        if ref.isTree {
            guard let exchanges, let fetched, case .topology = fetched.target else {
                return ObjectDetail(lines: [
                    .row(state.monitor.detail.error?.message ?? "Loading the bindings …", .dim, nil)
                ])
            }
            return ObjectDetail(
                treeFrom: ref.root, exchanges, fetched.outgoing, queues: state.monitor.queues.value?.items ?? [])
        }
        return exchanges?.first { $0.id == ref.id }.map { ObjectDetail($0, fetched) }
    }

    /// Previews an exchange with its bindings first. They come from the list of all bindings, so that moving the
    /// selection costs the broker nothing.
    package static func preview(_ ref: ObjectRef, _ state: any PanelContext) -> Preview {
        var preview = ObjectDetail()
        let isDefaultExchange = ref.id.name.isEmpty
        if !isDefaultExchange, let bindings = state.monitor.wiring.value?.bindings(from: ref.id) {
            preview.add(
                bindings: Array(bindings.prefix(maxPreviewedBindings)), of: bindings.count, "BINDINGS", .destination)
            preview.head("SETTINGS")
        }
        preview.lines += detail(ref, state)?.lines ?? []
        return Preview(detail: preview, charts: charts(ref, state.monitor))
    }

    package static func request(_ ref: ObjectRef, _ state: any PanelContext) -> DetailTarget? {
        ref.isTree ? .topology(vhost: ref.root?.vhost ?? state.pageRequest.vhost) : .exchange(ref.id)
    }

    package static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] {
        if ref.isTree { return [] }
        let points = monitor.history.object(.exchange(ref.id))
        return [
            TimeChart(
                "Messages",
                subject: .exchange(ref.id),
                [
                    .init("in", .publish, points, at: \.time, \.incoming),
                    .init("to queues", .deliver, points, at: \.time, \.outgoing),
                ])
        ]
    }
}

extension ObjectRef {

    /// The tree of bindings, from one exchange or from all.
    static func tree(from root: ObjectID?) -> ObjectRef {
        ObjectRef(.exchanges, root ?? ObjectID(vhost: "", name: ""), noun: "tree", presentation: .tree)
    }

    fileprivate var isTree: Bool { presentation == .tree }

    /// The exchange at which the tree starts; nil for the tree of all exchanges.
    fileprivate var root: ObjectID? { id.vhost.isEmpty ? nil : id }
}

extension Action {
    static let unfoldBuiltIns = Action(
        name: "built-ins", defaultKeys: ["="], label: "built-ins",
        description: "list the unused built-in exchanges too, or hide them again", group: .list, footerRank: 6,
        run: { _ in [.toggleFoldedRows] })
}
