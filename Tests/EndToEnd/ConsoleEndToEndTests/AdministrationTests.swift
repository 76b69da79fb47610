import Foundation
import Testing
import WarrenAMQPClient
import WarrenConsoleKit
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenAdminPanels
@testable import WarrenConsoleApp
@testable import WarrenMonitor

@Suite("users, vhosts and definitions", .integration, .ownThread)
struct AdministrationTests {
    @Test("a user that is set up by keys may do over AMQP what the console says, also after an export and an import")
    func setUpAndRestore() async throws {
        let broker = try await TestBroker.rabbitMQ(try #require(RabbitMQRelease.available.last))
        let address = try #require(broker.managementURL)
        let uri = try AMQPURI(broker.uri)
        let headless = try HeadlessConsole(address, mover: MessageMover { () in [uri] })
        let shop = Shop(headless: headless, address: address, port: broker.amqpPort)
        do {
            try await shop.setUp()
            let computed = try await shop.computedRights()
            #expect(computed.contains("queue app.jobs consume") && !computed.contains("queue billing consume"))
            #expect(try shop.realRights() == computed)
            try await shop.exportDeleteAndImport()
            #expect(try shop.realRights() == computed)
        } catch {
            await headless.close()
            throw error
        }
        await headless.close()
    }
}

/// The vhost "shop" with its user "app".
private struct Shop {
    let headless: HeadlessConsole
    let address: String
    let port: Int

    private static let queues = ["app.jobs", "billing", "shared.news"]
    private static let exchanges = ["app.x", "events", "secret"]

    /// Types into the fields of the form that a key opens, one after the other, and sends it.
    private func fill(_ key: Key, _ texts: [String]) async throws {
        await headless.press([key] + texts.flatMap { $0.map(Key.character) + [.tab] }.dropLast())
        try await headless.answer { _ in .enter }
        try #require(headless.statusAfterKey?.outcome == .accepted, "\(headless.state.render().text)")
    }

    private func select(_ name: String, in panel: String) async throws {
        await headless.run(panel)
        try await headless.press("j", until: "the row \(name)") { $0.list.selection?.name == name }
    }

    func setUp() async throws {
        await headless.run("vhosts")
        try await headless.wait(for: "the vhosts") { !$0.list.rows.isEmpty }
        try await fill("c", ["shop", "the web shop"])
        let url = try EndpointURL(address)
        let endpoint = try RemoteEndpoint(url, credentials: Credentials(for: url, environment: [:]), limits: .patient)
        for name in Self.queues {
            try await endpoint.declareQueue(vhost: "shop", name: name, settings: QueueSettings())
        }
        for name in Self.exchanges {
            try await endpoint.declareExchange(vhost: "shop", name: name, settings: ExchangeSettings(type: "topic"))
        }
        await endpoint.shutdown()
        await headless.run("users")
        try await fill("c", ["app", "s3cret", "s3cret"])
        try await headless.wait(for: "the new user") { $0.monitor.user(named: "app") != nil }
        await headless.run("users app")
        // Only the tags change: the password must still work afterwards.
        try await fill("e", ["", "", "", "monitoring"])
        await headless.press(["@"])
        try await headless.press(.right, until: "the column shop") { $0.selectedMatrixVhost == "shop" }
        try await fill("c", [#"^app\."#, #"^app\.|^events$|^amq\.default$"#, #"^(app|shared)\."#])
    }

    /// What the open cell says, in the words of the script.
    func computedRights() async throws -> Set<String> {
        await headless.press([.enter])
        try await headless.wait(for: "the rights") { $0.monitor.detail.value?.rights.isEmpty == false }
        let rights = (headless.state.monitor.detail.value?.rights ?? []).filter { !$0.name.hasPrefix("amq.") }
        return Set(
            rights.flatMap { object in
                object.answers.filter { $0.value == .yes }.map {
                    "\(object.isQueue ? "queue" : "exchange") \(object.name) \($0.key)"
                }
            })
    }

    func realRights() throws -> Set<String> {
        let objects = Self.queues.map { "queue:\($0)" } + (Self.exchanges + [""]).map { "exchange:\($0):topic" }
        let uri = "amqp://app:s3cret@127.0.0.1:\(port)/shop"
        let output = try WarrenTestSupport.Command.output(
            [Repository.python, Repository.script("rights.py"), uri, "app.x", "app.jobs"] + objects)
        return Set(output.split(separator: "\n").map(String.init))
    }

    func exportDeleteAndImport() async throws {
        let folder = try TemporaryFolder()
        let file = folder.path + "/shop.json"
        func diff() throws -> WarrenTestSupport.Command {
            try WarrenTestSupport.Command.run([Repository.warren, "definitions", "diff", "--connect", address, file])
        }
        await headless.run("definitions")
        try await fill(.control("e"), [file])
        #expect(try FileManager.default.attributesOfItem(atPath: file)[.posixPermissions] as? Int == 0o600)
        try await select("shop", in: "vhosts")
        await headless.press([.control("d"), .tab] + "shop".map(Key.character))
        try await headless.answer { _ in .enter }
        await headless.run("delete-user app")
        await headless.press([.tab])
        try await headless.answer { _ in .enter }
        let before = try diff()
        #expect(before.status == 1 && before.output.contains("+ queue billing in shop"), "\(before.errors)")
        #expect(before.output.contains("+ user app"))
        await headless.run("definitions")
        try await fill("O", [file])
        await headless.press(["A", .tab])
        try await headless.answer { _ in .enter }
        let after = try diff()
        #expect(after.status == 0 && after.output.hasPrefix("No differences"), "\(after.output)")
        try importByScript(in: folder.path)
        withExtendedLifetime(folder) {}
    }

    /// A script needs the name of a locked context, and its import is in the action log.
    private func importByScript(in folder: String) throws {
        try FileManager.default.createDirectory(atPath: folder + "/warren", withIntermediateDirectories: true)
        try Data("contexts: {live: {url: '\(address)', locked: true}}".utf8).write(
            to: URL(filePath: folder + "/warren/config.yaml"))
        try Data(#"{"queues": [{"vhost": "shop", "name": "scripted", "durable": true}]}"#.utf8).write(
            to: URL(filePath: folder + "/one.json"))
        let command = [Repository.warren, "definitions", "import", "--context", "live", "--yes", folder + "/one.json"]
        let environment = ["XDG_CONFIG_HOME": folder, "XDG_STATE_HOME": folder]
        let refused = try WarrenTestSupport.Command.run(command, environment: environment)
        #expect(refused.status == 77 && refused.errors.contains("live is locked; add --unlock live"))
        #expect(
            try WarrenTestSupport.Command.output(command + ["--unlock", "live"], environment: environment).contains(
                "Imported."))
        let log = try String(contentsOfFile: folder + "/warren/actions.jsonl", encoding: .utf8).split(separator: "\n")
        #expect(log.count == 2 && log.last?.contains(#""outcome":"accepted""#) == true)
    }
}
