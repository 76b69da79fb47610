/// Charts of an object of the broker that share a scale.
package typealias TimeChart = ChartGroup<ChartSubject>

extension TimeChart {
    /// Fills an area with charts, up to the moment that the console shows.
    package static func draw(_ charts: [TimeChart], _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas) {
        draw(charts, endingAt: state.viewedAt, isOld: state.showsOldFigures, in: area, &canvas)
    }
}
