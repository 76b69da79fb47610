/// What a broker's log says about the clients that it keeps refusing. Anyone can write to that log by trying to log in,
/// so no text in here is trusted. All of it is short and has no control characters.
package struct Refusals: Hashable, Sendable, Codable {
    package var clients: [RefusedClient] = []
    /// Why further refusals would go unnoticed, as a clause; nil if the whole log is being read.
    package var failure: String?
    /// Whether the lines from before the start are still being read.
    package var isStarting = false

    package init() {}
}

/// The recent refusals of one user in one vhost, for one reason.
package struct RefusedClient: Hashable, Sendable, Codable {
    package enum Reason: Hashable, Sendable, Codable {
        /// The log does not tell a wrong password from an unknown user.
        case credentials
        case onlyFromLocalhost
        case noVhostAccess
        case unknownVhost
        /// `right` is "configure", "write" or "read".
        case permission(right: String?, BrokerObject)
        case topicPermission(key: String, exchange: BrokerObject)
        /// `difference` is a clause such as "with durable false, but it has true".
        case redeclared(BrokerObject, difference: String)
        case missing(BrokerObject)
        /// A passive declare, which may only be a test whether the object exists.
        case notFoundByTest(BrokerObject)
        case locked(BrokerObject?)
        case unknownDeliveryTag
        case tooLarge(bytes: Int, limit: Int)
        /// `noun` is "connection", "channel" or "queue". The owner is a user or a vhost, or else the broker.
        case limit(of: BrokerObject, noun: String)
        case missedHeartbeats
        case consumerTimeout(BrokerObject?)
        case deprecated(feature: String)
        case unfamiliar(String)
    }

    package var reason: Reason
    /// Tells this refusal from the others of the same user, and stays the same while it lasts.
    package var signature: String
    package var user, vhost: String?
    /// The last few names that the connections gave themselves, and the hosts that they came from.
    package var names: [String] = []
    package var hosts: [String] = []
    package var count = 0
    package var perSecond = 0.0
    /// The first refusal, in seconds since 1970.
    package var since: Seconds = 0
    /// The newest entry of the log.
    package var lines: [String] = []

    package init(_ reason: Reason, signature: String) {
        self.reason = reason
        self.signature = signature
    }

    /// The object that was refused, or whose limit was reached.
    package var object: BrokerObject? {
        switch reason {
        case .permission(_, let object), .topicPermission(_, let object), .redeclared(let object, _): object
        case .missing(let object), .notFoundByTest(let object), .limit(let object, _): object
        case .locked(let object), .consumerTimeout(let object): object
        default: nil
        }
    }
}
