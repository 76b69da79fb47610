internal import HTTPTypes

/// A method and a path of the API, and what answers them: `APIRoute(.get, "/api/queues/:vhost/:name", …)`. A part that
/// begins with ":" stands for any text, which ``APIRequest/parameter(_:)`` returns.
struct APIRoute: Sendable {
    /// Answers a request of this route.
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
