import Foundation
import Testing
import WarrenAdminPanels
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenAudit
@testable import WarrenClusterPanels
@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenOverviewPanels

/// Shovels, federation links and features, trimmed from answers of RabbitMQ 4.3.6 and 4.0.5.
extension Fixture {
    static let rabbitMQ43 = EndpointCapabilities(product: .rabbitMQ, version: "4.3.6", hasPolicies: true)

    /// Reads a JSON array; a mistake in it fails the test.
    static func decoded<Item: Decodable>(_ json: String) -> [Item] {
        do {
            return try JSONDecoder().decode([Item].self, from: Data(json.utf8))
        } catch {
            Issue.record(error)
            return []
        }
    }

    static let shovels = ShovelInfo.list(
        reports: decoded(
            #"""
            [{"node":"rabbit@mq-1","timestamp":"2026-12-26 4:50:18","name":"archive","vhost":"/","type":"dynamic",
              "pending":0,"forwarded":25,"remaining":"unlimited","state":"running","src_uri":"amqp://",
              "dest_uri":"amqp://mq-b/","src_queue":"mail","dest_queue":"archive"},
             {"node":"rabbit@mq-1","timestamp":"2026-12-26 4:50:18","name":"refused","vhost":"/","type":"dynamic",
              "state":"terminated","reason":"\"failed to connect to destination\""},
             {"node":"rabbit@mq-1","name":"static","type":"static","state":"running","src_queue":"in"},
             {"node":"rabbit@mq-2","name":"static","type":"static","state":"starting"}]
            """#),
        parameters: ["archive", "refused", "silent"].map { name in
            ParameterInfo(
                vhost: "/", component: "shovel", name: name,
                value: [
                    "src-uri": "amqp://", "src-queue": "mail", "dest-uri": ["amqp://bob:s3cret@mq-b/"],
                    "dest-queue": "archive",
                ])
        })

    static let federationLinks: [FederationLink] = decoded(
        #"""
        [{"node":"rabbit@mq-1","exchange":"orders","upstream_exchange":"orders","type":"exchange","vhost":"/",
          "upstream":"gone","id":"b7df117f","status":"error","error":"econnrefused","uri":"amqp://mq-c/"},
         {"node":"rabbit@mq-1","queue":"mail","upstream_queue":"mail","type":"queue","vhost":"/","upstream":"up",
          "id":"17164e27","status":"running","uri":"amqp://mq-b/","local_channel":{"name":"<rabbit@mq-1.1.2386.0> (1)",
          "messages_unconfirmed":0,"message_stats":{"publish":12,"publish_details":{"rate":2.4}}}}]
        """#)

    static let featureFlags: [FeatureFlag] = decoded(
        #"""
        [{"name":"detailed_queues_endpoint","state":"disabled","stability":"stable","provided_by":"rabbitmq_management"},
         {"name":"khepri_db","desc":"New Raft-based metadata store.","state":"disabled","stability":"experimental"},
         {"name":"quorum_queue","state":"enabled","stability":"required","provided_by":"rabbit"}]
        """#)

    static func addPlugins(to monitor: inout MonitorState) {
        monitor[AuditResults.list] = Sample(value: audit, sampledAt: .seconds(60))
        monitor[.shovels] = Sample(value: shovels, sampledAt: .seconds(60))
        monitor[.federationLinks] = Sample(value: federationLinks, sampledAt: .seconds(60))
        monitor[UpgradePanel.list] = Sample(value: upgrade, sampledAt: .seconds(60))
    }

    static let upgrade: [UpgradeResults] = {
        var survey = BrokerSnapshot(
            source: "http://mq.example:15672", broker: EndpointCapabilities(product: .rabbitMQ, version: "3.13.7"))
        survey.queues = decoded(
            """
            [{"vhost": "/", "name": "billing.invoice-generation", "durable": true, "policy": "ha-billing"},
             {"vhost": "/", "name": "orders", "type": "quorum", "durable": true}]
            """)
        survey.policies = [
            PolicyInfo(vhost: "/", name: "ha-billing", pattern: "^billing", definition: ["ha-mode": "all"])
        ]
        do {
            var snapshot = try UpgradeSnapshot(survey)
            snapshot.flags = featureFlags
            snapshot.connections = decoded(
                """
                [{"name": "10.0.4.7:51234 -> 10.0.0.1:5672", "protocol": "AMQP 0-9-1", "frame_max": 4096, "user": "web",
                  "peer_host": "10.0.4.7", "client_properties": {"connection_name": "storefront"}}]
                """)
            return try snapshot.goals.map { UpgradeResults(try UpgradeChecklist(snapshot, goal: $0)) }
        } catch {
            Issue.record(error)
            return []
        }
    }()
}

extension ConsoleState {
    /// The screen as one line with single spaces, so that a sentence is found wherever it wraps.
    var flowingText: String { lines.joined(separator: " ").split(separator: " ").joined(separator: " ") }
}

extension ActionCheck {
    /// The first item of each panel can be restarted or enabled.
    mutating func checkPlugins() {
        let expected: [Action: ConsoleOrder] = [
            .restartShovel: .restartShovel(ObjectID(vhost: "/", name: "archive")),
            .restartLink: .restartLink(ObjectID(vhost: "/", name: "queue mail from up")),
            .fixForUpgrade: .enableFlag("detailed_queues_endpoint"),
        ]
        let asked = press(after: action == .fixForUpgrade ? ["j"] : []).compactMap {
            if case .reread(_, let consoleOrder) = $0 { consoleOrder } else { nil }
        }
        #expect(asked == [expected[action]])
    }
}
