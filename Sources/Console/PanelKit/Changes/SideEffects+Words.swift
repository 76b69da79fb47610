package import WarrenChanges

extension SideEffects {
    /// The side effects in whole sentences, the worst first: a low screen cuts the last ones.
    package var sentences: [String] {
        let dropped = overflows.filter { !$0.value.isDeadLettered }
        let about = overflows.values.allSatisfy(\.isExact) ? "" : "about "
        func counts(_ counts: [QueueID: Int], _ sentence: (_ total: String, _ names: String) -> String) -> [String] {
            let names = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map {
                Self.short($0.key.name) + (counts.count > 1 ? " (\($0.value.grouped))" : "")
            }
            let total = about + Figures.messages(Array(counts.values).saturatedSum)
            return counts.isEmpty ? [] : [sentence(total, Figures.some(names))]
        }
        let parts: [[String]] = [
            Self.deleting(exclusiveQueues, "exclusive queue"),
            Self.deleting(autoDeleteQueues, "auto-delete queue"),
            counts(dropped.mapValues(\.count)) { "A length limit drops \($0) from the head of \($1)." },
            counts(overflows.filter(\.value.isDeadLettered).mapValues(\.count)) {
                "A length limit dead-letters \($0) from the head of \($1)."
            },
            counts(refusedDeadLetters) { "A full queue rejects dead letters: \($0) sent to \($1)." },
            counts(deadLetters) { "Dead-letters \($0) to \($1)." },
            Self.deleting(exchanges.map(\.name), "auto-delete exchange"),
            warnings.sorted { $0.key < $1.key }.map { $0.key.sentence(about: Self.list($0.value.sorted())) },
            Self.deleting(bindings.map { "\($0.source) → \($0.destination)" }, "binding"),
        ]
        return parts.flatMap { $0 }
    }

    private static func deleting(_ queues: [QueueInfo], _ noun: String) -> [String] {
        let counts = queues.compactMap(\.messages)
        let messages =
            counts.count < queues.count ? "an unknown number of messages" : Figures.messages(counts.saturatedSum)
        return deleting(queues.map(\.name), noun, " with \(messages)")
    }

    private static func deleting(_ names: [String], _ noun: String, _ contents: String = "") -> [String] {
        names.isEmpty ? [] : ["Also deletes \(names.count.counting(noun))\(contents): \(list(names))."]
    }

    private static func list(_ names: [String]) -> String { Figures.some(names.map(short)) }

    private static func short(_ name: String) -> String { TextWidth.cutMiddle(name, 48) }
}

extension SideEffects.Warning {
    fileprivate func sentence(about names: String) -> String {
        switch self {
        case .unknownOwner: "May delete exclusive queues whose owner the broker does not report: \(names)."
        case .unknownConsumers: "May delete auto-delete queues whose consumers the broker does not report: \(names)."
        case .unknownCount: "A length limit may drop messages from queues with no message count yet: \(names)."
        case .unknownPattern: "A limit may drop messages: the console cannot evaluate the pattern of \(names)."
        case .unknownRoute: "Dead letters whose keys match no binding are dropped: \(names)."
        case .starved(let exchange):
            "\(names) gets no more messages from the consistent-hash exchange \(exchange), although its other binding "
                + "stays listed. Remove that one too, then bind it again."
        case .partition(let superStream):
            "The super stream \(superStream) loses partitions: \(names). Its keys may go to other partitions, out of order."
        case .deadLettersLost: "These queues lose their dead-letter exchange, so dead letters are dropped: \(names)."
        case .alternateLost: "Exchanges lose their alternate exchange, and drop unroutable messages: \(names)."
        case .messagesExpire(let time): "Messages expire after \(Figures.age(.milliseconds(time))) in \(names)."
        case .queueExpires(let time):
            "Queues are deleted with their messages after \(Figures.age(.milliseconds(time))) without use: \(names)."
        case .retention: "Streams discard their oldest segments to meet the new retention: \(names)."
        case .mirrorsEnd: "These queues lose their mirrors, so their messages are then on one node only: \(names)."
        case .appliesToQuorumQueues:
            "Without ha-mode, the policy's other settings also apply to these quorum queues: \(names)."
        case .policyReplaced(let policy): "The policy \(policy) no longer applies to \(names)."
        }
    }
}
