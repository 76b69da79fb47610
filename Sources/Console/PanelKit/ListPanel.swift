package import WarrenConsoleKit
package import WarrenManagementModel
package import WarrenMonitor

/// A panel that is a table of objects. The console keeps the selection, the filter and the sort order, and draws the
/// table.
package protocol ListPanel: DetailPanel {
    static var listing: Listing { get }

    /// How many rows the panel draws above its list.
    static func headerRows(_ state: any PanelContext) -> Int
    /// What is shown of the selected object under the list.
    static func preview(_ ref: ObjectRef, _ state: any PanelContext) -> Preview
    /// What a tall screen shows under the detail and the charts of an object.
    static func relatedObjects(_ ref: ObjectRef, _ state: any PanelContext) -> RelatedObjects
}

extension ListPanel {
    package static func headerRows(_ state: any PanelContext) -> Int { 0 }

    package static func relatedObjects(_ ref: ObjectRef, _ state: any PanelContext) -> RelatedObjects {
        RelatedObjects()
    }

    package static func freshness(_ state: any PanelContext) -> Freshness { listing.freshness(state) }
    package static func refusal(_ state: any PanelContext) -> EndpointError? { listing.refusal(state) }
    package static func write(_ state: any PanelContext, to document: inout SnapshotDocument) {
        listing.write(state, state.panel.name, &document)
    }
    package static func draw(_ state: any PanelContext, _ canvas: inout Canvas) { ObjectListView.draw(state, &canvas) }
    package static func preview(_ ref: ObjectRef, _ state: any PanelContext) -> Preview {
        Preview(detail: detail(ref, state), charts: charts(ref, state.monitor))
    }
}

/// A panel whose objects can be opened.
package protocol DetailPanel: Panel {
    /// What is shown of one object; nil if the object is not loaded or no longer exists.
    static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail?
    /// The object whose whole detail is on the screen; by default, the object that the user has opened from the list.
    static func objectShownInDetail(_ state: any PanelContext) -> ObjectRef?
    /// The extra data to request from the broker for the detail of an object; nil if the list has all that is needed.
    static func request(_ ref: ObjectRef, _ state: any PanelContext) -> DetailTarget?
    /// The charts of one object over the last minute.
    static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart]
    /// Draws the open object of a list.
    static func drawDetail(_ ref: ObjectRef, _ state: any PanelContext, _ canvas: inout Canvas)
    /// How many lines of the open detail are on the screen.
    static func detailHeight(_ state: any PanelContext) -> Int
    /// For each pane of a detail, the line that is selected at first. Only one pane at a time receives key presses.
    static var paneStarts: [Int] { get }
}

extension DetailPanel {
    package static func objectShownInDetail(_ state: any PanelContext) -> ObjectRef? { state.list.opened }
    package static func request(_ ref: ObjectRef, _ state: any PanelContext) -> DetailTarget? { nil }
    package static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] { [] }
    package static func drawDetail(_ ref: ObjectRef, _ state: any PanelContext, _ canvas: inout Canvas) {
        ObjectDetailView.draw(ref, state, &canvas)
    }
    package static func detailHeight(_ state: any PanelContext) -> Int { ObjectDetailView.height(state) }
    package static var paneStarts: [Int] { [0] }
}

extension PanelContext {
    /// The charts of an object, from the panel that lists it; empty if that panel is not a list.
    package func charts(of ref: ObjectRef) -> [TimeChart] { self[ref.panel].type?.charts(ref, monitor) ?? [] }

    /// The objects related to `ref`, from the panel that lists it; empty if that panel is not a list.
    package func relatedObjects(of ref: ObjectRef) -> RelatedObjects {
        self[ref.panel].type?.relatedObjects(ref, self) ?? RelatedObjects()
    }
}
