/// Some names can be stored by a broker, but are mistaken for other names in a request.
extension String {
    /// Why this name cannot be a part of a URL's path; nil if it can.
    ///
    /// RabbitMQ and most proxies remove `.` and `..` from a path, even if they are percent-encoded (RFC 3986 §5.2.4).
    /// The request then refers to another object: purging the queue `.` (`DELETE …/./contents`) would delete the queue
    /// named `contents`.
    package var urlProblem: String? {
        if isEmpty { return "a URL cannot contain an empty name" }
        return self == "." || self == ".." ? "a URL cannot contain the name '\(self)'" : nil
    }

    /// Why an AMQP method cannot name this queue or exchange; nil if it can. This also limits RabbitMQ's management
    /// API, which uses AMQP methods internally. Such names can still exist, because importing definitions can create
    /// them.
    package var amqpProblem: String? {
        if isEmpty { return "in AMQP, an empty name refers to the last declared queue" }
        let hasLineBreak = utf8.contains { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }
        return hasLineBreak ? "RabbitMQ drops line breaks from a name, and would use another object" : nil
    }
}
