/// Names that a broker stores, but takes for other names in a request.
extension String {
    /// Why this name cannot be a part of a URL's path; nil if it can.
    ///
    /// RabbitMQ and most proxies remove `.` and `..` from a path, also if they are percent-encoded (RFC 3986 §5.2.4).
    /// The request then means another object: purging the queue `.` deletes the queue `contents`.
    package var urlProblem: String? {
        if isEmpty { return "no URL can address an empty name" }
        return self == "." || self == ".." ? "no URL can address the name '\(self)'" : nil
    }

    /// Why an AMQP method cannot name this queue or exchange; nil if it can. The management API of RabbitMQ makes its
    /// changes with these methods. An import of definitions can create such names.
    package var amqpProblem: String? {
        if isEmpty { return "AMQP takes an empty name for the queue that was declared last" }
        return utf8.contains { $0 == 10 || $0 == 13 }
            ? "RabbitMQ drops line breaks from a name, and would use another object" : nil
    }
}
