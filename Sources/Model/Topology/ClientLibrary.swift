package import WarrenManagementModel

/// What a client library does by default when the broker refuses or returns a message, and which setting changes that.
///
/// Each row was measured against RabbitMQ 4.3.6, with confirms on and nothing else changed. A framework announces only
/// the library below it, so a row covers its frameworks too.
package struct ClientLibrary: Hashable, Sendable {
    /// How the library treats a nack or a return.
    package struct Handling: Hashable, Sendable {
        /// Whether the publishing call fails, without any further setting.
        package let raises: Bool
        /// What the application must do to notice, in the imperative.
        let setting: String
    }

    /// Ends the advice about a nack or a return, whose handling the broker cannot see.
    package static let caveat = "Warren cannot see the application's code, which may do this already."

    /// The `product` in its client properties. Case matters: `AMQPLib` is PHP, and `amqplib` is Node.js.
    let product: String
    package let name: String
    /// The versions that were measured.
    let testedOn: String
    package let nack: Handling
    /// For a publisher that sets `mandatory`. Without that flag, no library learns of an unroutable message.
    package let unroutable: Handling
    /// Whether its frameworks answer a nack by reconnecting and publishing again.
    package let reconnectsAfterNack: Bool
    /// What can go wrong if the broker closes a consumer's connection; nil if nothing was seen.
    package let closingRisk: String?

    /// Nil for a library that is not in the table.
    package init?(_ client: ClientName?) {
        // aiorabbit appends its version.
        let product = client?.product?.prefix { $0 != "/" }
        guard let library = Self.all.first(where: { $0.product[...] == product }) else { return nil }
        self = library
    }

    /// An MQTT client names no library, so it gets the advice for the most common one.
    package init?(_ connection: ConnectionInfo) {
        self.init(connection.isMQTT ? ClientName(product: "MQTT") : connection.client)
    }

    private init(
        _ product: String, _ name: String, testedOn: String, nack: Handling, unroutable: Handling,
        reconnectsAfterNack: Bool = false, closingRisk: String? = nil
    ) {
        self.product = product
        self.name = name
        self.testedOn = testedOn
        self.nack = nack
        self.unroutable = unroutable
        self.reconnectsAfterNack = reconnectsAfterNack
        self.closingRisk = closingRisk
    }

    /// The setting in each of some libraries, as sentences; empty if there is no library.
    package static func advice(_ handling: KeyPath<Self, Handling>, for libraries: [Self]) -> [String] {
        all.filter(libraries.contains).map {
            "In \($0.name), \($0[keyPath: handling].setting) (tested on \($0.testedOn))."
        }
    }

    static let all = [
        ClientLibrary(
            "Pika Python Client Library", "pika", testedOn: "1.5.2, BlockingConnection",
            nack: Handling(raises: true, setting: "call confirm_delivery() and catch NackError"),
            unroutable: Handling(
                raises: true, setting: "call confirm_delivery(), pass mandatory=True and catch UnroutableError"),
            closingRisk: "A blocking pika worker notices only when its job ends."),
        ClientLibrary(
            "py-amqp", "Celery, kombu or nameko", testedOn: "Celery and kombu 5.7.0, nameko 2.14.1",
            nack: Handling(
                raises: true,
                setting:
                    "set confirm_publish=True in the transport options (broker_transport_options in Celery; nameko has it on), and pass retry=False so that other queues get no duplicates"
            ),
            unroutable: Handling(
                raises: true,
                setting:
                    "set confirm_publish=True in the transport options (broker_transport_options in Celery; nameko has it on), and pass mandatory=True"
            ),
            reconnectsAfterNack: true),
        ClientLibrary(
            "aiormq", "aio-pika or FastStream", testedOn: "aio-pika 10.2.1, FastStream 0.7.8",
            nack: Handling(raises: true, setting: "keep publisher_confirms on and catch DeliveryError"),
            unroutable: Handling(
                raises: false,
                setting:
                    "open the channel with on_return_raises=True; in FastStream that is default_channel=Channel(on_return_raises=True)"
            )),
        ClientLibrary(
            "AMQPStorm", "AMQPStorm", testedOn: "3.1.4",
            nack: Handling(raises: false, setting: "call confirm_deliveries() and check that publish returns True"),
            unroutable: Handling(
                raises: false, setting: "call confirm_deliveries(), pass mandatory=True and check the result"),
            closingRisk: "A remoulade worker exits when its job ends."),
        ClientLibrary(
            "aiorabbit", "aiorabbit", testedOn: "1.0.3",
            nack: Handling(raises: false, setting: "call confirm_select() and check that publish returns True"),
            unroutable: Handling(raises: false, setting: "pass mandatory=True and use register_basic_return_callback"),
            closingRisk: "An aiorabbit worker exits when its job ends."),
        ClientLibrary(
            "Bunny", "Bunny", testedOn: "3.4.0",
            nack: Handling(
                raises: false,
                setting: "call confirm_select and check the result of wait_for_confirms right after each publish"),
            unroutable: Handling(raises: false, setting: "pass mandatory: true and handle on_return"),
            closingRisk:
                "If its jobs run in the application's own threads, Bunny can ack the wrong message and stop consuming."),
        ClientLibrary(
            "AMQPLib", "php-amqplib", testedOn: "3.7.5",
            nack: Handling(
                raises: false, setting: "call confirm_select, set_nack_handler and wait_for_pending_acks_returns"),
            unroutable: Handling(
                raises: false,
                setting:
                    "pass mandatory, and call confirm_select, set_return_listener and wait_for_pending_acks_returns")),
        ClientLibrary(
            "rabbitmq-c", "php-amqp", testedOn: "2.2.0; other programs use rabbitmq-c too",
            nack: Handling(
                raises: false,
                setting: "call confirmSelect, give setConfirmCallback both callbacks and call waitForConfirm"),
            unroutable: Handling(
                raises: false,
                setting: "pass AMQP_MANDATORY, and call confirmSelect, setReturnCallback and waitForConfirm")),
        ClientLibrary(
            "amqplib", "amqplib for Node.js", testedOn: "2.2.0",
            nack: Handling(raises: false, setting: "use createConfirmChannel and pass a callback to each publish"),
            unroutable: Handling(raises: false, setting: "pass mandatory: true and handle the channel's return event")),
        ClientLibrary(
            "MQTT", "an MQTT client such as paho", testedOn: "paho-mqtt 2.2.0",
            nack: Handling(
                raises: false,
                setting: "use qos=1, and check the reason code in on_publish (MQTT 5) or is_published() (MQTT 3.1.1)"),
            unroutable: Handling(
                raises: false, setting: "use MQTT 5 and qos=1, and treat reason code 16 in on_publish as a loss")),
    ]
}
