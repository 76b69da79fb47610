import WarrenBasics
import WarrenDiagnosis

extension LoggedRefusal {
    private typealias Reason = RefusedClient.Reason

    /// An unfamiliar reason is quoted up to this many characters.
    private static let maxQuoteCount = 200

    /// What the broker's words mean. The templates are RabbitMQ's, and then LavinMQ's.
    var meaning: RefusedClient.Reason {
        loginReason ?? limitReason ?? permissionReason ?? objectReason ?? conductReason
            ?? .unfamiliar(String(reason.text.visible.prefix(Self.maxQuoteCount)))
    }

    var isDetailedLogin: Bool { !reason.isFailedAuthentication && loginReason == .credentials }

    private var loginReason: Reason? {
        if match("* via localhost", "*restricted to localhost") != nil { return .onlyFromLocalhost }
        if match("*invalid credentials", "*authentication failed", "Authentication failure") != nil {
            return .credentials
        }
        if match("vhost * not found", "VHost * not found") != nil { return .unknownVhost }
        return nil
    }

    private var limitReason: Reason? {
        let user = BrokerObject(.user, client.user?.visible ?? "")
        let vhost = BrokerObject(.vhost, client.vhost?.visible ?? "")
        if match("*user connection limit (") != nil { return .limit(of: user, noun: "connection") }
        if match("*node connection limit (") != nil { return .limit(of: .broker, noun: "connection") }
        if match("*: connection limit (", "Max connections (") != nil { return .limit(of: vhost, noun: "connection") }
        if match("*queue limit in vhost ") != nil { return .limit(of: vhost, noun: "queue") }
        if match("*maximum allowed user limit") != nil { return .limit(of: user, noun: "channel") }
        return nil
    }

    private var permissionReason: Reason? {
        // An expired token and a stopped vhost add their cause to the same sentence.
        guard match("*refused for user '*', ", "*refused for user '*': ") == nil else { return nil }
        if match("access to vhost '*' refused for user", "*refused for user '*' to vhost", "Access denied for") != nil {
            return .noVhostAccess
        }
        if let parts = match("*access to topic '*' in exchange '*' in vhost") {
            return .topicPermission(key: parts[1], exchange: object(.exchange, parts[2]))
        }
        let parts = match(
            "*access to * '*' in vhost '*' refused for user", "User*permissions to * '*'",
            "User*not allowed to publish to * '*'")
        guard let parts, let object = object(parts[1], parts[2]) else { return nil }
        let right = ["configure", "write", "read"].first { parts[0].hasSuffix($0 + " ") }
        return .permission(right: right ?? rightOfOperation, object)
    }

    /// RabbitMQ 3.10 does not name the permission. Binding and declaring can each need several.
    private var rightOfOperation: String? {
        switch operation {
        case "basic.publish": "write"
        case "basic.consume", "basic.get", "queue.purge": "read"
        default: nil
        }
    }

    private var objectReason: Reason? {
        if let parts = match("inequivalent arg '*' for * '*' in vhost '*': received * but current is *"),
            let object = object(parts[1], parts[2])
        {
            let difference = "with \(parts[0]) \(Self.value(parts[4])), but it has \(Self.value(parts[5]))"
            return .redeclared(object, difference: difference)
        }
        if let parts = match("Existing * '*' declared with other"), let object = object(parts[0], parts[1]) {
            return .redeclared(object, difference: "with other settings than it has")
        }
        if let parts = match("no * '*' in vhost", "No * '*' in vhost", "* '*' not declared", "* '*' not found"),
            let object = object(parts[0], parts[1])
        {
            return isPassiveDeclare ? .notFoundByTest(object) : .missing(object)
        }
        if let parts = match("cannot obtain exclusive access to locked queue '*' in", "Queue '*' is exclusive") {
            return .locked(object(.queue, parts[0]))
        }
        return match("Exclusive queue") == nil ? nil : .locked(nil)
    }

    private var conductReason: Reason? {
        if match("unknown delivery tag", "Delivery tag already acked") != nil { return .unknownDeliveryTag }
        if match("missed heartbeats from client", "Heartbeat timeout") != nil { return .missedHeartbeats }
        if match("delivery acknowledgement on channel * timed out") != nil {
            return .consumerTimeout(timedOutQueue.map { object(.queue, $0.visible) })
        }
        if let parts = match("Feature `*` is deprecated") { return .deprecated(feature: parts[0]) }
        guard let parts = match("message size * *max size *"), let bytes = Int(parts[0]), let limit = Int(parts[2])
        else { return nil }
        return .tooLarge(bytes: bytes, limit: limit)
    }

    private func match(_ templates: String...) -> [String]? {
        templates.lazy.compactMap(reason.captures).first?.map(\.visible)
    }

    /// Nil unless `words` end with "queue" or "exchange".
    private func object(_ words: String, _ name: String) -> BrokerObject? {
        [BrokerObject.Kind.queue, .exchange].first { words.lowercased().hasSuffix($0.rawValue) }.map {
            object($0, name)
        }
    }

    private func object(_ type: BrokerObject.Kind, _ name: String) -> BrokerObject {
        BrokerObject(type, name, in: client.vhost?.visible ?? "")
    }

    /// The value in "'30000'" or "the value '30000' of type 'long'". An argument that is not set is "none".
    private static func value(_ words: String) -> String { Bytes(words.utf8).between("'", and: "'")?.text ?? words }
}
