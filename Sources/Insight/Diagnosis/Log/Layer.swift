/// The role that a rule plays in the diagnosis.
enum Layer: Hashable, Sendable {
    /// The broker itself reports that something is down or blocked.
    case state
    /// The rule decides from what can be observed whether there is a problem.
    case symptom(Symptom)
    /// The rule explains a symptom and suggests a remedy. It starts from the symptom's evidence, so it finds nothing
    /// unless there is a symptom.
    case cause
}

/// The ways in which trouble shows, regardless of cause. Each has a folder in `Symptoms`, with a rule for each kind of
/// object that can show it.
enum Symptom: CaseIterable, Sendable {
    /// Work waits and is not being finished.
    case waiting
    /// Work is done again and again.
    case repeating
    /// Messages disappear.
    case disappearing
    /// Something grows towards a limit.
    case nearingLimit
    /// Clients are refused or held back.
    case heldBack
    /// A steady flow has stopped.
    case stopped
}

/// The general symptoms that the last evaluations have found, including those that a cause explains. A symptom belongs
/// to its queue, so it lasts while its causes and its clients change.
struct SymptomMemory: Sendable {
    private var sightings: [Problem.Key: (evidence: any Cause, at: Seconds)] = [:]

    /// The most recent evidence of one type of symptom on an object; nil if none is remembered.
    subscript<Found: ProblemRule>(type: Found.Type, of subject: BrokerObject) -> Found? {
        sightings[Problem.Key(kind: Found.kind, subject: subject)]?.evidence as? Found
    }

    /// Remembers the general symptoms among the detections, and forgets those not seen within the clearing time.
    mutating func update(with detections: [Detection], _ facts: Facts) {
        sightings = sightings.filter { facts.now - $0.value.at <= facts.clearingTime }
        for detection in detections where detection.key.kind.isGeneral {
            sightings[detection.key] = (detection.cause, facts.now)
        }
    }
}
