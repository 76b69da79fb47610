import Management

extension Form {
    /// Reads messages.
    static func getMessages(from queue: QueueID, warning: String, at now: Duration) -> Form {
        Form(
            "Get messages of \(queue.name)", verb: "Get", warning: warning,
            fields: [.suggestion("count", "1"), .choice("then", ["put back", "delete for good"])], at: now
        ) { fields throws(Problem) in
            guard let count = Int(fields[0].text), (1...100).contains(count) else {
                throw Problem(0, "a count from 1 to 100")
            }
            return .getMessages(queue, count: count, mode: fields[1].text == "put back" ? .requeue : .remove)
        }
    }

    /// Publishes a message of a queue again with another body, to the same queue or another one. Everything else in the
    /// message stays the same.
    static func edit(
        _ message: FetchedMessage, in queue: QueueID, _ requeue: RequeueEffect, at now: Duration
    ) throws(Problem) -> Form {
        guard message.payload.count == message.payloadBytes else {
            throw Problem(0, "its body is too long to be edited here")
        }
        guard let text = String(validating: message.payload, as: UTF8.self), Field.holds(text) else {
            throw Problem(0, "its body is no text, or has several lines or tabs, which a field cannot hold")
        }
        let original = MessageSelection.Condition.exactly(
            exchange: message.exchange, routingKey: message.routingKey, body: message.payload)
        return Form(
            "Edit a message of \(queue.name)", verb: "Publish",
            warning: "Published with this body; its headers and properties stay. The old one goes once the new one is "
                + "confirmed. What was read before it may change its order\(requeue.returns).",
            fields: [.text("body", text), .text("to", queue.name), .choice("old one", ["goes", "stays"])], at: now
        ) { fields throws(Problem) in
            if fields[1].text.isEmpty { throw Problem(1, "name the queue it goes to") }
            try check(key: fields[1].text, field: 1)
            return .move(
                MoveOrder(
                    from: queue, to: .queue(fields[1].text), count: 1, keeps: fields[2].text == "stays",
                    selection: MessageSelection([original]), body: Array(fields[0].text.utf8)))
        }
    }

    /// Moves or copies messages: to a queue, through an exchange, or back to where they were dead-lettered from.
    static func move(from queue: QueueID, _ requeue: RequeueEffect, at now: Duration) -> Form {
        let kinds = ["a queue", "an exchange", "their origin"]
        return Form(
            "Move messages of \(queue.name)", verb: "Go",
            warning: "All arrive as they were, but for the broker's counters, CC (then CC-moved) and, in a queue, the "
                + "routing key. Messages with another user's user-id stay. With 'only' or copy, what stays may change "
                + "its order\(requeue.returns).",
            fields: [
                .text("to"), .choice("which is", kinds), .suggestion("count", "all"), .text("only"),
                .choice("do", ["move", "copy"]),
            ], at: now
        ) { fields throws(Problem) in
            let to = fields[0].text
            let target: MoveOrder.Target
            switch fields[1].text {
            case kinds[0]:
                if to.isEmpty { throw Problem(0, "name the queue the messages go to") }
                if to == queue.name { throw Problem(0, "they are in that queue already") }
                target = .queue(to)
            case kinds[1]:
                if to.isEmpty { throw Problem(0, "name the exchange; each message keeps its routing key") }
                target = .exchange(to)
            default:
                if !to.isEmpty { throw Problem(0, "each message knows its own: leave this empty") }
                target = .origin
            }
            try check(key: to, field: 0)
            var order = MoveOrder(from: queue, to: target, count: 0, keeps: fields[4].text == "copy")
            do throws(MessageSelection.Problem) {
                order.selection = try MessageSelection(parsing: fields[3].text)
            } catch {
                throw Problem(3, error.text)
            }
            let limit = order.holdsMessages ? MoveOrder.lookedAtLimit : MoveOrder.all
            guard let count = fields[2].text == "all" ? limit : Int(fields[2].text), (1...limit).contains(count) else {
                throw Problem(2, "all, or a count from 1 to \(Figures.exact(limit))")
            }
            order.count = count
            return .move(order)
        }
    }
}
