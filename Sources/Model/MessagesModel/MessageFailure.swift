import Foundation
import WarrenAMQP
import WarrenManagementModel
package import WarrenTopology

/// Where and why a message failed. The browser's list, its filter, its groups and sending back all use this definition.
package struct MessageFailure: Hashable, Sendable {
    /// Where a message was when it failed.
    package enum Origin: Hashable, Sendable {
        /// `vhost` is nil if the source of the name gives none.
        case queue(String, vhost: String? = nil)
        /// The queue that the message reached through its `exchange` with its `key`.
        case routed
    }

    /// The reason of a message that a framework has moved to an error queue.
    static let frameworkReason = "failed"

    /// One of ``MessageSelection/reasons``.
    package var reason: String?
    /// Never empty. There are several if several frameworks have left their headers.
    package var origins: [Origin]
    /// The exchange through which it had reached its origin; nil if that was not recorded.
    package var exchange: String?
    /// The routing key first, and then those of `CC`; empty if they were not recorded.
    package var keys: [RoutingKey] = []

    /// The name of its origin; where only the route is known, "exchange/key".
    package var originName: String {
        if case .queue(let name, _) = origins[0] { return name }
        let key = String(decoding: keys.first ?? [], as: UTF8.self)
        return exchange?.isEmpty == false ? "\(exchange ?? "")/\(key)" : key
    }
}

/// The headers that a framework adds when it moves a message to an error queue. Any publisher can write them.
private struct Framework: Sendable {
    var origin: String
    var read: @Sendable (String) -> MessageFailure.Origin? = { .queue($0) }
    var error: String

    static let all = [
        // MassTransit, "Exceptions": error pipe; the constants are in `MessageHeaders`.
        Framework(origin: "MT-Fault-InputAddress", read: queue(atAddress:), error: "MT-Fault-Message"),
        // NServiceBus, "Message Headers": error forwarding headers.
        Framework(origin: "NServiceBus.FailedQ", error: "NServiceBus.ExceptionInfo.Message"),
        // Rebus, `Rebus.Messages.Headers`: `SourceQueue` and `ErrorDetails`.
        Framework(origin: "rbs2-source-queue", error: "rbs2-error-details"),
        // Spring AMQP, `RepublishMessageRecoverer`. The key is in `springKey`.
        Framework(origin: springExchange, read: { _ in .routed }, error: "x-exception-message"),
    ]
    static let (springExchange, springKey) = ("x-original-exchange", "x-original-routingKey")

    /// Reads `rabbitmq://host/vhost/name` or `rabbitmq://host/name`. The name is that of the endpoint's exchange, and
    /// also of its queue unless the parameter `queue` names another.
    @Sendable private static func queue(atAddress address: String) -> MessageFailure.Origin? {
        guard let url = URLComponents(string: address) else { return nil }
        let path = url.percentEncodedPath.split(separator: "/").compactMap { String($0).removingPercentEncoding }
        guard let last = path.last, path.count <= 2 else { return nil }
        return .queue(url.queryItems?.first { $0.name == "queue" }?.value ?? last, vhost: path.dropLast().first)
    }
}

extension ReadMessage {
    /// Nil if the message shows no failure. Otherwise the first of these that it has:
    ///
    /// 1. The latest death in which a consumer failed: a rejection, or the delivery limit.
    /// 2. The headers of a framework. Its delayed retries leave deaths by expiry, which are not the failure.
    /// 3. The latest death.
    package var failure: MessageFailure? {
        guard let headers = properties.headers else { return nil }
        let deaths = deaths.filter { $0.queue != nil }
        if let death = deaths.first(where: { $0.reason == "rejected" || $0.reason == "delivery_limit" }) {
            return MessageFailure(death)
        }
        let origins = Framework.all.compactMap { framework in
            // An address that cannot be read names no queue, so the message stays.
            headers[framework.origin]?.text.map { framework.read($0) ?? .queue($0) }
        }
        guard origins.isEmpty else {
            return MessageFailure(
                reason: MessageFailure.frameworkReason, origins: origins,
                exchange: headers[Framework.springExchange]?.text,
                keys: headers[Framework.springKey]?.bytes.map { [$0] } ?? [])
        }
        if let death = deaths.first { return MessageFailure(death) }
        return ["x-last-death-", "x-first-death-"].lazy.compactMap { prefix in
            headers[prefix + "queue"]?.text.map {
                MessageFailure(reason: headers[prefix + "reason"]?.text, origins: [.queue($0)])
            }
        }.first
    }

    /// The first line of the error that an application or a framework has noted in a header.
    package var error: String? {
        let names = ["error", "x-error"] + Framework.all.map(\.error)
        guard let text = names.lazy.compactMap({ properties.headers?[$0]?.text }).first else { return nil }
        let line = text.prefix { !$0.isNewline }
        // Rebus begins with a count and a time, which would put each message into a group of its own.
        guard line.contains(" unhandled exception"), let type = line.firstRange(of: /[\w.]+Exception:/) else {
            return String(line)
        }
        return String(line[type.lowerBound...])
    }
}

extension MessageFailure {
    fileprivate init(_ death: ReadMessage.Death) {
        self.init(
            reason: death.reason, origins: [.queue(death.queue ?? "")], exchange: death.exchange, keys: death.keys)
    }
}
