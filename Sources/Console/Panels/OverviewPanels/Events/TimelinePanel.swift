import WarrenClusterPanels
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenRecording
import WarrenReports
import WarrenTerminal

/// Every change with its clock time: nodes, leaders, alarms, problems, queues, policies and the user's own actions.
package struct TimelinePanel: ListPanel {
    package static let title = PanelTitle(tab: "Timeline", summary: "every event with its time")
    package static let actions = PanelActions(list: [.switchEvents])
    package static let isPerVhost = false

    package static let listing = Listing(
        eventColumns, firstOrder: ListOrder(key: 0, isDescending: true),
        items: { Sample(value: $0[EventsPanel.self].history.newestFirst).page() }, ref: \.ref,
        objects: { _ in [] },
        unlisted: { _ in nil },
        rows: { entries, state in
            let clock = state.clock
            let nodes = state.nodeNames
            return entries.map { entry in
                Row(
                    entry.ref, ListedEvent(event: entry.event, clock: clock, nodes: nodes),
                    words: "\(entry.event.subject): \(entry.event.textWithVhost)", role: entry.event.level.role)
            }
        })

    package init() {}

    /// Reports the list as always up to date, because the events are recorded by the console and not polled.
    package static func freshness(_ state: any PanelContext) -> Freshness {
        Freshness(Sample(value: 0, sampledAt: state.viewedAt))
    }

    /// The event whose number is the name of `ref`; nil if it has been dropped from the history.
    private static func event(_ ref: ObjectRef?, _ state: any PanelContext) -> LoggedEvent? {
        guard let ref, let number = Int(ref.id.name) else { return nil }
        return state[EventsPanel.self].history.entries.first { $0.number == number }?.event
    }

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let event = event(ref, state) else { return nil }
        var detail = ObjectDetail()
        detail.title = event.subject
        detail.needsWholeWidth = true
        detail.add(paragraph: event.text, event.level.role)
        detail.add("when", state.clock.dayAndTime(event.time, decimals: 1))
        if let vhost = event.vhost { detail.add("vhost", vhost) }
        detail.add("kind", event.kind.rawValue)
        detail.add(state.keyName(of: .open), "shows the console at that moment")
        return detail
    }

    /// Makes the open action show the console as it was at the time of the selected event.
    package mutating func perform(_ action: Action, _ state: any PanelContext) -> [PanelEffect]? {
        guard action == .open, let event = Self.event(state.list.target, state) else { return nil }
        let concernsFailover = event.kind == .node || event.kind == .leader
        // `.travel` shows the first state at or after this time. An earlier state would not show the event yet.
        return [.travel(to: event.time, in: concernsFailover ? .failover : .overview)]
    }

}

extension EventHistory {
    var newestFirst: [Entry] { entries.sorted { ($0.event.time, $0.number) > ($1.event.time, $1.number) } }
}

extension EventHistory.Entry {
    fileprivate var ref: ObjectRef { ObjectRef(.timeline, ObjectID(vhost: "", name: "\(number)")) }
}

private struct ListedEvent: Sendable {
    let event: LoggedEvent
    let clock: LocalClock
    let nodes: NodeNames
}

private let eventColumns: [Column<ListedEvent>] = [
    .number("TIME", 16, 0, "month, day and time on this machine's clock", \.event.time)
        .written { $0.clock.dayAndTime($0.event.time, decimals: 1) }.styled(
            .dim
        ).id("time"),
    .text("KIND", 7, 2, "node, leader, alarm, problem, change, action or console", \.event.kind.rawValue).field("kind")
        .styled(
            .dim),
    .text("SUBJECT", 20, 1, "the node, queue or other object", \.event.subject).field("subject"),
    .name("EVENT", 30, "what happened", \.event.text).field("name", "what happened").drawn {
        TextWidth.cutEnd($0.nodes.fit($0.event.textWithVhost, $1), $1)
    },
]
