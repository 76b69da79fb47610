internal import HTTPTypes
internal import Hummingbird
internal import HummingbirdCore

/// Hummingbird's router, with RabbitMQ's rules for names in paths and for methods.
struct APIRouter: Sendable {
    static let methods: [HTTPRequest.Method] = [.get, .head, .put, .post, .delete, .options]
    /// A prefix that makes the router treat a path segment as a parameter value. It cannot be confused with part of a
    /// name, because `quotedPlus` percent-encodes this character.
    private static let nameMark = "~"

    private let responder: RouterResponder<APIContext>

    init(_ routes: [APIRoute]) {
        let router = Router(context: APIContext.self)
        for (path, routes) in Dictionary(grouping: routes, by: \.path) {
            for method in Self.methods {
                // HEAD is answered by the route for GET.
                let routeMethod = method == .head ? .get : method
                let route = routes.first { $0.method == routeMethod }
                router.on(RouterPath(path), method: method) { _, context -> Response in
                    guard let route else { return Self.allowedMethodsReply(routes.map(\.method), for: method).response }
                    let request = Self.requestWithParameters(in: context)
                    return try await context.source.api.answer(request, by: route, for: context.account).response
                }
            }
        }
        responder = router.buildResponder()
    }

    /// The context's request, with the decoded values of the route's path parameters.
    private static func requestWithParameters(in context: APIContext) -> APIRequest {
        var request = context.source.request
        for (name, text) in context.parameters {
            request.parameters[String(name)] =
                String(text.trimmingPrefix(Self.nameMark)).replacingPlus.percentDecoded
        }
        return request
    }

    /// - Throws: 404 for an unknown path, and the errors of the route.
    func respond(to request: Request, context: APIContext) async throws -> Response {
        var head = request.head
        head.path = Self.routedPath(context.source.request.path, head.method)
        let response = try await responder.respond(to: Request(head: head, body: request.body), context: context)
        // Routes throw their errors, so this 404 comes from the router. It is replaced, because RabbitMQ's 404 has a
        // body.
        guard response.status != .notFound else { throw APIFailure.notFound }
        return response
    }

    /// Returns the path to pass to the router, with `nameMark` before each name that the router would misread. There
    /// are two such cases. The router skips an empty segment, so `DELETE /api/queues/%2F//contents` would delete the
    /// queue "contents". It also mistakes a name, such as a vhost called "quorum", for the same literal segment of
    /// another route.
    private static func routedPath(_ path: [String], _ method: HTTPRequest.Method) -> String {
        // The third segment is a name, not a fixed word, if the path's length or the method rules out the fixed route.
        let thirdSegmentIsName =
            switch path.dropFirst().prefix(2) {
            case ["queues", "quorum"]: path.count < 6
            case ["connections", "username"]: path.count < 4
            case ["users", "bulk-delete"]: method != .post
            case ["users", "without-permissions"]: method != .get && method != .head
            default: false
            }
        return path.enumerated().map { index, part in
            let looksLikeFixedWord = thirdSegmentIsName && index == 2
            let needsMark = part.isEmpty || looksLikeFixedWord
            return "/" + (needsMark ? nameMark : "") + part.quotedPlus
        }.joined()
    }

    /// The reply to OPTIONS, or to a method that the path does not support. Both replies list the supported methods
    /// (RFC 9110 §10.2.1).
    private static func allowedMethodsReply(_ methods: [HTTPRequest.Method], for requestedMethod: HTTPRequest.Method)
        -> APIReply
    {
        let allowedMethods: [HTTPRequest.Method] = (methods.contains(.get) ? [.head] : []) + methods + [.options]
        var reply = requestedMethod == .options ? APIReply(status: 200) : APIFailure.notAllowed.reply
        reply.headers[.allow] = allowedMethods.map(\.rawValue).joined(separator: ", ")
        return reply
    }
}
