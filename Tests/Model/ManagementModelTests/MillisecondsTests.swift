import Foundation
import Testing
import WarrenManagementModel

@Suite("milliseconds")
struct MillisecondsTests {
    @Test("they are plain numbers in JSON, as in the recordings of earlier versions")
    func json() throws {
        let times = try JSONDecoder().decode([Milliseconds].self, from: Data("[1500,0.25]".utf8))
        #expect(times == [Milliseconds(seconds: 1.5), Milliseconds(.microseconds(250))])
        #expect(String(decoding: try JSONEncoder().encode(times), as: UTF8.self) == "[1500,0.25]")
    }

    @Test("the time between two moments that never were is neither short nor long")
    func undefined() {
        let never = -Milliseconds.infinity
        let between = never - never
        #expect([between < 1, between <= 1, between > 1, between >= 1] == [false, false, false, false])
    }
}
