import WarrenBasics
package import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel

/// The details of one object, as lines under headings: everything that the broker reports about the object, and the
/// objects that belong to it.
package struct ObjectDetail: Sendable {
    package enum Line: Hashable, Sendable {
        case head(String)
        /// A label and its value.
        case figure(String, String, ThemeRole)
        /// A line of a table; it may have a link.
        case row(String, ThemeRole, Link?)
        case empty

        package var link: Link? { if case .row(_, _, let link) = self { link } else { nil } }
    }

    /// What the user can do with a line: open the object that it names, or remove the binding that it shows.
    package struct Link: Hashable, Sendable {
        /// The binding that the line shows, which the user can remove.
        package var binding: BindingInfo?
        package var opens: ObjectRef?

        package init(binding: BindingInfo? = nil, opens: ObjectRef? = nil) {
            self.binding = binding
            self.opens = opens
        }
    }

    package var lines: [Line]
    /// The display name of the object; nil to use its name.
    package var title: String?
    /// Whether the lines need the whole width, so that they must not be arranged in several columns side by side.
    package var needsWholeWidth = false

    /// Starts a new section with a heading, after a blank line.
    package mutating func head(_ text: String) {
        if !lines.isEmpty { lines.append(.empty) }
        lines.append(.head(text))
    }

    /// Adds a value; nil is shown as not provided.
    package mutating func add(_ label: String, _ value: String?, _ role: ThemeRole = .text) {
        lines.append(.figure(label, value ?? Figures.notProvided, value == nil ? .dim : role))
    }

    /// Adds a Boolean value, shown as "yes" or "no".
    package mutating func add(_ label: String, flag: Bool?) { add(label, flag.map { $0 ? "yes" : "no" }) }

    /// Adds a counter with its rate.
    package mutating func add(_ label: String, _ measured: Measured?, _ role: ThemeRole = .text) {
        add(label, measured.map { "\($0.value.grouped)  \(Figures.rate($0.rate))/s" }, role)
    }

    /// Adds a section with one line for each argument, sorted by name.
    package mutating func add(arguments: [String: JSONValue], _ title: String) {
        guard !arguments.isEmpty else { return }
        head(title)
        for (name, value) in arguments.sorted(by: { $0.key < $1.key }) { add(name, "\(value)") }
    }

    /// Adds a "MESSAGES" section, with a line for each counter that the broker reports.
    package mutating func add(_ stats: MessageStats?) {
        guard let stats else { return }
        head("MESSAGES")
        for (label, measured) in [
            ("published", stats.publish), ("confirmed", stats.confirm), ("delivered", stats.deliver),
            ("delivered, auto ack", stats.deliverNoAck), ("basic.get", stats.get),
            ("basic.get, auto ack", stats.getNoAck),
            ("basic.get, empty", stats.getEmpty), ("acknowledged", stats.ack), ("redelivered", stats.redeliver),
            ("returned", stats.returnUnroutable), ("dropped, unroutable", stats.dropUnroutable),
        ] where measured != nil {
            add(label, measured)
        }
    }

    /// Adds a section with one line for each consumer.
    package mutating func add(consumers: [ConsumerInfo]?) {
        guard let consumers else { return }
        head("CONSUMERS \(consumers.count)")
        for consumer in consumers {
            // In AMQP, a prefetch count of 0 means no limit.
            let prefetch = consumer.prefetchCount.map { $0 == 0 ? "∞" : "\($0)" } ?? Figures.notProvided
            let queueText = consumer.queue.map { "of \($0.name)" } ?? ""
            let acks = consumer.ackRequired == false ? "auto ack" : "acks"
            let link = consumer.queue.map { Link(opens: .queue($0)) }
            lines.append(.row("\(consumer.consumerTag)  \(queueText)  prefetch \(prefetch)  \(acks)", .text, link))
        }
    }

    /// Adds a section with one line for each binding. Each line links to the object at the given end of its binding.
    package mutating func add(bindings: [BindingInfo], of total: Int? = nil, _ title: String, _ end: BindingInfo.End) {
        head("\(title) \(total ?? bindings.count)")
        for binding in bindings { lines.append(.row(binding.line(to: end), .text, binding.link(to: end))) }
    }

    package init(lines: [Line] = []) { self.lines = lines }
}

extension BindingInfo {
    /// One end of a binding: the exchange that messages come from, or the queue or exchange that they go to.
    package enum End { case source, destination }

    /// The binding as one line that names the object at `end`, such as "→ queue orders  key eu.#", followed by its
    /// arguments.
    package func line(to end: End) -> String {
        let arguments = arguments.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        let key = routingKey.isEmpty ? "" : "  key \(routingKey)"
        let name =
            switch end {
            case .destination: "→ \(destinationType.rawValue) \(destination)"
            case .source: source.isEmpty ? "← the default exchange" : "← exchange \(source)"
            }
        return name + key + (arguments.isEmpty ? "" : "  " + arguments.joined(separator: " "))
    }

    /// The link for the binding's line in a detail. Bindings of the default exchange cannot be removed, so their link
    /// contains no binding.
    package func link(to end: End) -> ObjectDetail.Link {
        let opens: ObjectRef =
            switch end {
            case .source: .exchange(ObjectID(vhost: vhost, name: source))
            case .destination where destinationType == .exchange:
                .exchange(ObjectID(vhost: vhost, name: destination))
            case .destination: .queue(QueueID(vhost: vhost, name: destination))
            }
        return ObjectDetail.Link(binding: source.isEmpty ? nil : self, opens: opens)
    }
}
