import Foundation
import Testing
import WarrenConfig
import WarrenFiles
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenDiagnosis
@testable import WarrenMessagesModel
@testable import WarrenRecording

/// Each test gets a copy of the files that Warren 0.6.0 has written with `write_state.py`.
@Suite("the files of an earlier and of a later release") final class StoredStateTests {
    private let folder = FileManager.default.temporaryDirectory.appending(path: "warren-\(UUID())")
    private var state: URL { folder.appending(path: "warren") }
    private var recording: String { folder.appending(path: "recording.jsonl.gz").path() }
    private var history: BrokerHistory { BrokerHistory(of: "shop", in: state, user: "guest") }
    private var preferences: PreferencesFile {
        PreferencesFile(beside: ActionLog(file: state.appending(path: "actions.jsonl")))
    }

    init() throws {
        let fixture = Repository.root.appending(path: "Tests/EndToEnd/Integration/olddata/0.6.0")
        try FileManager.default.copyItem(at: fixture, to: folder)
    }

    deinit { try? FileManager.default.removeItem(at: folder) }

    private func lines(of path: String) throws -> [Data] {
        var lines: [Data] = []
        #expect(try Recording.readLines(path) { line, _ in lines.append(line) } == false)
        return lines
    }

    /// The paths of the values in `stored` that are missing or different in `read`.
    private func losses(from stored: JSONValue, in read: JSONValue?, at path: String) -> [String] {
        switch (stored, read) {
        case (.object(let fields), .object(let readFields)):
            return fields.flatMap { losses(from: $0.value, in: readFields[$0.key], at: "\(path).\($0.key)") }
        // Swift writes a set, or a dictionary whose keys are no texts, as a list in any order.
        case (.array(let items), .array(let readItems)) where items.count == readItems.count:
            return zip(items, readItems).flatMap { item, readItem in
                let isElsewhere = readItems.contains { losses(from: item, in: $0, at: path).isEmpty }
                return isElsewhere ? [] : losses(from: item, in: readItem, at: path)
            }
        default: return stored == read ? [] : [path]
        }
    }

    /// Expects that each line is written again with all that it had, so that no stored property is renamed or dropped.
    private func expectWhole<Value: Codable>(_ lines: some Collection<Data>, as type: Value.Type) throws {
        var lostPaths: Set<String> = []
        for line in lines {
            let read = try JSONValue(encoding: JSONDecoder().decode(type, from: line))
            lostPaths.formUnion(losses(from: try JSONDecoder().decode(JSONValue.self, from: line), in: read, at: ""))
        }
        #expect(!lines.isEmpty && lostPaths.isEmpty, "lost: \(lostPaths.sorted())")
    }

    private func replace(_ old: String, with new: String, in path: String) throws {
        let text = try lines(of: path).map { String(decoding: $0, as: UTF8.self) + "\n" }.joined()
        try #require(text.contains(old))
        try text.replacing(old, with: new).write(toFile: path, atomically: true, encoding: .utf8)
    }

    @Test("a recording of 0.6 has its problems, queues and events, and every stored value is read")
    func oldRecording() throws {
        let read = try Recording(path: recording)
        let last = try #require(read.past.moments.last)
        #expect(read.broker == "shop" && !read.isCutOff)
        #expect(Set(last.state.problems.open.map(\.kind)).isSuperset(of: [.waitLimitExceeded, .unroutable]))
        #expect(last.queues.contains { $0.shape.queue.name == "orders" })
        #expect(read.events.contains { $0.subject == "warren3@localhost" && $0.text == "crashed" })
        try expectWhole(lines(of: recording).dropFirst(), as: RecordingLine.self)
    }

    @Test("a history of 0.6 has its moments, its events and what the last run knew")
    func oldHistory() throws {
        let segment = try #require(history.segments.first)
        #expect(!Recording.readableMoments(at: segment.path).isEmpty)
        #expect(history.eventFiles.flatMap(\.lines).contains { $0.event.text == "crashed" })
        #expect(history.knowledge()?.problems.contains { $0.kind == .waitLimitExceeded } == true)
        try expectWhole(lines(of: segment.path).dropFirst(), as: RecordingLine.self)
        try expectWhole(lines(of: history.knowledgePath).dropFirst(), as: RecordingLine.self)
        try expectWhole(history.eventFiles.flatMap { try lines(of: $0.path) }, as: EventFile.Line.self)
    }

    @Test("the action log, the contexts, the keys, the preferences and the mutes of 0.6 are read")
    func oldSettings() throws {
        try expectWhole(lines(of: state.appending(path: "actions.jsonl").path()), as: ActionRecord.self)
        let environment = ["XDG_CONFIG_HOME": folder.path()]
        let shop = try ContextFile.load(path: nil, environment: environment).context(named: "shop")
        #expect(shop.urls.count == 3 && shop.refresh == .seconds(1) && shop.patience == 30)
        #expect(
            shop.lossyQueues == ["prices", "metrics.*"] && shop.maxWaits.count == 1 && shop.acceptedRisks.count == 1)
        #expect(try KeyMap.load(path: nil, environment: environment).keys(of: .purgeQueue) == ["X"])
        let saved = try preferences.load()
        #expect(saved.theme == "light" && saved.mutes?["shop"]?.all.map(\.key.kind) == [.waitLimitExceeded])
        try expectWhole([Data(contentsOf: preferences.file)], as: Preferences.self)
    }

    @Test("saved messages of 0.6 are written again byte for byte")
    func oldMessages() throws {
        let path = folder.appending(path: "saved.jsonl").path()
        let reader = try MessageFileReader(path: path)
        let writer = try MessageFileWriter(path: path + ".again", mayExist: false)
        while let message = try reader.next() { try writer.append([message]) }
        #expect(reader.line == 3 && FileManager.default.contentsEqual(atPath: path, andPath: writer.path))
    }

    @Test("a recording plays without a problem, an event or a remedy of an unknown kind")
    func laterRecording() throws {
        let before = try Recording(path: recording)
        try replace("wait-limit-exceeded", with: "from-the-future", in: recording)
        try replace(#""kind":"console""#, with: #""kind":"future""#, in: recording)
        try replace(#""action":"bind""#, with: #""action":"future""#, in: recording)
        let read = try Recording(path: recording)
        let kinds = try #require(read.past.moments.last).state.problems.open.map(\.kind)
        #expect(read.past.moments.count == before.past.moments.count)
        #expect(kinds.contains(.unroutable) && !kinds.contains(.waitLimitExceeded))
        #expect(read.events == before.events.filter { $0.kind != .console })
    }

    @Test("knowledge with an unknown problem is used, and is kept under another name before it is replaced")
    func laterKnowledge() throws {
        history.setUnknownKnowledgeAside()
        try replace("wait-limit-exceeded", with: "from-the-future", in: history.knowledgePath)
        #expect(history.knowledge()?.problems.map(\.kind) == [.unroutable])
        history.setUnknownKnowledgeAside()
        let names = try FileManager.default.contentsOfDirectory(atPath: history.directory)
        #expect(names.filter { $0.hasPrefix("known-") }.map { $0.contains(".unread-") } == [true])
    }

    @Test("a change of the preferences keeps the entries, fields and mutes that are not known")
    func laterPreferences() throws {
        let future = #"{"key": {"kind": "from-the-future"}, "reason": "kept"}"#
        try replace(#""all" : ["#, with: #""layout" : "wide", "all" : [\#(future),"#, in: preferences.file.path())
        try replace(#""size" :"#, with: #""by" : "ops", "size" :"#, in: preferences.file.path())
        try replace(#""orders" : {"#, with: #""orders" : {"later" : 7,"#, in: preferences.file.path())
        let old = try preferences.load()
        var new = old
        new.orders["queues"] = Preferences.Order(by: "name", descending: true)
        try preferences.save(changesFrom: old, to: new)
        #expect(try preferences.load() == new && TextFile.read(preferences.file.path()).contains("ops"))

        var unmuted = new
        unmuted.mutes?["shop"] = Mutes()
        try preferences.save(changesFrom: new, to: unmuted)
        let text = try TextFile.read(preferences.file.path())
        #expect(try preferences.load() == unmuted && unmuted.theme == "light")
        #expect(["from-the-future", "kept", "wide", "later"].allSatisfy(text.contains) && !text.contains("ops"))
    }

    @Test("preferences that cannot be read are never overwritten, and the error names the line")
    func damagedPreferences() throws {
        try replace(#""theme" :"#, with: #""theme""#, in: preferences.file.path())
        let damaged = try Data(contentsOf: preferences.file)
        let error = #expect(throws: FileError.self) {
            try preferences.save(changesFrom: Preferences(), to: Preferences(theme: "mono"))
        }
        #expect(try error?.line != nil && Data(contentsOf: preferences.file) == damaged)
    }
}
