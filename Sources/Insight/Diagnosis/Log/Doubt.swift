/// An object that looks suspicious to a rule, which needs more readings of some lists to decide.
///
/// On a busy broker a list may be read only once a minute. The lists that a doubt names are read more often, and
/// `warren check` waits for their second reading. An object that is still in doubt at the end is reported as not
/// checked.
struct Doubt {
    let subject: BrokerObject
    let lists: [Source]
    /// For how long the lists must be read before waiting is pointless. By default, two readings are enough.
    var minSpan: Seconds = 0

    /// Collects the doubts of all rules. A doubt is left out if its problem is already open, or if a list that it needs
    /// cannot be read. There are doubts only shortly after the start, because later there is enough history to decide.
    static func all(_ facts: Facts) -> [Doubt] {
        guard facts.observedFor < facts.periods.trend else { return [] }
        return Problem.Kind.allCases.filter(facts.canApply).flatMap { kind in
            kind.rule.doubts(in: facts).filter { doubt in
                doubt.lists.allSatisfy(facts.has) && !facts.isOpen(kind, doubt.subject)
            }
        }
    }

    /// Whether one of its lists has not been read for long enough yet.
    func awaitsReadings(_ observed: Observations) -> Bool { lists.contains { observed.readingSpan(of: $0) <= minSpan } }
}
