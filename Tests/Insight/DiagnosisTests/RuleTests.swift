import Testing
import WarrenDiagnosis
import WarrenManagementModel

/// An application, with the one alarm that it must raise, or none. The alarm begins once and lasts.
struct Situation: Sendable, CustomTestStringConvertible {
    let testDescription: String
    let alarm: String?
    let words: String
    let minutes: Int
    let version: String
    let build: @Sendable (inout Scene, _ seconds: Int) throws -> Void

    init(
        _ name: String, _ alarm: String? = nil, saying words: String = "", minutes: Int = 6,
        on version: String = "4.3.6",
        _ build: @escaping @Sendable (inout Scene, Int) throws -> Void
    ) {
        testDescription = name
        self.alarm = alarm
        self.words = words
        self.minutes = minutes
        self.version = version
        self.build = build
    }

    func watch(findsCauses: Bool = true) throws -> Watch {
        var watch = Watch(version: version, findsCauses: findsCauses)
        try watch.pass(minutes * 60) { try build(&$0, $0.time) }
        return watch
    }
}

private func deadLetters(to queue: String) -> Fields {
    ["x-dead-letter-exchange": "", "x-dead-letter-routing-key": .string(queue)]
}
private func delay(_ seconds: Int, to queue: String) -> Fields {
    deadLetters(to: queue).merging(["x-message-ttl": .integer(seconds * 1_000)]) { $1 }
}

/// A running shovel that consumes `outbox`.
private func shovel(_ destination: Fields) throws -> Reading {
    let fields: Fields = [
        "vhost": "/", "name": "bridge", "state": "running", "src_uri": "amqp://", "src_queue": "outbox",
        "dest_uri": "amqp://",
    ]
    return .shovels([try ShovelInfo(fields: fields.merging(destination) { $1 })])
}

private let consumers: [Situation] = [
    Situation(
        "a work queue with a TTL loses its worker", "warning no-consumer orders",
        saying: "its consumers have been gone for 11m", minutes: 12
    ) {
        $0.queue("orders", delay(86_400, to: "orders.dead"), ready: max(0, $1 - 20) * 2, acked: min($1, 20) * 2)
        $0.queue("orders.dead")
        if $1 <= 20 { $0.consumer("worker", of: "orders", acked: $1 * 2) }
    },
    Situation("a job empties its queue once a minute") { $0.queue("export", ready: $1 % 60, acked: $1 - $1 % 60) },
    Situation("a job polls every four minutes", minutes: 10) {
        let done = $1 - $1 % 240
        let runs = $1 / 240 + 1
        $0.queue(
            "export", ready: $1 - done,
            more: [
                "message_stats": .object([
                    "publish": .integer($1), "deliver_get": .integer(done), "ack": .integer(done),
                    "get_empty": .integer(runs),
                ])
            ])
    },
    Situation("a device wakes up to its backlog") {
        $0.queue("mqtt-subscription-valveqos1", ready: $1)
        if $1 >= 340 {
            try $0.link("valve", of: "mqtt-subscription-valveqos1", credit: 9, delivered: 0, connectedAt: 340)
        }
    },
    Situation("a worker acks every 45 s") {
        $0.consumed("render", ready: 20 - $1 / 45, unacked: 1, acked: $1 / 45, prefetch: 1)
    },
    Situation(
        "a consumer without a prefetch never acks", "warning stuck-consumer results",
        saying: "worker, which holds 2,000 messages"
    ) { scene, _ in
        scene.consumed("results", unacked: 2_000, prefetch: 0)
    },
    Situation(
        "one of two consumers never acks", "warning stuck-consumer tasks",
        saying: "from hung, which holds 5 messages; the other consumer is working"
    ) {
        $0.queue("tasks", unacked: 5, acked: $1 * 2)
        $0.consumer("hung", of: "tasks", prefetch: 5, unacked: 5)
        $0.consumer("fine", of: "tasks", prefetch: 5, acked: $1 * 2)
    },
    Situation("a Celery worker hangs while tasks wait", "warning stuck-consumer celery", minutes: 10) {
        $0.consumed("celery", ready: $1 * 2, unacked: 4, prefetch: 4)
    },
    Situation("a Celery worker hangs, and is found within three minutes", "warning stuck-consumer celery", minutes: 3) {
        $0.consumed("celery", ready: $1 * 2, unacked: 4, acked: 90, prefetch: 4)
    },
    Situation("the first jobs take twelve minutes, side by side", minutes: 15) {
        let done = max(0, $1 - 720) / 30
        $0.consumed("lab", unacked: 1 + $1 / 30 - done, acked: done, prefetch: 200)
    },
    Situation(
        "a consumer gets nothing, and no cause fits", "warning work-waits orders",
        saying: "no message has been finished for"
    ) {
        $0.consumed("orders", ready: $1 * 2, acked: 40)
    },
    Situation(
        "the only single active consumer has timed out", "warning no-consumer one",
        saying: "none of its consumers is active"
    ) {
        $0.queue("one", ready: 1 + $1 * 2)
        $0.consumer("worker", of: "one", more: ["active": false])
    },
    Situation("a job outlasts the heartbeat", "warning missed-heartbeats render", saying: "heartbeat of 5s") {
        let attempt = $1 / 30
        let isConnected = $1 % 30 < 20
        $0.queue(
            "render", ready: isConnected ? 4 : 5, unacked: isConnected ? 1 : 0, redelivered: attempt,
            returned: isConnected ? 0 : 1)
        guard isConnected else { return }
        $0.consumer(
            "worker \(attempt)", of: "render", prefetch: 1, unacked: 1,
            connection: ["timeout": 5, "connected_at": .integer(attempt * 30_000)])
    },
    Situation("Celery holds tasks that are due later") { scene, _ in
        scene.consumed("celery", unacked: 40, acked: 7, prefetch: 0)
    },
    Situation(
        "a poison message blocks a consumer with a prefetch of 1", "warning redelivery-loop payments",
        saying: "redelivery loop, 40/s"
    ) {
        $0.consumed("payments", ready: $1 * 2, unacked: 1, redelivered: $1 * 40, prefetch: 1)
    },
    Situation("a poison message circles beside healthy ones", "warning redelivery-loop payments") {
        $0.consumed("payments", unacked: 1, acked: $1 * 2, redelivered: $1 * 40)
    },
    Situation(
        "one job ends its process every few seconds, while the others are done at once",
        "warning redelivery-loop images"
    ) {
        $0.consumed("images", unacked: $1 % 70 == 0 ? 2 : 1, acked: $1, redelivered: $1 / 4)
    },
    Situation("a quarter of the messages fail once, and some are always in flight") {
        $0.consumed("images", unacked: 1 + $1 / 10 % 3, acked: $1, redelivered: $1 / 4)
    },
    Situation("some messages fail once and then succeed") {
        $0.consumed("payments", unacked: 1, acked: $1 * 10, redelivered: $1)
    },
    Situation("consumers are too slow", "warning slow-consumers mail", saying: "ready, +180/min") {
        $0.consumed("mail", ready: $1 * 3, unacked: 10, acked: $1 * 5)
    },
    Situation("slow consumers have filled their queue", "critical slow-consumers mail", saying: "they take 8.0 of 20/s")
    {
        $0.consumed(
            "mail", ["x-max-length": 2_400], ready: min(2_400, $1 * 12), unacked: 10, acked: $1 * 8,
            unread: max(0, $1 * 12 - 2_400))
    },
    Situation("a burst is worked off") {
        $0.consumed("mail", ready: $1 < 60 ? $1 * 50 : max(0, 3_600 - $1 * 10), unacked: 10, acked: $1 * 10)
    },
    Situation("a high priority starves the rest", "warning slow-consumers scans", saying: "435 others never get a turn")
    {
        $0.queue(
            "scans", ready: 430 + $1 / 10, unacked: 2, acked: $1 * 3,
            more: ["messages_by_priority": .object(["10": 30, "2": .integer(400 + $1 / 10)])])
        $0.consumer("worker", of: "scans", unacked: 2, acked: $1 * 3)
    },
    Situation(
        "one consumer has taken the backlog", "warning hoarding-consumer images", saying: "greedy holds 4,650 messages"
    ) {
        $0.queue("images", unacked: 5_000 - $1, acked: $1)
        $0.consumer("greedy", of: "images", prefetch: 0, unacked: 5_000 - $1, acked: $1)
        $0.consumer("idle", of: "images", prefetch: 0)
    },
    Situation("one message loops slowly, while the others are often in flight too", "warning redelivery-loop images") {
        $0.consumed("images", unacked: $1 % 50 < 20 ? 2 : 1, acked: $1, redelivered: $1 * 4 / 10)
    },
    Situation("more messages are in flight as the traffic rises") {
        $0.consumed("orders", unacked: 100 + $1 / 2, acked: $1 * 500 + $1 * $1, prefetch: 0)
    },
    Situation("a consumer forgets some acks", "warning unacked-growth events") {
        $0.consumed("events", unacked: $1 / 2, acked: $1 * 5, prefetch: 0)
    },
    Situation(
        "a job is close to the consumer timeout", "warning consumer-timeout reports", saying: "about to exceed",
        minutes: 2
    ) { scene, _ in
        scene.consumed("reports", ["x-queue-type": "quorum", "x-consumer-timeout": 150_000], unacked: 1, prefetch: 1)
    },
    Situation("a classic queue on 4.3 ignores the consumer timeout", "warning stuck-consumer reports", minutes: 2) {
        scene, _ in
        scene.consumed("reports", ["x-consumer-timeout": 100_000], unacked: 1, prefetch: 1)
    },
    Situation("a link has used up its credit", "warning no-credit claims") {
        $0.queue("claims", ready: $1, unread: 100)
        try $0.link("intake", of: "claims", credit: 0, delivered: 100)
    },
    Situation("a link keeps up, although no delivery is counted") {
        $0.queue(
            "bags", ["x-message-ttl": 60_000], unread: $1 * 5, more: ["messages": 30, "messages_unacknowledged": 30])
        try $0.link("sorter", of: "bags", credit: 20, delivered: $1 * 5, unsettled: 30)
    },
]

private let losses: [Situation] = [
    Situation(
        "a full queue drops its oldest messages", "critical queue-full prices",
        saying: "drops its oldest messages at 12/s"
    ) {
        $0.consumed("prices", ["x-max-length": 500], ready: 500, unacked: 10, acked: $1 * 8, unread: $1 * 12)
    },
    Situation("a capped queue keeps the latest of what a consumed queue gets") {
        $0.queue("debug", ["x-max-length": 500], ready: $1 < 60 ? $1 * 8 : 500, unread: $1 < 60 ? 0 : 5_000 + $1 * 8)
        $0.consumed("orders", acked: $1 * 8)
        $0.exchange("shop", to: ["debug", "orders"])
    },
    Situation(
        "such a queue refuses the publishes of both", "warning no-consumer partner",
        saying: "refuses publishes at 8.0/s"
    ) {
        $0.queue("partner", ["x-max-length": 500, "x-overflow": "reject-publish"], ready: 500, unread: $1 * 8)
        $0.consumed("orders", acked: $1 * 8)
        $0.exchange("shop", to: ["partner", "orders"])
    },
    Situation(
        "a full quorum queue has only messages of low priority left", "critical queue-full alerts",
        saying: "drops its most urgent"
    ) {
        $0.queue(
            "alerts", ["x-max-length": 3], ready: 3, unacked: 1, acked: $1, unread: $1 * 2,
            more: ["messages_by_priority": .object(["1": 3])])
        $0.consumer("pager", of: "alerts", unacked: 1, acked: $1)
    },
    Situation(
        "a full queue with priorities drops its most urgent messages", "critical queue-full alerts",
        saying: "drops its most urgent"
    ) {
        $0.queue("alerts", ["x-max-length": 3, "x-max-priority": 9], ready: 3, unacked: 1, acked: $1, unread: $1 * 2)
        $0.consumer("pager", of: "alerts", unacked: 1, acked: $1)
    },
    Situation(
        "messages leave a queue without a TTL", "warning messages-disappear mail",
        saying: "5.0 messages/s disappear without an ack"
    ) {
        $0.consumed("mail", ready: 300, unacked: 1, acked: $1 * 5, unread: $1 * 5)
    },
    Situation("a TTL of a day does not explain a backlog of a minute", "warning messages-disappear mail") {
        $0.consumed("mail", ["x-message-ttl": 86_400_000], ready: 300, unacked: 1, acked: $1 * 5, unread: $1 * 5)
    },
    Situation("messages that a monitor gets and puts back are not rejected", "warning slow-consumers inbox") {
        $0.queue("inbox", ready: 1 + $1 * 2, returned: $1 * 2)
    },
    Situation(
        "a delay queue expires before its messages", "warning queue-expires wait",
        saying: "will expire with 8 delayed messages", minutes: 3
    ) { scene, _ in
        scene.queue("wait", delay(900, to: "jobs").merging(["x-expires": 240_000]) { $1 }, ready: 8)
        scene.consumed("jobs")
    },
    Situation("a purge is no loss") {
        $0.consumed(
            "mail", ["x-message-ttl": 3_600_000], ready: $1 < 100 ? 9_000 : 0, unacked: 1, acked: $1 * 5,
            unread: $1 < 100 ? 0 : 9_000)
    },
    Situation(
        "messages expire before their turn", "critical messages-expire quotes",
        saying: "12 messages/s expire unread and are lost"
    ) {
        $0.consumed("quotes", ["x-message-ttl": 60_000], ready: 1_200, unacked: 10, acked: $1 * 8, unread: $1 * 12)
    },
    // A TTL holds the backlog at the publish rate times that time, so it drifts with the rate.
    Situation("the backlog drifts upwards while most messages expire", "critical messages-expire codes") {
        $0.consumed("codes", ["x-message-ttl": 30_000], ready: 80 + $1 / 15, unacked: 1, acked: $1, unread: $1 * 2)
    },
    Situation("the backlog grows while a few messages expire", "warning slow-consumers codes") {
        $0.consumed("codes", ready: 80 + $1 * 20, unacked: 1, acked: $1, unread: $1)
    },
    Situation(
        "a delay queue's key names no queue", "critical messages-expire wait",
        saying: "the dead-letter queue gone does not exist"
    ) {
        $0.queue("wait", delay(5, to: "gone"), ready: 10, unread: $1 * 2 + 100)
    },
    Situation("a delay queue works") {
        $0.queue("wait", delay(5, to: "jobs"), ready: 10, unread: $1 * 2)
        $0.consumed("jobs", acked: $1 * 2, unread: -$1 * 2)
    },
    Situation("a long expiration holds back short ones", "warning blocked-delay later", saying: "back 9 messages") {
        scene, _ in
        scene.queue("later", deadLetters(to: "jobs"), ready: 10)
        scene.consumed("jobs")
    },
    Situation(
        "rejected messages have no route", "critical dead-letters-lost billing",
        saying: "2.0 messages/s are rejected and lost: the dead-letter exchange dlx does not exist"
    ) {
        $0.consumed("billing", ["x-dead-letter-exchange": "dlx"], acked: $1 * 8, rejected: $1 * 2)
    },
    Situation(
        "a new policy has taken the TTL from a retry queue", "warning no-consumer jobs.retry",
        saying: "another policy overrides retry"
    ) {
        $0.queue("jobs.retry", ready: $1, more: ["policy": "limits"])
        $0.policies = [
            PolicyInfo(
                vhost: "/", name: "retry", pattern: "retry$",
                definition: ["message-ttl": 20_000, "dead-letter-exchange": ""]),
            PolicyInfo(vhost: "/", name: "limits", pattern: ".*", priority: 9, definition: ["max-length": 500_000]),
        ]
    },
    Situation(
        "a dead-letter queue fills", "warning dead-letters-arriving billing.dlq",
        saying: "rejected by billing (20% of its messages)"
    ) {
        $0.consumed("billing", deadLetters(to: "billing.dlq"), acked: $1 * 8, rejected: $1 * 2)
        $0.queue("billing.dlq", ready: $1 * 2, unread: -$1 * 2)
    },
    Situation("a batch was rejected at once") {
        $0.consumed("pay", deadLetters(to: "pay.dlq"), acked: $1, rejected: $1 < 60 ? 0 : 500)
        $0.queue("pay.dlq", ready: $1 < 60 ? 0 : 500, unread: $1 < 60 ? 0 : -500)
    },
    Situation("a work queue with a name like an error queue's loses its worker", "warning no-consumer failed-payments")
    {
        $0.queue("failed-payments", ready: max(0, $1 - 20), acked: min($1, 20))
        if $1 <= 20 { $0.consumer("notifier", of: "failed-payments", acked: $1) }
    },
    Situation("dead letters are old") {
        $0.consumed("billing", deadLetters(to: "billing.dlq"), acked: $1 * 8)
        $0.queue("billing.dlq", ready: 57, unread: -57)
    },
    Situation("at-least-once dead letters cannot leave", "warning dead-letters-kept-back payslips") {
        let arguments: Fields = [
            "x-queue-type": "quorum", "x-dead-letter-exchange": "dlx", "x-dead-letter-strategy": "at-least-once",
            "x-overflow": "reject-publish",
        ]
        $0.queue(
            "payslips", arguments, acked: $1 * 9, rejected: $1,
            more: ["messages": .integer($1), "messages_dlx": .integer($1)])
        $0.consumer("worker", of: "payslips", acked: $1 * 9, other: $1)
    },
    Situation(
        "the same messages are retried for ever", "warning endless-retries hooks", saying: "loop through hooks.retry"
    ) {
        $0.consumed("hooks", deadLetters(to: "hooks.retry"), rejected: $1 * 3, unread: -$1 * 3)
        $0.queue("hooks.retry", delay(10, to: "hooks"), ready: 30, unread: -30)
    },
    Situation(
        "one of two queues with a shared delay queue retries for ever", "warning endless-retries hooks",
        saying: "4 messages loop through retry"
    ) {
        $0.consumed("hooks", deadLetters(to: "retry"), rejected: 4 + $1 * 2 / 5, unread: -$1 * 2 / 5)
        $0.consumed("mail", deadLetters(to: "retry"), acked: $1 * 30, rejected: 30 + $1 * 3, unread: -$1 * 3)
        $0.queue("retry", ["x-message-ttl": 10_000, "x-dead-letter-exchange": ""], ready: 34, unread: -34)
    },
    Situation(
        "messages wait in a queue that expires", "warning queue-expires orders.dlq",
        saying: "it will expire with 12 messages within 4m"
    ) { scene, _ in scene.queue("orders.dlq", ["x-expires": 600_000], ready: 12) },
    Situation("queues for results, events and devices expire with their messages") { scene, _ in
        for name in ["3f2a9c1e-77b0-3c41-9d2e-5a6b7c8d9e0f", "web.celery.pidbox", "mqtt-subscription-valveqos1"] {
            scene.queue(name, ["x-expires": 600_000], ready: 3)
        }
        scene.exchange("celery.pidbox", "fanout", to: ["web.celery.pidbox"])
        scene.queue("quotes", ["x-expires": 600_000, "x-message-ttl": 500_000], ready: 3)
    },
    Situation("Dramatiq retries every task", "warning endless-retries default", saying: "nearly every task fails") {
        $0.consumed("default", acked: $1 * 4)
        $0.queue("default.DQ", unacked: $1, acked: $1 * 3)
        $0.consumer("scheduler", of: "default.DQ", prefetch: 8_000, unacked: $1, acked: $1 * 3)
    },
    Situation("Dramatiq delays as many tasks as it runs at once") {
        $0.consumed("default", acked: $1)
        $0.queue("default.DQ", unacked: $1)
        $0.consumer("scheduler", of: "default.DQ", prefetch: 8_000, unacked: $1)
    },
    Situation("Symfony rejects a message after it has published a copy") {
        $0.polled("messages", acked: $1 * 4, rejected: $1)
        $0.exchange("delays", in: $1, out: $1)
    },
    Situation(
        "Symfony gives up, and has no queue for failed messages", "critical dead-letters-lost messages",
        saying: "after their last retry"
    ) {
        $0.polled("messages", rejected: $1 * 4, givenUp: $1)
        $0.exchange("delays", in: $1 * 3, out: $1 * 3)
    },
    Situation("retries succeed") {
        $0.consumed("hooks", deadLetters(to: "hooks.retry"), acked: $1 * 10, rejected: $1, unread: -$1)
        $0.queue("hooks.retry", delay(10, to: "hooks"), ready: 10, unread: -10)
    },
]

/// A server that answers two requests a second through the default exchange, which counts the replies as dropped.
private func reply(_ scene: inout Scene, _ seconds: Int) {
    scene.channel("server", ["publish": seconds * 2, "drop_unroutable": seconds * 2], more: ["consumer_count": 1])
    scene.exchange("", in: seconds * 4, out: seconds * 2)
    scene.vhostCounts = ["drop_unroutable": seconds * 2]
}

private let clients: [Situation] = [
    Situation(
        "a key matches no binding", "critical unroutable shop",
        saying: "drops 3.0/s from checkout as unroutable: no binding matches"
    ) {
        $0.consumed("orders", acked: $1 * 5)
        $0.exchange("shop", to: ["orders"], in: $1 * 8, out: $1 * 5)
        $0.channel("checkout", ["publish": $1 * 8, "drop_unroutable": $1 * 3])
        $0.vhostCounts = ["drop_unroutable": $1 * 3]
    },
    Situation("no consumer wants some topics", "warning unroutable bus", saying: "this may be intended") {
        $0.consumed("builds", acked: $1)
        $0.exchange("bus", "topic", to: ["builds"], in: $1 * 3, out: $1)
        $0.vhostCounts = ["drop_unroutable": $1 * 2]
    },
    Situation(
        "a subscriber comes back without its binding", "warning lost-binding mailer",
        saying: "lost its binding to events"
    ) {
        $0.consumed("mailer", acked: $1 < 100 ? $1 : 0)
        $0.queue("ledger", acked: $1)
        $0.exchange(
            "events", "fanout", to: $1 < 100 ? ["mailer", "ledger"] : ["ledger"], in: $1, out: $1 + min($1, 100))
    },
    // Seen on RabbitMQ 4.3.6: a queue that was declared 2 s after its deletion began with 3 publishes and 3 acks.
    Situation(
        "a subscriber comes back without its binding, and its new queue is credited with the old one's last publishes",
        "warning lost-binding mailer", saying: "lost its binding to events"
    ) {
        $0.consumed("mailer", acked: $1 < 100 ? $1 : 3)
        $0.queue("ledger", acked: $1)
        $0.exchange(
            "events", "fanout", to: $1 < 100 ? ["mailer", "ledger"] : ["ledger"], in: $1, out: $1 + min($1, 100))
    },
    Situation("an operator unbinds an idle queue before it is retired") {
        $0.consumed("mailer", acked: 100)
        $0.queue("ledger", acked: $1)
        $0.exchange("events", "fanout", to: $1 < 100 ? ["mailer", "ledger"] : ["ledger"], in: $1, out: $1)
    },
    Situation(
        "a queue with steady traffic is unbound", "warning not-recovered mailer",
        saying: "nothing has been published to it since it was unbound"
    ) {
        $0.consumed("mailer", acked: min($1, 100))
        $0.queue("ledger", acked: $1)
        $0.exchange(
            "events", "fanout", to: $1 < 100 ? ["mailer", "ledger"] : ["ledger"], in: $1, out: $1 + min($1, 100))
    },
    Situation("a worker that polls hangs with a message", "warning work-waits jobs", minutes: 9) {
        let counts = ["publish": 10 + $1, "get": 10, "deliver_get": 10, "ack": 9]
        $0.queue("jobs", ready: $1, unacked: 1, more: ["message_stats": .object(counts.mapValues(JSONValue.integer))])
    },
    Situation(
        "a client has an old password", "warning logins-refused broker", saying: "over amqp091 are being refused, 0.5/s"
    ) {
        $0.readings = [.logins([RefusedLogins(node: "mq-1", protocol: "amqp091", count: $1 / 2)])]
    },
    Situation("a person mistypes a password") {
        $0.readings = [.logins([RefusedLogins(node: "mq-1", protocol: "http", count: min($1 / 10, 3))])]
    },
    Situation("a publisher's exchange was deleted", "warning missing-exchange broker", saying: "are refused, 2") {
        $0.readings = [.nodeCounters([NodeCounters(refused: $1 * 2)])]
    },
    Situation("a publisher starts before its exchange is declared") {
        $0.readings = [.nodeCounters([NodeCounters(published: ["shop": $1 * 2], refused: min($1 / 10, 4))])]
    },
    Situation("a publisher opens a channel for each message") {
        $0.readings = [.nodeCounters([NodeCounters(published: ["shop": $1 * 50], closed: $1 * 50)])]
    },
    Situation("a publisher stays in flow", "warning publisher-held-back import", saying: "flow control") {
        $0.channel("import", ["publish": $1 * 9_000], more: ["state": "flow"])
    },
    Situation("a burst meets flow control") {
        $0.channel("import", ["publish": $1 * 900], more: ["state": $1 % 120 < 30 ? "flow" : "running"])
    },
    Situation("a client polls without a pause", "warning busy-polling reports") {
        $0.channel("reports", ["get_empty": $1 * 2_000])
    },
    Situation("a client polls ten times a second") { $0.channel("reports", ["get_empty": $1 * 10]) },
    Situation("Celery's events have no monitor") {
        $0.exchange("celeryev", "topic", in: $1)
        $0.vhostCounts = ["drop_unroutable": $1]
    },
    Situation("Celery's events come in bursts, which the vhost shows before the exchange does") {
        func events(by time: Int) -> Int { time / 2 + time / 180 * 600 + 5 * max(0, time % 180 - 60) }
        $0.exchange("celeryev", "topic", in: events(by: $1))
        $0.exchange("", in: $1, out: $1)
        $0.vhostCounts = ["drop_unroutable": events(by: $1 + 10)]
    },
    // Seen on RabbitMQ 4.3.6: in a burst of 200 messages, publish_in and publish_out of one reply differed by up to 201.
    Situation("beside Celery's events, an exchange counts a burst in before it counts it out") {
        $0.exchange("celeryev", "topic", in: $1)
        $0.exchange("", in: 200 * ($1 / 120), out: 200 * (max(0, $1 - 10) / 120))
        $0.vhostCounts = ["drop_unroutable": $1]
    },
    Situation("an exchange keeps recent messages for later bindings") {
        $0.exchange("chat", "x-recent-history", in: $1)
        $0.vhostCounts = ["drop_unroutable": $1]
    },
    Situation("RabbitMQ 3.13 counts direct replies as dropped", on: "3.13.7", reply),
    Situation("RabbitMQ 4.3 does not, so such messages are lost", "critical unroutable ", reply),
    Situation("a publisher gets no confirm", "warning unconfirmed checkout", saying: "waits for 37 confirms") {
        scene, _ in
        scene.channel(
            "checkout", ["publish": 537, "confirm": 500], more: ["confirm": true, "messages_unconfirmed": 37])
    },
    Situation(
        "a steady publisher stops, and stays connected", "warning silent-publisher orders",
        saying: "its publisher checkout"
    ) {
        $0.consumed("orders", acked: min($1, 120) * 5)
        $0.channel("checkout", ["publish": min($1, 120) * 5])
    },
    Situation("a job finishes and disconnects") {
        $0.consumed("orders", acked: min($1, 120) * 5)
        if $1 < 120 { $0.channel("import", ["publish": $1 * 5]) }
    },
    Situation("a transaction is never committed", "warning open-transaction clearing", saying: "holds 700 messages") {
        $0.channel("clearing", ["publish": 51], more: ["messages_uncommitted": .integer($1 * 2)])
    },
    Situation("every look finds a transaction open, but each is committed") {
        $0.channel("clearing", ["publish": $1 * 10], more: ["messages_uncommitted": 5])
    },
    Situation("two MQTT clients share an ID", "warning client-id-clash app", saying: "meter-7 keeps reconnecting") {
        $0.connection(
            "port \($1)", client: "meter-7", more: ["protocol": "MQTT 3-1-1", "connected_at": .integer($1 * 1_000)])
    },
    Situation("an MQTT client wakes up once a minute") {
        if $1 % 60 == 0 {
            $0.connection(
                "port \($1)", client: "valve", more: ["protocol": "MQTT 3-1-1", "connected_at": .integer($1 * 1_000)])
        }
    },
    Situation(
        "connections are opened and closed at a high rate", "warning connection-churn broker", saying: "up to 20/s"
    ) {
        $0.overview = ["churn_rates": .object(["connection_created": .integer($1 * 20)])]
    },
    Situation("a client leaks connections", "warning connection-leak api") { scene, now in
        for opened in stride(from: -300, through: now, by: 10) {
            scene.connection("port \(opened)", client: "api", more: ["connected_at": .integer(opened * 1_000)])
        }
    },
    Situation("a pool was opened at once") { scene, _ in
        for number in 0..<40 {
            scene.connection("port \(number)", client: "api", more: ["connected_at": .integer(number)])
        }
    },
    Situation("a client leaks channels", "warning channel-leak api") {
        $0.connection("api", more: ["channels": .integer(200 + $1)])
    },
    Situation("a hundred queues are leaked", "warning queue-leak reply.*", minutes: 3) { scene, now in
        for number in 0..<80 + now / 5 { scene.queue("reply.\(number + 700_000_000)", ready: 1) }
    },
    Situation("reply queues with random names are declared faster than they expire", minutes: 3) { scene, now in
        for number in 0..<80 + now / 5 {
            scene.queue("amq.gen-Zq7xK2mPv9LbT4cWn\(1_000 + number)", ["x-expires": .integer(600_000)])
        }
    },
    Situation(
        "a virtual host is at its limit", "warning limit-reached /", saying: "reached its limit of 20 connections",
        minutes: 1
    ) { scene, _ in
        for number in 0..<20 { scene.connection("client \(number)") }
        scene.readings = [.limits(vhosts: [LimitInfo(owner: "/", name: "max-connections", value: 20)], users: [])]
    },
]

private let stream: JSONValue = .object(["vhost": "/", "name": "log"])

private let surroundings: [Situation] = [
    Situation(
        "a conversion was killed", "critical unfinished-conversion warren.convert.jobs",
        saying: "the conversion or rebuild of jobs"
    ) { scene, _ in
        scene.queue("jobs")
        scene.queue("warren.convert.jobs", ready: 500)
    },
    Situation("a conversion takes long") { scene, _ in
        scene.queue("jobs")
        scene.queue("warren.convert.jobs", ready: 500)
        scene.queue("warren.converting.jobs")
    },
    Situation("the broker does not answer", "critical broker-unreachable broker", minutes: 1) { scene, _ in
        scene.readings = [.contact(failure: "no route")]
    },
    Situation("a node is down with its queue", "critical node-down mq-2", saying: "down; the queue is down", minutes: 1)
    { scene, _ in
        scene.nodes.append(NodeReport(NodeInfo(name: "mq-2"), state: .down))
        scene.queue("orders", more: ["state": "down", "node": "mq-2"])
    },
    Situation(
        "a queue is in a minority while its nodes are running", "critical queue-down orders",
        saying: "most members are unreachable", minutes: 1
    ) { scene, _ in
        scene.queue("orders", more: ["state": "minority", "members": ["mq-1", "mq-2", "mq-3"]])
    },
    Situation("a node cannot reach another", "critical partition mq-1", minutes: 1) { scene, _ in
        scene.nodes = [NodeReport(Scene.node("mq-1"), state: .running)]
        scene.nodes[0].unreachable = ["mq-2"]
    },
    Situation(
        "an alarm blocks a publisher", "critical alarm mq-1", saying: "all publishers are blocked; waits for 1 confirm",
        minutes: 1
    ) { scene, _ in
        scene.nodes = [NodeReport(Scene.node("mq-1", hasAlarm: true), state: .running)]
        scene.channel("checkout", ["publish": 1], more: ["confirm": true, "messages_unconfirmed": 1])
    },
    Situation(
        "a shovel is started again and again", "warning shovel-stopped bridge", saying: "econnrefused", minutes: 1
    ) {
        let state: Fields = $1 % 20 == 0 ? ["state": "terminated", "reason": "econnrefused"] : ["state": "starting"]
        $0.readings = [.shovels([try ShovelInfo(fields: state.merging(["vhost": "/", "name": "bridge"]) { $1 })])]
    },
    Situation(
        "a shovel publishes to an exchange without bindings", "critical shovel-without-target bridge",
        saying: "drops every message"
    ) {
        $0.exchange("events")
        $0.readings = [try shovel(["dest_exchange": "events", "forwarded": .integer($1)])]
    },
    Situation("a local shovel has lost its queue", "warning shovel-without-target bridge", saying: "is stuck") {
        $0.readings = [try shovel(["dest_queue": "gone", "pending": .integer($1)])]
    },
    Situation("a shovel publishes to a queue on another broker") {
        $0.readings = [try shovel(["dest_queue": "remote", "dest_uri": "amqp://lyon", "forwarded": .integer($1)])]
    },
    Situation("the target of a shovel is full", "warning forwarding-refused inbox", saying: "shovel bridge resends") {
        $0.consumed("outbox", unacked: 1, redelivered: $1 * 100)
        $0.queue("inbox", ["x-max-length": 5, "x-overflow": "reject-publish"], ready: 5, unread: $1 * 100)
        $0.readings = [try shovel(["dest_queue": "inbox"])]
    },
    Situation(
        "a shovel's loop reaches the delivery limit", "critical forwarding-refused inbox",
        saying: "until they are dropped", on: "4.2.5"
    ) {
        $0.consumed("outbox", ["x-queue-type": "quorum"], rejected: $1, redelivered: $1 * 20)
        $0.queue("inbox", ["x-max-length": 5, "x-overflow": "reject-publish"], ready: 5, unread: $1 * 21)
        $0.readings = [try shovel(["dest_queue": "inbox"])]
    },
    Situation("the target of a link is full", "warning forwarding-refused inbox", saying: "fill archive with copies") {
        $0.queue("inbox", ["x-max-length": 5, "x-overflow": "reject-publish"], ready: 5, unread: $1 * 100)
        $0.queue("archive", ready: $1 * 100)
        $0.exchange("events", "fanout", to: ["inbox", "archive"])
        let link: Fields = [
            "vhost": "/", "upstream": "lyon", "type": "exchange", "exchange": "events", "status": "running",
        ]
        $0.readings = [.federationLinks([try FederationLink(fields: link)])]
    },
    Situation("a federation link is down", "warning federation-down lyon", minutes: 1) { scene, _ in
        let link = try FederationLink(fields: [
            "vhost": "/", "upstream": "lyon", "type": "exchange", "exchange": "events", "status": "error",
        ])
        scene.readings = [.federationLinks([link])]
    },
    Situation("a reader of a stream falls behind", "warning stream-lag log") {
        $0.queue("log", ["x-queue-type": "stream"], ready: 90_000)
        $0.readings = [.streamReaders([try StreamReader(fields: ["queue": stream, "offset_lag": .integer($1 * 10)])])]
    },
    Situation(
        "retention has overtaken a reader", "critical stream-lag log", saying: "it will skip 8,000 messages", minutes: 1
    ) { scene, _ in
        scene.queue("log", ["x-queue-type": "stream"], ready: 1_000)
        scene.readings = [.streamReaders([try StreamReader(fields: ["queue": stream, "offset_lag": 9_000])])]
    },
    Situation("a reader replays a stream") {
        $0.queue("log", ["x-queue-type": "stream"], ready: 90_000)
        $0.readings = [
            .streamReaders([try StreamReader(fields: ["queue": stream, "offset_lag": .integer(80_000 - $1 * 10)])])
        ]
    },
    Situation("a stream drops a publisher's messages as duplicates", "critical stream-duplicates log") {
        $0.queue("log", ["x-queue-type": "stream"], ready: 175)
        $0.readings = [
            .streamPublishers([
                try StreamPublisher(fields: ["queue": stream, "reference": "gateway", "confirmed": .integer($1 * 4)])
            ])
        ]
    },
    Situation("a stream stores them") {
        $0.queue("log", ["x-queue-type": "stream"], ready: $1 * 4)
        $0.readings = [
            .streamPublishers([
                try StreamPublisher(fields: ["queue": stream, "reference": "gateway", "confirmed": .integer($1 * 4)])
            ])
        ]
    },
]

private let megabyte = 1 << 20

private let resources: [Situation] = [
    Situation(
        "memory stays just below its limit", "warning memory-low mq-1",
        saying: "at 98% of its limit: what holds the bytes is unknown", minutes: 1
    ) { scene, _ in
        scene.use(memory: 980)
    },
    Situation(
        "a queue fills the memory", "warning memory-low mq-1",
        saying: "will reach it in 5m: queues hold 500M; the largest is scans", minutes: 9
    ) {
        $0.use(memory: 170 + $1)
        $0.queue(
            "scans", ["x-queue-type": "quorum"], ready: 1, acked: $1,
            more: ["node": "mq-1", "message_bytes": .integer(500 * megabyte)])
    },
    Situation("memory rises and falls like a sawtooth", minutes: 12) { $0.use(memory: 520 + $1 % 100 * 3) },
    Situation("memory jumps once") { $0.use(memory: $1 < 100 ? 300 : 800) },
    Situation("the disk fills", "warning disk-low mq-1", saying: "will reach it in") {
        $0.use(freeDisk: 1_000 + 3_000 - $1 * 6)
    },
    Situation("a large disk fills slowly") { $0.use(freeDisk: 400_000 - $1 * 6) },
    Situation("descriptors run out", "warning descriptors-low mq-1", saying: "uses 920 of its limit of 1,000") {
        $0.use(descriptors: min(920, 100 + $1 * 4))
    },
    Situation(
        "a certificate expires", "warning certificate-expires mq-1", saying: "for port 5671 expires in 2d", minutes: 1
    ) { scene, _ in
        scene.readings = [
            .certificates([ExpiringCertificate(node: "mq-1", port: 5_671, file: "mq.pem", expiresAt: 2.5 * 86_400)])
        ]
    },
]

private let situations = consumers + losses + clients + surroundings + resources

@Test(
    "a troubled application raises one alarm, which names its cause and lasts; a healthy one raises none",
    arguments: situations)
func rule(situation: Situation) throws {
    let watch = try situation.watch()
    #expect(watch.alarms == situation.alarm.map { [$0] } ?? [])
    // A diagnosis that has not read the broker raises no alarm either.
    if situation.alarm == nil { #expect(watch.diagnosis.log.hasLooked) }
    // An early alarm may become more exact, but none comes twice.
    #expect(
        situation.alarm == nil ? watch.raised.isEmpty : Set(watch.raised).count == watch.raised.count, "\(watch.raised)"
    )
    #expect(situation.words.isEmpty || watch.summary.contains(situation.words), "\(watch.summary)")
    for problem in watch.diagnosis.log.open {
        #expect(!problem.cause.evidence.isEmpty && !problem.cause.remedies.isEmpty)
        #expect((1...Problem.maxFigureWidth).contains(problem.cause.figure.count), "\(problem.cause.figure)")
    }
}

@Test(
    "without the causes, the symptoms alone tell each troubled application from the healthy ones", arguments: situations
)
func symptom(situation: Situation) throws {
    let watch = try situation.watch(findsCauses: false)
    if situation.alarm == nil {
        #expect(watch.diagnosis.log.hasLooked)
        #expect(watch.raised.isEmpty)
    } else {
        #expect(!watch.alarms.isEmpty, "\(watch.raised)")
    }
}

@Test("a short check names a shovel that had lost its target before")
func shovelInPlainCheck() throws {
    var watch = Watch(version: "4.3.6")
    try watch.pass(20) { $0.readings = [try shovel(["dest_queue": "gone", "pending": .integer(20 + $0.time)])] }
    #expect(watch.alarms == ["warning shovel-without-target bridge"])
}

@Test("a local shovel whose definition the user may not read is not checked, unlike one that reports its target")
func shovelWithoutDefinition() throws {
    let local = try ShovelInfo(fields: ["vhost": "/", "name": "local", "state": "running", "src_queue": "outbox"])
    let hidden = try Watch(minutes: 1) { $0.readings = [.shovels([local])] }
    #expect(hidden.verdict.notChecked.map(\.subject) == ["the target of shovel local"])
    let reported = try Watch(minutes: 1) { $0.readings = [try shovel(["dest_queue": "remote"])] }
    #expect(reported.verdict.notChecked.isEmpty)
}

@Test("every kind of problem has a situation")
func everyKind() {
    let named = Set(situations.compactMap { $0.alarm?.split(separator: " ")[1] })
    // Old dead letters are no alarm, and each sign of repeated work has a cause.
    // `MonitorTests` has lost followers and a stopped vhost, from recorded answers.
    // `ChangeTests` has a replaced node, `IdentityTests` two brokers, and `AgeTests` the wait limit.
    // `LifeTests` has lost backlogs, and messages that are unaccounted for. `RefusalTests` has refused clients.
    #expect(
        Problem.Kind.allCases.filter { !named.contains($0.rawValue[...]) } == [
            .twoBrokers, .nodeReplaced, .followersLost, .vhostDown, .waitLimitExceeded, .oldDeadLetters, .workRepeats,
            .backlogLost, .unaccounted, .clientRefused,
        ])
}

/// The actions of the remedies for an alarm, in each situation that raises it. A remedy that is only advice is nil.
private func remedyActions(for alarm: String) throws -> [[Remedy.Action?]] {
    let chosen = situations.filter { $0.alarm?.contains(alarm) == true }
    try #require(!chosen.isEmpty, "no situation raises \(alarm)")
    return try chosen.map { situation in
        let watch = try situation.watch()
        try #require(watch.alarms.first == situation.alarm)
        let line = try #require(watch.verdict.alarms.first)
        return line.remedies.map(\.action)
    }
}

@Test(
    "a poison message, an open transaction and a long task have remedies, but closing the connection is not one",
    arguments: ["redelivery-loop", "open-transaction", "stuck-consumer celery"])
func remedies(alarm: String) throws {
    for actions in try remedyActions(for: alarm) {
        #expect(!actions.isEmpty)
        #expect(!actions.contains(.closeConnection))
    }
}

@Test("a restart, and then closing the connection, are the remedies for a consumer that hangs with several messages")
func remedyForHungConsumer() throws {
    let actions = try #require(try remedyActions(for: "stuck-consumer tasks").first)
    #expect(actions == [nil, .closeConnection, nil])
}
