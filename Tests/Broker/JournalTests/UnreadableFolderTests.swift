import Foundation
import Testing

@testable import WarrenJournal

@Suite("Folders that cannot be read")
struct UnreadableFolderTests {
    // Only Linux has such a folder.
    #if os(Linux)
        @Test("an error while a folder is listed is reported, and not taken for the end of the list")
        func listing() throws {
            var process = pid_t()
            let name = strdup("true")
            defer { free(name) }
            try #require(posix_spawnp(&process, "true", nil, nil, [name, nil], nil) == 0)
            defer { waitpid(process, nil, 0) }
            // The process has ended, but its parent has not been told: its folder "net" can be opened and not listed.
            var end = siginfo_t()
            try #require(waitid(P_PID, id_t(process), &end, WEXITED | WNOWAIT) == 0)
            let error = #expect(throws: StorageError.self) { try DataDirectory.segments(in: "/proc/\(process)/net") }
            #expect(error?.description.contains("could not be listed: Invalid argument.") == true)
        }
    #endif

    @Test("a node whose count of starts cannot be looked at does not begin to count anew")
    func countOfStarts() throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "warren-count-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let directory = try DataDirectory(path: folder, isMember: true)
        // A link to itself.
        try FileManager.default.createSymbolicLink(atPath: folder + "/incarnation", withDestinationPath: "incarnation")
        #expect(throws: StorageError.self) { try directory.raiseIncarnation() }
    }
}
