import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal

/// The boxes of the overview that can have the focus, in the order of the Tab key.
enum DashboardBox: CaseIterable, Sendable {
    case attention, queues, exchanges, clients, nodes, messages, confirms, unacked

    /// The panel that shows all of it.
    var panel: PanelID {
        switch self {
        case .attention: .diagnosis
        case .queues, .messages: .queues
        case .exchanges: .exchanges
        case .clients, .confirms: .channels
        case .nodes: .nodes
        case .unacked: .consumers
        }
    }

    func view(_ state: ConsoleState) -> any BoxView {
        switch self {
        case .attention: AttentionBox(state)
        case .queues: QueuesBox(state)
        case .exchanges: ExchangesBox(state)
        case .clients: ClientsBox(state)
        case .nodes: NodesBox(state)
        case .messages: MessagesBox(state)
        case .confirms: ConfirmsBox(state)
        case .unacked: UnackedBox(state)
        }
    }
}

/// The place of a row that can be selected, inside its box.
struct Slot {
    let ref: ObjectRef
    let area: Rect
}

/// What one box of the overview shows. All places are relative to the inside of the box.
protocol BoxView {
    /// The number of rows that show all that the box has.
    var wantedRows: Int { get }
    /// The objects that can be selected, in their order.
    var targets: [ObjectRef] { get }
    /// Whether its own figures are older than they should be.
    var isStale: Bool { get }

    /// The rows that are on the screen, among them the selected one. Drawing and the mouse both use these places.
    func slots(_ size: Size, selected: ObjectRef?) -> [Slot]
    func border(_ size: Size, _ slots: [Slot]) -> TitledBox
    func draw(_ slots: [Slot], _ canvas: inout Canvas)
}

extension BoxView {
    var targets: [ObjectRef] { [] }
    var isStale: Bool { false }
    func slots(_ size: Size, selected: ObjectRef?) -> [Slot] { [] }

    /// One slot for each target from a row on, scrolled so that the selected one is among them.
    func rows(_ size: Size, from first: Int, height: Int = 1, selected: ObjectRef?) -> [Slot] {
        let (targets, room) = (targets, max(0, size.rows - first) / height)
        let top = max(0, (targets.firstIndex { $0 == selected } ?? 0) - room + 1)
        return targets.dropFirst(top).prefix(room).enumerated().map { line, ref in
            Slot(ref: ref, area: Rect(column: 0, row: first + line * height, columns: size.columns, rows: height))
        }
    }
}

/// A text in a role.
typealias Phrase = (text: String, role: ThemeRole)

extension Canvas {
    /// Writes the phrases that fit before a column, with a gap between them. The first one is cut if necessary.
    @discardableResult
    mutating func put(_ phrases: [Phrase], column: Int = 0, row: Int, end: Int? = nil, gap: Int = 2) -> Int {
        var pen = column
        for (place, phrase) in phrases.enumerated() where !phrase.text.isEmpty {
            let room = (end ?? size.columns) - pen
            guard place == 0 || TextWidth.of(phrase.text) <= room else { break }
            pen += put(TextWidth.cutEnd(phrase.text, max(0, room)), phrase.role, column: pen, row: row) + gap
        }
        return pen
    }

    /// Says in place of rows why there are none.
    mutating func putEmpty(_ text: String, from row: Int = 0) {
        for (line, words) in TextWidth.wrap(text, size.columns, limit: max(1, size.rows - row)).enumerated() {
            put(words, .dim, column: 0, row: row + line)
        }
    }
}

extension Sample {
    /// Why a box has no rows of this list yet; nil if the list has arrived.
    var absence: String? { value == nil ? error?.message ?? "Loading …" : nil }
}

extension Figures {
    /// A rate with its unit; "–" if it is not provided.
    static func perSecond(_ value: Double?) -> String { rate(value) + (value == nil ? "" : "/s") }

    /// "7", or "6 of 7".
    static func part(_ shown: Int, of total: Int) -> String {
        shown >= total ? exact(total) : "\(exact(shown)) of \(exact(total))"
    }
}
