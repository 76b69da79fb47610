import Foundation
import Testing
import WarrenConsoleKit
import WarrenManagementClient
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenConsoleApp

/// Shovels, federation links, flags and deprecated features by keys, checked with `curl`.
@Suite("the panels of RabbitMQ's plugins and features", .integration, .ownThread, .serialized)
struct PluginPanelsTests {
    private static let flag = "track_qq_members_uids"

    @Test("on a RabbitMQ", arguments: RabbitMQRelease.available(.v4_3))
    func rabbitMQ(_ release: RabbitMQRelease) async throws {
        let folder = try TemporaryFolder()
        try "[{rabbit, [{forced_feature_flags_on_init, {rel, [], [\(Self.flag)]}}]}].\n"
            .write(toFile: folder.path + "/advanced.config", atomically: true, encoding: .utf8)
        let broker = try await TestBroker.rabbitMQ(
            release, plugins: ["rabbitmq_shovel_management", "rabbitmq_federation_management"], data: folder.path)
        defer { withExtendedLifetime(folder) { broker.stop() } }
        let api = API(url: try #require(broker.managementURL))
        let uri = broker.uri
        let headless = try HeadlessConsole(api.url, mover: ShovelMover(endpoints: []))
        do {
            try await restartShovel(headless, api, uri)
            try await restartLink(headless, api, uri)
            try await enableFlag(headless, api)

        } catch {
            Issue.record(error)
        }
        await headless.close()
    }

    private func restartShovel(_ headless: HeadlessConsole, _ api: API, _ uri: String) async throws {
        try api.put(
            "parameters/shovel/%2F/s",
            #"{"value":{"src-uri":"\#(uri)","src-queue":"from","dest-uri":"amqp://","dest-queue":"to"}}"#)
        try await restart(in: .shovels, headless, api)
        try Clients.publish(3, to: "from", at: uri)
        try await eventually("the moved messages") { try Clients.look(at: "to", at: uri).ready == 3 ? true : nil }
        try api.call("DELETE", "parameters/shovel/%2F/s")
        try await eventually("the end of the shovel") { try api.connections().isEmpty ? true : nil }
    }

    private func restartLink(_ headless: HeadlessConsole, _ api: API, _ uri: String) async throws {
        try api.put("parameters/federation-upstream/%2F/up", #"{"value":{"uri":"\#(uri)","queue":"from"}}"#)
        try api.put("policies/%2F/fed", #"{"pattern":"^to$","definition":{"federation-upstream":"up"}}"#)
        try await restart(in: .federationLinks, headless, api)
    }

    /// Restarts the only row of a panel, and waits until its two connections are replaced by new ones.
    private func restart(in panel: PanelID, _ headless: HeadlessConsole, _ api: API) async throws {
        let before = try await eventually("two connections") {
            let names = try api.connections()
            return names.count == 2 ? names : nil
        }
        await headless.run(panel.name)
        try await headless.wait(for: "a running row") { $0.panel == panel && $0.list.selectedRow?.isProblem == false }
        await headless.press([.enter])
        #expect(!headless.state.render().text.contains("guest:guest"))
        try await confirm("r", headless)
        try await eventually("two new connections") {
            let names = try api.connections()
            return names.count == 2 && names.isDisjoint(with: before) ? true : nil
        }
    }

    private func enableFlag(_ headless: HeadlessConsole, _ api: API) async throws {
        #expect(try api.call("GET", "feature-flags").contains(#""state":"disabled""#))
        await headless.run("upgrade")
        try await headless.wait(for: "the disabled flag") { $0.list.rows.contains { $0.ref.name == Self.flag } }
        await headless.press(["g"])
        try await confirm("r", headless)
        #expect(try !api.call("GET", "feature-flags").contains(#""state":"disabled""#))
    }

    private func confirm(_ key: Key, _ headless: HeadlessConsole) async throws {
        await headless.press([key, .tab])
        try await headless.answer { _ in .enter }
        let why = headless.failedReading?.message ?? ""
        try #require(headless.statusAfterKey?.outcome == .accepted, "\(why)\n\(headless.state.render().text)")
    }
}

/// The management API, called by another program than the console.
private struct API {
    let url: String

    @discardableResult
    func call(_ method: String, _ path: String, _ options: [String] = []) throws -> String {
        try WarrenTestSupport.Command.output(
            ["curl", "-sSf", "--noproxy", "*", "-u", "guest:guest", "-X", method, "\(url)/api/\(path)"] + options)
    }

    func put(_ path: String, _ body: String) throws {
        try call("PUT", path, ["-H", "content-type: application/json", "-d", body])
    }

    /// The names of the open connections. Without statistics the list is current.
    func connections() throws -> Set<String> {
        let json = try call("GET", "connections?disable_stats=true")
        return Set(try JSONDecoder().decode([ConnectionInfo].self, from: Data(json.utf8)).map(\.name))
    }
}
