import WarrenBasics
import WarrenManagementModel

extension RefusedClient {
    /// The reason as a clause that follows the user's name, and in at most 17 columns.
    var words: (clause: String, brief: String) {
        let vhost = vhost ?? "?"
        return switch reason {
        case .credentials: ("wrong password or unknown user", "wrong login")
        case .onlyFromLocalhost: ("may log in only from the broker's own machine", "not on localhost")
        case .noVhostAccess: ("has no access to vhost \(vhost)", "no vhost access")
        case .unknownVhost: ("connects to vhost \(vhost), which does not exist", "unknown vhost")
        case .permission(let right, let object):
            ("has no \(right.map { $0 + " " } ?? "")permission for \(object.words)", "no permission")
        case .topicPermission(let key, let exchange):
            ("has no topic permission for the key \(key) in \(exchange.words)", "no permission")
        case .redeclared(let object, let difference): ("declares \(object.words) \(difference)", "settings differ")
        case .missing(let object): ("uses \(object.words), which does not exist", "no such \(object.type.rawValue)")
        case .notFoundByTest(let object):
            ("keeps checking for \(object.words), which does not exist", "no such \(object.type.rawValue)")
        case .locked(let queue):
            ("uses \(queue?.words ?? "a queue"), which is exclusive to another connection", "queue is locked")
        case .unknownDeliveryTag: ("acknowledges a message twice, or on the wrong channel", "unknown ack")
        case .tooLarge(let bytes, let limit):
            ("publishes a message of \(bytes.grouped) bytes, which is larger than \(limit.grouped)", "too large")
        case .limit(let owner, let noun): ("the \(noun) limit of \(owner.words) is reached", "\(noun) limit")
        case .missedHeartbeats: ("is disconnected for missed heartbeats", "missed heartbeats")
        case .consumerTimeout(let queue):
            ("exceeds the consumer timeout" + (queue.map { " of \($0.words)" } ?? ""), "consumer timeout")
        case .deprecated(let feature): ("uses the deprecated feature \(feature), which is not permitted", "deprecated")
        case .unfamiliar(let text): ("is refused: \"\(text)\"", "refused")
        }
    }

    var remedies: [Remedy] {
        // The forms for users and permissions need a name.
        let userForm: Remedy.Action? = user == nil ? nil : .admit
        return switch reason {
        case .credentials:
            [
                Remedy("Correct the user and the password in the client."),
                Remedy(userForm, "Add the user, or set its password. Its other clients then need the new one."),
            ]
        case .onlyFromLocalhost: [Remedy("Add another user for this client, and give it a permission.")]
        case .noVhostAccess: [Remedy(userForm, "Give the user a permission in this vhost.")]
        case .unknownVhost: [Remedy("Correct the vhost in the client's URL."), Remedy(.admit, "Add the vhost.")]
        case .permission(_, let object):
            [Remedy(vhost == nil ? nil : userForm, "Extend the user's permission, so that it covers \(object.title).")]
        case .topicPermission: [Remedy(userForm, "Extend the user's topic permission, so that it covers this key.")]
        case .redeclared(let object, _):
            [Remedy("Let the client declare the \(object.type.rawValue) as it is, or only check it passively.")]
        case .missing(let object), .notFoundByTest(let object):
            [Remedy(.admit, "Declare the \(object.type.rawValue)."), Remedy("Or correct its name in the client.")]
        case .locked: [Remedy("Give each instance of the client a queue of its own, or stop the other instance.")]
        case .unknownDeliveryTag:
            [Remedy("Acknowledge each delivery once, on its own channel, and not if the consumer has automatic acks.")]
        case .tooLarge: [Remedy("Publish smaller messages, or raise max_message_size on the nodes.")]
        case .limit(let owner, let noun):
            [Remedy(owner == .broker ? nil : .admit, "Raise the limit, or remove the \(noun)s that are not needed.")]
        case .missedHeartbeats:
            [Remedy("Do long work on another thread than the connection's, or let the client use a longer heartbeat.")]
        case .consumerTimeout: [Remedy("Acknowledge sooner, or raise consumer-timeout with a policy.")]
        case .deprecated(let feature):
            [Remedy("Change the client, or set deprecated_features.permit.\(feature) on the nodes.")]
        case .unfamiliar: [Remedy("Pass these lines to the owner of the client.")]
        }
    }
}

extension BrokerObject {
    /// "queue orders", or "the broker".
    fileprivate var words: String { self == .broker ? "the broker" : "\(type.rawValue) \(title)" }
}
