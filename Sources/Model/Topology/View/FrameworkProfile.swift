/// How a messaging framework uses a broker: how it names its objects, how it delays and retries, and where it records
/// the task, the error and the origin of a failed message.
///
/// A profile tells the diagnosis what counts as progress and which drops are intended. It never exempts a queue as a
/// whole.
///
/// ```swift
/// FrameworkProfile.recognizing("default.XQ", as: .errorQueue)?.name  // "Dramatiq"
/// ```
package struct FrameworkProfile: Sendable {
    /// What an object is for. Its name is often the only sign of that.
    package enum Purpose: Sendable {
        /// A queue in which failed messages wait for a person.
        case errorQueue
        /// A queue in which messages wait until they expire, and are then dead-lettered to where they are needed.
        case delayQueue
        /// A delay queue that only gets messages which have failed.
        case retryQueue
        /// A queue whose consumers hold scheduled tasks until these are due. Only its ready messages are waiting.
        case schedulingQueue
        /// A client library whose consumers hold scheduled tasks on any queue.
        case schedulingClient
        /// An exchange whose messages are for an optional monitor, so it is normal for them to be unroutable.
        case optionalEvents
        /// An exchange that gets a copy of each failed message before the original is rejected.
        case retryExchange
        /// An exchange that shows that the framework uses this vhost, so that some queues there may hold its task
        /// results.
        case resultsMarker
    }

    /// A rule that matches the name of a queue, an exchange or a client library. Its text must be in lower case.
    enum NamePart: Sendable {
        case word(String), prefix(String), suffix(String), whole(String)
    }

    /// The part of a message in which a framework records a value.
    package enum Field: Sendable {
        case header(String)
        /// The keys that lead to a string in a JSON body.
        case json([String])
    }

    /// How a failed message names its origin.
    package enum Origin: Sendable {
        case queue(Field)
        /// The field holds the origin's address, in the form `rabbitmq://host/vhost/name`.
        case address(Field)
        case route(exchange: Field, key: Field)
    }

    package let name: String
    var names: [Purpose: [NamePart]] = [:]
    /// The suffix that turns the name of a queue into that of its scheduling queue, which also holds its retries.
    var schedulingSuffix: String?
    /// The suffix that turns the name of a queue into that of the queue for the messages that no consumer wanted. Such
    /// messages do not record where they came from.
    var skippedSuffix: String?

    /// The bytes with which all of the framework's message bodies begin. Only such a body is searched for a
    /// ``Field/json(_:)``.
    package var bodyPrefix: String?
    package var task: Field?
    /// The headers of a message that its consumer retries by publishing it again with the same exchange and key.
    package var retryHeaders: [String] = []
    package var error: Field?
    /// Whether the error is a Python traceback, whose last line has the exception.
    package var isTraceback = false
    package var origin: Origin?

    /// Every profile. The last one belongs to no framework, and has the names that many applications choose.
    package static let all = [
        // Celery, "Message Protocol" and "Configuration and defaults". A worker holds a task with an ETA until it is
        // due.
        FrameworkProfile(
            name: "Celery",
            names: [
                .schedulingQueue: [.word("celery")], .schedulingClient: [.prefix("py-amqp")],
                .delayQueue: [.prefix("celery_delayed_")], .resultsMarker: [.whole("celery.pidbox"), .whole("celery")],
                .optionalEvents: [.prefix("celeryev"), .prefix("celery.pidbox"), .prefix("reply.celery.pidbox")],
            ], task: .header("task"), retryHeaders: ["task", "id"]),
        // Dramatiq, "Advanced Topics": the RabbitMQ broker and its messages.
        FrameworkProfile(
            name: "Dramatiq", names: [.schedulingQueue: [.suffix(".dq")], .errorQueue: [.suffix(".xq")]],
            schedulingSuffix: ".DQ", bodyPrefix: #"{"queue_name""#, task: .json(["actor_name"]),
            error: .json(["options", "traceback"]), isTraceback: true, origin: .queue(.json(["queue_name"]))),
        // Symfony, "Messenger": the AMQP transport, retries and failures.
        FrameworkProfile(
            name: "Symfony Messenger", names: [.retryExchange: [.whole("delays")], .delayQueue: [.prefix("delay_")]]),
        // MassTransit, "Exceptions": error pipe; the constants are in `MessageHeaders`.
        FrameworkProfile(
            name: "MassTransit", names: [.errorQueue: [.suffix("_error"), .suffix("_skipped")]],
            skippedSuffix: "_skipped",
            error: .header("MT-Fault-Message"), origin: .address(.header("MT-Fault-InputAddress"))),
        // NServiceBus, "Message Headers": error forwarding headers; "RabbitMQ Delayed Delivery".
        FrameworkProfile(
            name: "NServiceBus", names: [.delayQueue: [.prefix("nsb.delay-level-"), .prefix("nsb.v2.delay-level-")]],
            error: .header("NServiceBus.ExceptionInfo.Message"), origin: .queue(.header("NServiceBus.FailedQ"))),
        // Rebus, `Rebus.Messages.Headers`: `SourceQueue` and `ErrorDetails`.
        FrameworkProfile(
            name: "Rebus", error: .header("rbs2-error-details"), origin: .queue(.header("rbs2-source-queue"))),
        // Spring AMQP, `RepublishMessageRecoverer`.
        FrameworkProfile(
            name: "Spring AMQP", error: .header("x-exception-message"),
            origin: .route(exchange: .header("x-original-exchange"), key: .header("x-original-routingKey"))),
        // The broker's own log, trace and event exchanges.
        FrameworkProfile(name: "RabbitMQ", names: [.optionalEvents: [.prefix("amq.rabbitmq.")]]),
        common,
    ]

    /// The profile for words that many applications use in queue names, such as "dlq" and "retry". These also cover
    /// EasyNetQ, Spring Cloud Stream, Sneakers and Wolverine.
    private static let common = FrameworkProfile(
        name: "common names",
        names: [
            .errorQueue: [
                "error", "errors", "skipped", "dlq", "dlx", "dead", "deadletter", "deadletters", "failed", "failures",
                "parking", "parkinglot", "parked", "poison", "quarantine",
            ].map(NamePart.word),
            .delayQueue: ["delay", "delayed", "retry", "retries", "wait", "scheduled", "backoff"].map(NamePart.word),
            .retryQueue: ["retry", "retries"].map(NamePart.word),
        ])

    /// The first profile whose naming rules say that an object called `name` serves `purpose`. Case is ignored.
    package static func recognizing(_ name: String, as purpose: Purpose) -> FrameworkProfile? {
        let name = name.lowercased()
        // Splitting bytes is many times faster than splitting characters. Non-ASCII bytes count as letters.
        let letters = UInt8(ascii: "a")...UInt8(ascii: "z")
        func isSeparator(_ byte: UInt8) -> Bool { byte < 0x80 && !letters.contains(byte) }
        lazy var words = name.utf8.split(whereSeparator: isSeparator).map { String(Substring($0)) }
        for (part, profileIndex) in namesByPurpose[purpose] ?? [] {
            let isMatch =
                switch part {
                case .word(let word): words.contains(word)
                case .prefix(let prefix): name.hasPrefix(prefix)
                case .suffix(let suffix): name.hasSuffix(suffix)
                case .whole(let whole): name == whole
                }
            if isMatch { return all[profileIndex] }
        }
        return nil
    }

    /// The name parts of all profiles by purpose, in the order of ``all``, each with the index of its profile. The
    /// table is precomputed because the diagnosis looks up every queue and exchange on each refresh.
    private static let namesByPurpose: [Purpose: [(part: NamePart, profileIndex: Int)]] = {
        var table: [Purpose: [(part: NamePart, profileIndex: Int)]] = [:]
        for (index, profile) in all.enumerated() {
            for (purpose, parts) in profile.names { table[purpose, default: []] += parts.map { ($0, index) } }
        }
        return table
    }()

    /// Whether the name is that of a specific framework's delay queue. A common word such as "retry" is not enough.
    package static func ownsDelayQueue(_ name: String) -> Bool {
        guard let profile = recognizing(name, as: .delayQueue) else { return false }
        return profile.name != common.name
    }

    /// The queue for which a scheduling queue holds tasks, such as "default" for "default.DQ"; nil if the name is not
    /// that of a scheduling queue.
    package static func workQueue(ofSchedulingQueue name: String) -> String? {
        guard let suffix = all.compactMap(\.schedulingSuffix).first(where: name.hasSuffix) else { return nil }
        return String(name.dropLast(suffix.count))
    }

    /// The queue whose skipped messages a queue holds, such as "ship" for "ship_skipped"; nil for any other name.
    package static func workQueue(ofSkippedQueue name: String) -> String? {
        guard let suffix = all.compactMap(\.skippedSuffix).first(where: name.hasSuffix) else { return nil }
        return String(name.dropLast(suffix.count))
    }

    /// The exact names of the exchanges that get the copies of failed messages.
    package static let retryExchanges = (namesByPurpose[.retryExchange] ?? []).compactMap { entry -> String? in
        if case .whole(let name) = entry.part { name } else { nil }
    }

    /// The names that the scheduling queue of a queue may have.
    package static func schedulingQueues(of name: String) -> [String] {
        all.compactMap(\.schedulingSuffix).map { name + $0 }
    }
}

extension FrameworkProfile.Purpose {
    /// Whether any framework's naming rules say that an object called `name` serves this purpose.
    package func matches(_ name: String) -> Bool { FrameworkProfile.recognizing(name, as: self) != nil }
}
