import WarrenBasics
package import WarrenDiagnosis
import WarrenManagementModel

extension BalanceSheet.Totals {
    /// The time that the figures cover, such as "10m". A balance leaves out the readings that are too new to be
    /// compared, so minutes are rounded up.
    package var period: String {
        let seconds = min(max(0, seconds), KeptCounters.span)
        let minutes = (seconds + 59) / 60
        return Figures.wholeAge(.seconds(seconds > 60 ? minutes * 60 : seconds))
    }

    /// Each figure with its name, such as "finished 47,690". The unusual ones are left out if there are none.
    package var figures: [(text: String, isLoss: Bool)] {
        let change = waiting > 0 ? "+" + waiting.grouped : waiting.grouped
        var kept = ["published \(published.grouped)", "finished \(finished.grouped)", "waiting \(change)"]
        if removed > vanished { kept.append("removed on purpose \((removed &- vanished).grouped)") }
        if vanished > 0 { kept.append("vanished as in a purge \(vanished.grouped)") }
        if !addsUp { kept.append("unaccounted for \(unaccounted.grouped)") }
        let remark = intended == lost ? " as intended" : " (\(intended.grouped) as intended)"
        return kept.map { ($0, false) } + [("lost \(lost.grouped)\(intended > 0 ? remark : "")", lost > 0)]
    }
}

extension BalanceSheet {
    /// Such as "2 queues not counted"; nil if all were.
    package var uncountedText: String? {
        uncountedQueues > 0 ? "\(uncountedQueues.counting("queue")) not counted" : nil
    }

    /// The whole sum, such as "last 10m: published 40, finished 38, waiting +2, lost 0"; nil if there was nothing to count.
    var line: String? {
        guard let totals else { return uncountedText.map { "losses in " + $0 } }
        return "last \(totals.period): "
            + (totals.figures.map(\.text) + [uncountedText].compactMap { $0 }).joined(separator: ", ")
    }

    /// The `balance` of `warren check --format json`. The figures are null if no queue could be counted.
    var document: JSONValue {
        func figure(_ value: KeyPath<Totals, Int>) -> JSONValue { totals.map { .integer($0[keyPath: value]) } ?? .null }
        let losses = rows.map { row in
            JSONValue.object([
                "type": .string(row.place.type.rawValue), "vhost": .string(row.place.vhost),
                "name": .string(row.place.name), "lost": .integer(row.count), "how": .string(row.how),
            ])
        }
        return .object([
            "seconds": figure(\.seconds), "published": figure(\.published), "finished": figure(\.finished),
            "waiting": figure(\.waiting), "removed": figure(\.removed), "lost": figure(\.lost),
            "unaccounted": figure(\.unaccounted), "losses": .array(losses),
            "queues_not_counted": .integer(uncountedQueues),
        ])
    }
}
