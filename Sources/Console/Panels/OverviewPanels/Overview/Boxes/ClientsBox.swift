import WarrenBasics
import WarrenClientPanels
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// Lists the busiest channels. The overview shows this box only if the screen has rows to spare.
struct ClientsBox: BoxView {
    private let state: any PanelContext
    private let channels: [ChannelInfo]

    init(_ state: any PanelContext) {
        self.state = state
        channels = state[OverviewPanel.self].dashboard.clients
    }

    var wantedRows: Int { 1 + channels.count }
    var targets: [ObjectRef] { channels.map { .channel($0.name) } }
    var isStale: Bool { state.monitor.channels.isStale }

    func slots(_ size: Size, selected: ObjectRef?) -> [Slot] { rows(size, from: 1, selected: selected) }

    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        let totals = state.monitor.overview.value?.objectTotals
        let counts = [totals?.connections?.counting("connection"), totals?.consumers?.counting("consumer")]
        return TitledBox(
            "Clients", count: Figures.part(slots.count, of: channels.count),
            note: counts.compactMap { $0 }.joined(separator: ", "))
    }

    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        let visibleChannels = slots.compactMap { slot in channels.first { $0.name == slot.ref.id.name } }
        let columns: [BoxColumn<ChannelInfo>] = [
            .text("CONFIRMS", priority: 3) { ($0.publishRate > 0 ? Self.confirmMode(of: $0) : "", .dim) },
            .number("UNACKED", priority: 2) { (Figures.count($0.messagesUnacknowledged), .text) },
            .number("IN/s", priority: 0) { (Figures.rate($0.messageStats?.publish?.rate), .text) },
            .number("OUT/s", priority: 1) { (Figures.rate($0.messageStats?.deliverGet?.rate), .text) },
        ]
        BoxColumn.drawTable(visibleChannels, columns, prefersWholeNames: false, &canvas) { channel in
            let problem = state.problems.of(channel).first
            return (channel.title, problem?.severity.role ?? .text)
        }
    }

    private static func confirmMode(of channel: ChannelInfo) -> String {
        if channel.confirm == true { return "yes" }
        return channel.transactional == true ? "tx" : "no"
    }
}
