package import WarrenManagementModel

/// The time range that a timeline shows, divided into cells.
package struct FailoverWindow: Hashable, Sendable {
    /// The time that is shown before an incident.
    package static let before = Incident.leadTime
    /// How long the initial phase of an incident lasts. A gap in a queue's confirms that begins during this phase is
    /// attributed to the incident.
    package static let after = Incident.maxPauseDelay
    /// The possible widths of a cell.
    static let zooms = finestZooms + [1.0, 10, 100].flatMap { factor in decade.map { $0 * factor } }
    private static let finestZooms: [Milliseconds] = [10, 20, 30, 40, 50, 60, 80]
    private static let decade: [Milliseconds] = [100, 120, 150, 200, 250, 300, 400, 500, 600, 800]
    /// At most this fraction of the window's width shows the time before the incident.
    private static let maxLeadingCellShare = 0.3
    /// The minimum time that is shown after an outage, so that the recovery is visible.
    private static let leastRecovery: Milliseconds = 250
    /// The fraction of a long outage's duration that is also shown before it, and again after it.
    private static let outageMarginShare = 0.2
    /// The minimum width of a cell, as a fraction of the usual time between two polls. It is less than 1 because the
    /// nodes are polled five times as often just after a change.
    private static let finestShare = 0.2
    /// A longer time between two polls does not increase the minimum width of a cell any further.
    private static let maxPrecision: Milliseconds = 1_000
    /// The minimum length of a live window, as a multiple of the log's precision, which is the time between two polls.
    private static let minLivePolls = 30.0

    /// Time of the beginning of the first cell.
    package var start: Milliseconds
    /// Width of a cell.
    package var cell: Milliseconds
    package var count: Int
    /// The time labelled 0: the incident, or now.
    package var origin: Milliseconds

    /// The end of the last cell.
    package var end: Milliseconds { start + cell * Double(count) }

    /// The time of the beginning of a cell.
    package func time(of index: Int) -> Milliseconds { start + cell * Double(index) }

    /// The index of the cell that contains `time`; nil if the time is outside the window.
    package func place(of time: Milliseconds) -> Int? {
        guard time >= start, time < end else { return nil }
        return Int((time - start) / cell)
    }

    /// Creates a window around an incident that shows an outage of the length `outage` and the recovery after it.
    /// `precision` is how exact the recorded times are.
    init(around incident: Milliseconds, outage: Milliseconds, count: Int, precision: Milliseconds) {
        let count = max(1, count)
        let spanAfterIncident = max(outage * (1 + Self.outageMarginShare), outage + Self.leastRecovery)
        /// How many cells show the time before the incident, if each is `cellWidth` wide.
        func cellsBefore(_ cellWidth: Milliseconds) -> Int {
            let minLeadTime = Self.before
            let leadTime = max(minLeadTime, outage * Self.outageMarginShare)
            let maxCells = Int(Double(count) * Self.maxLeadingCellShare)
            return max(1, min(Int((leadTime / cellWidth).clamped), maxCells))
        }
        // Zoom in as far as possible while the outage and the recovery still fit.
        let minCellWidth = min(precision, Self.maxPrecision) * Self.finestShare
        let narrowestFit = Self.zooms.first { width in
            width >= minCellWidth && width * Double(count - cellsBefore(width)) >= spanAfterIncident
        }
        cell = narrowestFit ?? Self.zooms[Self.zooms.count - 1]
        let leadingCells = cellsBefore(cell)
        // Align the cells with the buckets of confirms.
        origin = ConfirmTrack.width * (incident / ConfirmTrack.width).rounded(.down)
        start = origin - cell * Double(leadingCells)
        self.count = count
    }

    /// A window that ends now: the longest of two seconds, 30 times the precision and `minSpan`.
    init(until now: Milliseconds, count: Int, precision: Milliseconds, minSpan: Milliseconds = 0) {
        let count = max(1, count)
        let span = max(Self.before + Self.after, precision * Self.minLivePolls, minSpan)
        cell = Self.zooms.first { $0 * Double(count) >= span } ?? Self.zooms[Self.zooms.count - 1]
        origin = ConfirmTrack.width * (now / ConfirmTrack.width).rounded(.down)
        start = origin - cell * Double(count)
        self.count = count
    }

    /// The window moved later, or earlier if `shift` is negative.
    package func moved(by shift: Milliseconds) -> FailoverWindow {
        var window = self
        window.start += shift
        return window
    }
}

extension ClusterLog {
    /// The time whose state a cell shows: the end of the cell, so that a node that goes down within the cell is shown
    /// as down, but not later than now. Nil for a cell in the future or before the first poll.
    func moment(of index: Int, in window: FailoverWindow, since firstPoll: Milliseconds?) -> Milliseconds? {
        let start = window.time(of: index)
        let end = start + window.cell
        guard start < now else { return nil }
        // A live window ends at the last complete bucket of confirms, just before now. Its last cell should still show
        // the current state.
        let bucketDuration = ConfirmTrack.width
        let isLastCell = end + bucketDuration > now
        // The end itself belongs to the next cell.
        let microsecond = Milliseconds(0.001)
        let justBeforeEnd = end - microsecond
        let time = isLastCell ? now : justBeforeEnd
        if let firstPoll, time < firstPoll { return nil }
        return time
    }
}
