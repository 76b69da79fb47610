import Testing

@testable import WarrenAuth

@Suite("File descriptors")
struct OpenFilesTests {
    @Test("connections leave some free, whatever the limit")
    func reserve() {
        for (limit, reserve) in [(16, 8), (256, 128), (1_024, 128), (65_536, 4_096)] {
            #expect(OpenFiles.reserve(of: numericCast(limit)) == numericCast(reserve))
        }
        #expect(OpenFiles.hasRoom(for: 3))
        #expect(!OpenFiles.hasRoom(for: .max))
    }
}
