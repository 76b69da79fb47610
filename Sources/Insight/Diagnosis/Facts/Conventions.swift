import WarrenManagementModel

/// What names mean to the frameworks that choose them. Such a name is the only sign of what an object is for.
enum Convention: Sendable {
    /// A queue in which failed messages wait for a person.
    case errorQueue
    /// A queue in which messages wait until they expire.
    case delayQueue
    /// An exchange whose messages are for a monitor that need not run.
    case optionalEvents
    /// A queue or a client whose consumers hold messages for long on purpose: scheduled and prefetched tasks.
    case taskWorker

    private enum Match { case word, prefix }

    private static let table: [(Convention, Match, [String])] = [
        // MassTransit `_error` and `_skipped`, NServiceBus and Rebus `error`, EasyNetQ `Default_Error_Queue`, Spring Cloud
        // Stream `.dlq` and `.parkingLot`, Symfony `failed`, Sneakers `-error`, Wolverine `dead-letter-queue`, Dramatiq `.XQ`.
        (
            .errorQueue, .word,
            [
                "error", "errors", "skipped", "dlq", "dlx", "dead", "deadletter", "deadletters", "failed", "failures",
                "parking", "parkinglot", "parked", "poison", "quarantine", "xq",
            ]
        ),
        // NServiceBus `nsb.v2.delay-level-00`, Celery `celery_delayed_0`, Symfony `delay_…`, Sneakers `-retry`.
        (.delayQueue, .word, ["delay", "delayed", "retry", "retries", "wait", "scheduled", "backoff"]),
        // Celery's events and remote control, and RabbitMQ's own log, trace and event exchanges.
        (.optionalEvents, .prefix, ["celeryev", "celery.pidbox", "reply.celery.pidbox", "amq.rabbitmq."]),
        // Celery holds a task with an ETA until it is due, and connects as py-amqp. Dramatiq does the same on `.DQ`.
        (.taskWorker, .word, ["celery", "dq"]), (.taskWorker, .prefix, ["py-amqp"]),
    ]

    /// Whether a name follows this convention, in upper or lower case.
    func matches(_ name: String) -> Bool {
        let name = name.lowercased()
        // Bytes are split many times faster than characters. Those beyond ASCII count as letters.
        let words = name.utf8.split { $0 < 128 && !(UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0) }.map {
            String(decoding: $0, as: UTF8.self)
        }
        return Self.table.contains { convention, match, texts in
            convention == self && texts.contains { match == .prefix ? name.hasPrefix($0) : words.contains($0) }
        }
    }
}

/// A name with its generated parts replaced by `*`: `reply.*` for `reply.3f2a9c1e-77b0`.
struct NamePattern {
    let text: String
    /// Whether a part is random, and not merely a number that a person may have chosen.
    let isRandom: Bool

    private static let serverNamed = "amq.gen-"

    /// Nil if no part of the name looks generated.
    init?(_ name: String) {
        if name.hasPrefix(Self.serverNamed) {
            (text, isRandom) = (Self.serverNamed + "*", true)
            return
        }
        func isDigit(_ byte: UInt8) -> Bool { (48...57).contains(byte) }
        guard name.utf8.contains(where: isDigit) else { return nil }
        var (pattern, word, generated): ([UInt8], [UInt8], Int) = ([], [], 0)
        for byte in Array(name.utf8) + [0] {
            guard !isDigit(byte), !(97...122).contains(byte | 32), byte < 128 else {
                word.append(byte)
                continue
            }
            if word.contains(where: isDigit) {
                generated += word.count
                // Several such words in a row, as in a UUID, are one part.
                if pattern.dropLast().last == 42 { pattern.removeLast() } else { pattern.append(42) }
            } else if !(word.count == 4 && pattern.dropLast().last == 42 && word.allSatisfy { $0 | 32 <= 102 }) {
                pattern += word
            } else {
                pattern.removeLast()
            }
            pattern.append(byte)
            word = []
        }
        (text, isRandom) = (String(decoding: pattern.dropLast(), as: UTF8.self), generated >= 8)
    }
}
