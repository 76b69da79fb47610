/// What a chart measures. It decides how the newest value and the scale are written.
package enum ChartUnit {
    case count, perSecond, bytes, bytesPerSecond

    private var isBytes: Bool { self == .bytes || self == .bytesPerSecond }
    private var suffix: String { self == .perSecond || self == .bytesPerSecond ? "/s" : "" }

    /// A value with its unit: "1816/s", "212M"; "–" for nil.
    func figure(_ value: Double?) -> String {
        guard let value else { return Figures.notProvided }
        return (isBytes ? Figures.octets(value) : self == .count ? Figures.whole(value) : Figures.rate(value)) + suffix
    }

    /// A scale as sparklines and the overview write it: "0–3k/s".
    func scale(top: Double) -> String { "0–" + (isBytes ? Figures.octets(top) : Figures.scale(top)) + suffix }
}
