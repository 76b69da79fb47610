import Testing
import WarrenDiagnosis
import WarrenManagementModel

@testable import WarrenMonitor

@Suite struct SurveyTests {
    private var survey = Survey(DiagnosisOptions())

    /// How often a list is read in ten minutes of rounds that are five seconds apart.
    private mutating func count(_ source: Source, replyTime: Duration = .zero, isAbsent: Bool = false) -> Int {
        stride(from: 60, to: 660, by: 5).count { seconds in
            guard survey.due(at: .seconds(seconds), tick: .seconds(5)).contains(source) else { return false }
            survey.note(source, readAt: .seconds(seconds))
            survey.finish(Survey.Round(replyTimes: [source: replyTime], absent: isAbsent ? [source] : []))
            return true
        }
    }

    @Test("a list is read less often the longer it takes, and seldom if the broker does not have it")
    mutating func pace() {
        let counts = [
            count(.channels), count(.exchanges, replyTime: .milliseconds(400)), count(.shovels, isAbsent: true),
        ]
        #expect(counts == [60, 10, 2])
    }

    @Test("a list that a panel has just read is not read again")
    mutating func shared() {
        survey.note(.queues, readAt: .seconds(60))
        let due = survey.due(at: .seconds(65), tick: .seconds(5))
        #expect(!due.contains(.queues) && due.contains(.channels))
    }

    @Test("one round reads the history of at most 40 queues, in the order of their urgency")
    mutating func budget() {
        let wanted = (0..<900).map { Request.queue(QueueID(vhost: "/", name: "q\($0)")) }
        _ = survey.plan(wanted)
        #expect(survey.requests == Array(wanted.prefix(40)))
    }
}
