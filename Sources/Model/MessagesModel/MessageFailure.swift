import Foundation
import WarrenAMQP
import WarrenManagementModel
package import WarrenTopology

/// Where and why a message failed. The message browser uses this to list, filter and group messages, and to send them
/// back to where they failed.
package struct MessageFailure: Hashable, Sendable {
    /// Where a message was when it failed.
    package enum Origin: Hashable, Sendable {
        /// A queue that is known by name. `vhost` is nil if the message does not record it.
        case queue(String, vhost: String? = nil)
        /// A queue that is known only by the route that led to it: ``MessageFailure/exchange`` and
        /// ``MessageFailure/keys``.
        case routed
    }

    /// The ``reason`` for a message that an application framework, rather than the broker, has moved to an error queue.
    static let frameworkReason = "failed"

    /// One of ``MessageSelection/reasons``.
    package var reason: String?
    /// Where it failed. There is at least one origin, and more if several frameworks have left their headers.
    package var origins: [Origin]
    /// The exchange that delivered the message to the queue in which it failed; nil if that was not recorded.
    package var exchange: String?
    /// The routing key first, and then those of `CC`; empty if they were not recorded.
    package var keys: [RoutingKey] = []

    /// The name of the queue that is its first origin. If only the route is known, this is "exchange/key", or just the
    /// key for the default exchange.
    package var originName: String {
        if case .queue(let name, _) = origins[0] { return name }
        let key = String(decoding: keys.first ?? [], as: UTF8.self)
        guard let exchange, !exchange.isEmpty else { return key }
        return "\(exchange)/\(key)"
    }
}

extension ReadMessage {
    /// Where and why the message failed; nil if it shows no failure. The first of these that the message has is used:
    ///
    /// 1. The latest death in which a consumer failed: a rejection, or the delivery limit.
    /// 2. The origin that a framework has recorded, which any publisher could forge.
    /// 3. The latest death.
    ///
    /// Expiring in a framework's delay queue is not a failure.
    package var failure: MessageFailure? {
        let deaths = deaths.filter { death in
            guard let queue = death.queue else { return false }
            return !Self.isEndOfDelay(death.reason, in: queue)
        }
        if let death = deaths.first(where: { $0.reason == "rejected" || $0.reason == "delivery_limit" }) {
            return failure(at: death)
        }
        if let frameworkFailure { return frameworkFailure }
        if let death = deaths.first { return failure(at: death) }
        return failureFromSummaryHeaders
    }

    /// The failure according to the headers that summarise the last and first deaths. It is the fallback for a message
    /// without a usable `x-death` entry.
    private var failureFromSummaryHeaders: MessageFailure? {
        for prefix in ["x-last-death-", "x-first-death-"] {
            let reason = text(in: .header(prefix + "reason"))
            guard let queue = text(in: .header(prefix + "queue")), !Self.isEndOfDelay(reason, in: queue) else {
                continue
            }
            return MessageFailure(reason: reason, origins: [.queue(workQueue(for: queue))])
        }
        return nil
    }

    /// The name of the task that a framework's message asks for, such as "shop.process_order".
    package var task: String? {
        FrameworkProfile.all.compactMap { text(in: $0.task, of: $0) }.first
    }

    /// The main line of the error that an application or a framework has noted.
    package var error: String? {
        if let applicationError = text(in: .header("error")) ?? text(in: .header("x-error")) {
            return Self.firstLine(of: applicationError)
        }
        for profile in FrameworkProfile.all {
            guard let text = text(in: profile.error, of: profile) else { continue }
            return profile.isTraceback ? Self.exception(inTraceback: text) : Self.firstLine(of: text)
        }
        return nil
    }

    /// Whether a death only marks the planned end of a wait in a framework's delay queue. A death without a recorded
    /// reason is treated as an expiry.
    private static func isEndOfDelay(_ reason: String?, in queue: String) -> Bool {
        (reason ?? "expired") == "expired" && FrameworkProfile.ownsDelayQueue(queue)
    }

    /// The failure that one entry of `x-death` describes.
    private func failure(at death: Death) -> MessageFailure {
        let queue = death.queue ?? ""
        let origin = workQueue(for: queue)
        // If the message died in a framework's queue for scheduled tasks, its origin is the work queue behind that one.
        // The recorded exchange and keys would lead to the wrong queue, so omit them.
        guard origin == queue else { return MessageFailure(reason: death.reason, origins: [.queue(origin)]) }
        return MessageFailure(
            reason: death.reason, origins: [.queue(queue)], exchange: death.exchange, keys: death.keys)
    }

    /// If `queue` holds a framework's scheduled tasks, returns the queue that the tasks are meant for. Otherwise
    /// returns `queue`. Scheduling queues are recognised by a suffix that any application might use, so the message
    /// body must also come from a framework.
    private func workQueue(for queue: String) -> String {
        let hasFrameworkBody = FrameworkProfile.all.compactMap(\.bodyPrefix).contains { body.starts(with: $0.utf8) }
        guard hasFrameworkBody else { return queue }
        return FrameworkProfile.workQueue(ofSchedulingQueue: queue) ?? queue
    }

    /// The failure that a framework has recorded in the message's headers or body; nil if there is none. Each framework
    /// records the origin in one of three ways: as a queue's name, as a URL, or as an exchange and a routing key.
    private var frameworkFailure: MessageFailure? {
        var failure = MessageFailure(reason: MessageFailure.frameworkReason, origins: [])
        for profile in FrameworkProfile.all {
            switch profile.origin {
            case .queue(let field)?:
                // A JSON body names its queue even before any failure, so it counts only if it also has an error.
                if case .json = field, text(in: profile.error, of: profile) == nil { continue }
                if let name = text(in: field, of: profile) { failure.origins.append(.queue(workQueue(for: name))) }
            case .address(let field)?:
                // An unparsable address is used as the name. It matches no queue, so the message is not sent back.
                if let address = text(in: field) {
                    let parsedOrigin = MessageFailure.Origin.queue(atAddress: address)
                    failure.origins.append(parsedOrigin ?? .queue(address))
                }
            case .route(let exchange, let key)?:
                guard let exchangeName = text(in: exchange) else { continue }
                failure.origins.append(.routed)
                failure.exchange = exchangeName
                if case .header(let header) = key {
                    failure.keys = properties.headers?[header]?.bytes.map { [$0] } ?? []
                }
            case nil: break
            }
        }
        return failure.origins.isEmpty ? nil : failure
    }

    /// The text in a header, or at a path of keys in a JSON body; nil if the message has none there. The body is parsed
    /// only if it begins like the bodies of the framework `profile`.
    private func text(in field: FrameworkProfile.Field?, of profile: FrameworkProfile? = nil) -> String? {
        switch field {
        case .header(let name)?: return properties.headers?[name]?.text
        case .json(let keys)?:
            guard let prefix = profile?.bodyPrefix, body.starts(with: prefix.utf8) else { return nil }
            // A body that is truncated or is not JSON has no such field.
            var value = try? JSONDecoder().decode(JSONValue.self, from: Data(body))
            for key in keys {
                guard case .object(let fields)? = value else { return nil }
                value = fields[key]
            }
            return value?.stringValue
        case nil: return nil
        }
    }

    private static func firstLine(of text: String) -> String {
        let line = text.prefix { !$0.isNewline }
        // The Rebus framework begins its error text with a count and a time. Keep only the part from the exception's
        // type on, so that messages with the same exception can be grouped.
        guard line.contains(" unhandled exception"), let type = line.firstRange(of: /[\w.]+Exception:/) else {
            return String(line)
        }
        return String(line[type.lowerBound...])
    }

    /// The exception line of a Python traceback. Python indents the frames of a traceback, and writes the exception
    /// after the last of them.
    private static func exception(inTraceback text: String) -> String {
        let lines = text.split(whereSeparator: \.isNewline)
        let afterFrames = lines.lastIndex { $0.hasPrefix("  ") }.map { $0 + 1 } ?? 0
        return String(lines.dropFirst(afterFrames).first ?? lines.last ?? "")
    }
}

extension MessageFailure.Origin {
    /// Parses a MassTransit address, `rabbitmq://host/vhost/name` or `rabbitmq://host/name`, into the queue that it
    /// refers to. That queue is `name`, unless the URL's `queue` parameter names another.
    fileprivate static func queue(atAddress address: String) -> Self? {
        guard let url = URLComponents(string: address) else { return nil }
        let path = url.percentEncodedPath.split(separator: "/").compactMap { String($0).removingPercentEncoding }
        guard let endpointName = path.last, path.count <= 2 else { return nil }
        let queueParameter = url.queryItems?.first { $0.name == "queue" }?.value
        return .queue(queueParameter ?? endpointName, vhost: path.dropLast().first)
    }
}
