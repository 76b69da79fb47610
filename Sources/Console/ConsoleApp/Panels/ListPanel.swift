import WarrenManagementModel
import WarrenMonitor

/// A panel that is a table of objects. The console keeps the selection, the filter and the order, and draws it.
protocol ListPanel: DetailPanel {
    static var listing: Listing { get }

    /// What is shown of the selected object under the list.
    static func preview(_ ref: ObjectRef, _ state: ConsoleState) -> Preview
    /// What a tall screen shows under the detail and the charts of an object.
    static func relatedObjects(_ ref: ObjectRef, _ state: ConsoleState) -> RelatedObjects
}

extension ListPanel {
    static func freshness(_ state: ConsoleState) -> Freshness { listing.freshness(state) }
    static func refusal(_ state: ConsoleState) -> EndpointError? { listing.refusal(state) }
    static func write(_ state: ConsoleState, to document: inout SnapshotDocument) {
        listing.write(state, title.name, &document)
    }
    static func draw(_ state: ConsoleState, _ canvas: inout Canvas) { ObjectListView.draw(state, &canvas) }
    static func preview(_ ref: ObjectRef, _ state: ConsoleState) -> Preview {
        Preview(detail: detail(ref, state), charts: charts(ref, state.monitor))
    }
    static func relatedObjects(_ ref: ObjectRef, _ state: ConsoleState) -> RelatedObjects { .queues("Queues", state) }
}

/// A panel whose objects can be opened.
protocol DetailPanel: Panel {
    /// What is shown of one object; nil if the object is not loaded or no longer exists.
    static func detail(_ ref: ObjectRef, _ state: ConsoleState) -> ObjectDetail?
    /// The object whose whole detail is on the screen; by default the open one.
    static func detailed(_ state: ConsoleState) -> ObjectRef?
    /// What to request of that object besides the list; nil if the list is enough.
    static func request(_ ref: ObjectRef, _ state: ConsoleState) -> DetailTarget?
    /// The charts of one object over the last minute.
    static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart]
    /// Draws the open object of a list.
    static func drawDetail(_ ref: ObjectRef, _ state: ConsoleState, _ canvas: inout Canvas)
    /// How many lines of the open detail are on the screen.
    static func detailHeight(_ state: ConsoleState) -> Int
    /// The line that is selected first in each part of a detail. Only one part at a time receives the keys.
    static var paneStarts: [Int] { get }
}

extension DetailPanel {
    static func detailed(_ state: ConsoleState) -> ObjectRef? { state.list.opened }
    static func request(_ ref: ObjectRef, _ state: ConsoleState) -> DetailTarget? { nil }
    static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] { [] }
    static func drawDetail(_ ref: ObjectRef, _ state: ConsoleState, _ canvas: inout Canvas) {
        ObjectDetailView.draw(ref, state, &canvas)
    }
    static func detailHeight(_ state: ConsoleState) -> Int { ObjectDetailView.height(state) }
    static var paneStarts: [Int] { [0] }
}
