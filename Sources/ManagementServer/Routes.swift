extension ManagementAPI {
    /// The whole API. Paths and methods are RabbitMQ's (https://www.rabbitmq.com/docs/management, "HTTP API") but for
    /// `/api/warren/…` and the leader of a quorum queue.
    static let routes: [Route] = [
        Route(.get, "/api/overview", overview),
        Route(.get, "/api/whoami", whoAmI),
        Route(.get, "/api/nodes", nodes),
        Route(.get, "/api/nodes/:name", node),

        Route(.get, "/api/vhosts", vhosts),
        Route(.get, "/api/vhosts/:vhost", vhost),
        Route(.put, "/api/vhosts/:vhost", declareVhost),
        Route(.delete, "/api/vhosts/:vhost", deleteVhost),
        Route(.get, "/api/vhosts/:vhost/connections", connections),
        Route(.get, "/api/vhosts/:vhost/channels", channels),

        Route(.get, "/api/connections", connections),
        Route(.get, "/api/connections/:name", connection),
        Route(.delete, "/api/connections/:name", closeConnection),
        Route(.get, "/api/connections/:name/channels", channelsOfConnection),
        Route(.get, "/api/channels", channels),
        Route(.get, "/api/channels/:name", channel),
        Route(.get, "/api/consumers", consumers),
        Route(.get, "/api/consumers/:vhost", consumers),

        Route(.get, "/api/exchanges", exchanges),
        Route(.get, "/api/exchanges/:vhost", exchanges),
        Route(.get, "/api/exchanges/:vhost/:name", exchange),
        Route(.put, "/api/exchanges/:vhost/:name", declareExchange),
        Route(.delete, "/api/exchanges/:vhost/:name", deleteExchange),
        Route(.post, "/api/exchanges/:vhost/:name/publish", publish),
        Route(.get, "/api/exchanges/:vhost/:name/bindings/source", bindingsFromExchange),
        Route(.get, "/api/exchanges/:vhost/:name/bindings/destination", bindingsToExchange),

        Route(.get, "/api/queues", queues),
        Route(.get, "/api/queues/:vhost", queues),
        Route(.get, "/api/queues/:vhost/:name", queue),
        Route(.put, "/api/queues/:vhost/:name", declareQueue),
        Route(.delete, "/api/queues/:vhost/:name", deleteQueue),
        Route(.get, "/api/queues/:vhost/:name/bindings", bindingsToQueue),
        Route(.delete, "/api/queues/:vhost/:name/contents", purgeQueue),
        Route(.post, "/api/queues/:vhost/:name/get", getMessages),
        Route(.get, "/api/queues/quorum/:vhost/:name/status", replicas),
        Route(.post, "/api/queues/quorum/:vhost/:name/replicas/add", addReplica),
        Route(.delete, "/api/queues/quorum/:vhost/:name/replicas/delete", removeReplica),
        Route(.put, "/api/queues/quorum/:vhost/:name/leader", transferLeader),
        Route(.post, "/api/rebalance/queues", rebalanceLeaders),

        Route(.get, "/api/bindings", bindings),
        Route(.get, "/api/bindings/:vhost", bindings),
        Route(.get, "/api/bindings/:vhost/e/:source/:kind/:destination", bindingsBetween),
        Route(.post, "/api/bindings/:vhost/e/:source/:kind/:destination", bind),
        Route(.get, "/api/bindings/:vhost/e/:source/:kind/:destination/:key", binding),
        Route(.delete, "/api/bindings/:vhost/e/:source/:kind/:destination/:key", unbind),

        Route(.get, "/api/policies", policies),
        Route(.get, "/api/policies/:vhost", policies),
        Route(.get, "/api/policies/:vhost/:name", policy),
        Route(.put, "/api/policies/:vhost/:name", setPolicy),
        Route(.delete, "/api/policies/:vhost/:name", clearPolicy),

        Route(.get, "/api/health/checks/certificate-expiration/:within/:unit", checkCertificates),

        Route(.get, "/api/warren/faults", faults),
        Route(.post, "/api/warren/faults", injectFault),
        Route(.get, "/api/warren/timeline", timeline),
        Route(.put, "/api/warren/watch", watch),
    ]
}
