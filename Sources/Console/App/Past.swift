import Management
import Monitor

/// Earlier states of the monitor, called pictures, so that the user can look back over the last minutes.
struct Past: Sendable {
    /// Maximum number of pictures.
    static let pictureLimit = 120
    /// Maximum number of rows in all pictures together, which bounds their memory.
    static let rowLimit = 12_000

    /// The pictures, oldest first. They have no history, because each would hold a copy of it.
    private(set) var pictures: [MonitorState] = []
    private var rows = 0
    /// The time of the picture on the screen; nil while the screen shows the present.
    private(set) var shownTime: Duration?
    /// The newest state, while an older one is on the screen.
    private(set) var present: MonitorState?

    /// Records a new state.
    mutating func record(_ state: MonitorState) {
        if shownTime != nil { present = state }
        guard let time = state.overview.sampledAt, state.status == .live else { return }
        if let last = pictures.last, last.overview.sampledAt == time || last.endpoint != state.endpoint {
            if last.endpoint == state.endpoint {
                // The same moment with more data: replace the last picture.
                rows -= last.rowCount
                pictures.removeLast()
            } else {
                pictures = []
                rows = 0
            }
        }
        var picture = state
        // The recording covers the past itself, so the picture does not need a copy.
        picture.history = History()
        picture.recording = FailoverRecording()
        picture.timeline.value = nil
        pictures.append(picture)
        rows += picture.rowCount
        while pictures.count > Self.pictureLimit || (rows > Self.rowLimit && pictures.count > 1) {
            rows -= pictures.removeFirst().rowCount
        }
    }

    /// Goes some pictures back or forward. Returns the state to show, or nil if there is none in that direction. Going
    /// forward from the last picture leads to the present.
    mutating func step(_ step: Int, from now: MonitorState) -> MonitorState? {
        let history = present?.history ?? now.history
        let recording = present?.recording ?? now.recording
        let here = shownTime.flatMap { time in pictures.lastIndex { $0.time <= time } } ?? pictures.count - 1
        let place = here + step
        guard place >= 0, !pictures.isEmpty else { return nil }
        guard place < pictures.count - 1 else { return shownTime == nil ? nil : leave() }
        if shownTime == nil { present = now }
        var picture = pictures[place]
        shownTime = picture.time
        picture.history = history.until(picture.time)
        picture.recording = recording
        return picture
    }

    /// Returns to the present. The result is the newest state; nil if the screen shows it already.
    mutating func leave() -> MonitorState? {
        shownTime = nil
        defer { present = nil }
        return present
    }
}
