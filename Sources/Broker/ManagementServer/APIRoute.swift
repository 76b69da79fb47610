internal import HTTPTypes

/// An HTTP method, a path and their handler, for example `APIRoute(.get, "/api/queues/:vhost/:name", …)`. A path
/// segment that begins with ":" is a parameter, whose value ``APIRequest/parameter(_:)`` returns.
struct APIRoute: Sendable {
    /// Answers a request of this route. This is the type of an unapplied method of `ManagementAPI`, such as
    /// `ManagementAPI.queues`.
    typealias Answer = @Sendable (ManagementAPI) -> @Sendable (APIRequest) async throws -> APIReply

    let method: HTTPRequest.Method
    let path: String
    let answer: Answer
    let need: Precondition

    init(
        _ method: HTTPRequest.Method, _ path: String, _ answer: @escaping Answer, needs need: Precondition = .management
    ) {
        self.need = need
        self.method = method
        self.path = path
        self.answer = answer
    }
}
