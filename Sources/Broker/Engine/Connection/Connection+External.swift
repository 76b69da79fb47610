internal import WarrenAuth

/// Authentication with a client certificate (SASL EXTERNAL, RFC 4422 appendix A), as with RabbitMQ's plugin
/// `rabbitmq_auth_mechanism_ssl`.
extension Connection {
    static let external = "EXTERNAL"

    /// The SASL mechanisms that `connection.start` offers. Unlike RabbitMQ's plugin, this offers EXTERNAL only if the
    /// client's certificate names a user. Otherwise py-amqp (and so Celery) would try EXTERNAL instead of its password,
    /// and be refused.
    var mechanisms: String { tls?.user == nil ? "PLAIN AMQPLAIN" : "PLAIN AMQPLAIN \(Self.external)" }

    /// Logs in the user that the certificate names. The client's response is ignored, as in RabbitMQ.
    func logIn(by tls: ClientTLS) {
        guard let name = tls.user, node.user(named: name, isFromThisMachine: isFromThisMachine) != nil else {
            return refuse(tls.user ?? "", mechanism: Self.external)
        }
        admit(name, mechanism: Self.external)
    }
}
