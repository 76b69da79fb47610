/// A method and a path of the API, and what answers them: `Route(.get, "/api/queues/:vhost/:name", …)`. A part that
/// begins with ":" stands for any text, which ``APIRequest/parameter(_:)`` returns.
struct Route: Sendable {
    /// Answers a request of this route.
    typealias Answer = @Sendable (ManagementAPI) -> @Sendable (APIRequest) async throws -> APIReply

    let method: APIRequest.Method
    let path: String
    let answer: Answer
    let need: Need
    private let parts: [Substring]

    init(_ method: APIRequest.Method, _ path: String, _ answer: @escaping Answer, needs need: Need = .management) {
        self.need = need
        self.method = method
        self.path = path
        self.answer = answer
        parts = path.split(separator: "/")
    }

    /// The texts that a request's path has in place of the parameters; nil if this is another path.
    func parameters(of request: APIRequest) -> [String: String]? {
        guard request.path.count == parts.count - 1, parts[0] == request.root.rawValue else { return nil }
        var found: [String: String] = [:]
        for (text, part) in zip(request.path, parts.dropFirst()) {
            if part.first == ":" {
                found[String(part.dropFirst())] = text
            } else if text != part {
                return nil
            }
        }
        return found
    }
}

extension [Route] {
    /// The route of a request, and the request with its parameters. Throws 404 for an unknown path, and 405 for a path
    /// that is there with other methods. HEAD is answered as GET, without the body.
    func find(_ request: APIRequest) throws(APIFailure) -> (Route, APIRequest) {
        let method = request.method == .head ? .get : request.method
        var failure = APIFailure.notFound
        for route in self {
            guard let parameters = route.parameters(of: request) else { continue }
            guard route.method == method else {
                failure = .notAllowed
                continue
            }
            var request = request
            request.parameters = parameters
            return (route, request)
        }
        throw failure
    }

    /// The answer to OPTIONS, and to a method that the path does not have: both list its methods (RFC 9110 §10.2.1).
    func listMethods(for request: APIRequest) -> APIReply {
        let methods = filter { $0.parameters(of: request) != nil }.map(\.method)
        let all: [APIRequest.Method] = (methods.contains(.get) ? [.head] : []) + methods + [.options]
        var reply = request.method == .options ? APIReply(status: 200) : APIFailure.notAllowed.reply
        reply.headers.append(("allow", all.map(\.rawValue).joined(separator: ", ")))
        return reply
    }
}
