import Testing
import WarrenManagementModel

/// Errors are sentences a person can act on.
@Suite struct EndpointErrorTests {
    @Test(
        "an error says what happened, to what, and what to do",
        arguments: [
            (
                .unreachable("http://mq:15672", reason: "connection refused"),
                "http://mq:15672 cannot be reached (connection refused); "
                    + "check that the broker and its management API are running"
            ),
            (
                .unreachable("mq", reason: "p is down; start p", atProxy: true),
                "mq cannot be reached: p is down; start p"
            ),
            (
                .unreachable("mq", reason: "the proxy queue"),
                "mq cannot be reached (the proxy queue); check that the broker and its management API are running"
            ),
            (
                .unreachable("mq", reason: .certificate(.untrusted)),
                "mq cannot be reached (its certificate is not trusted); if it was issued by a private CA, use --cacertfile"
            ),
            (
                .unreachable("mq", reason: .certificate(.wrongHost)),
                "mq cannot be reached (its certificate is for another host); "
                    + "check the host name, cacertfile, certfile and keyfile"
            ),
            (
                .timedOut("http://mq:15672", after: .milliseconds(1500)),
                "http://mq:15672 did not finish responding within 1.5 s; it may be overloaded"
            ),
            (
                .forbidden("the list of nodes", tagNeeded: "monitoring"),
                "access to the list of nodes requires the 'monitoring' tag"
            ),
            (
                .forbidden("vhost 'team'", tagNeeded: nil),
                "access to vhost 'team' requires a permission that the user lacks in that vhost"
            ),
            (.notFound("vhost 'team'"), "vhost 'team' does not exist, or is not visible to this user"),
            (
                .refused("deleting queue 'q'", reason: "queue 'q' in vhost '/' not empty"),
                "the broker refused deleting queue 'q': queue 'q' in vhost '/' not empty"
            ),
            (
                .throttled(retryAfter: .seconds(Int64.max)),
                "the broker requires a wait of 9223372036854775807 s before the next request"
            ),
        ] as [(EndpointError, String)])
    func sentences(error: EndpointError, sentence: String) {
        #expect(error.message == sentence)
    }

    @Test("text from a broker cannot carry control characters into the message")
    func controls() {
        let error = EndpointError.server(status: 500, reason: "bad\u{1b}[2J\r\n\u{9b}31m\u{7f}")
        #expect(!error.message.unicodeScalars.contains { $0.properties.generalCategory == .control })
    }
}
