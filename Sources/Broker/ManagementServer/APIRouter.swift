internal import HTTPTypes
internal import Hummingbird
internal import HummingbirdCore

/// Hummingbird's router, with RabbitMQ's rules for names in paths and for methods.
struct APIRouter: Sendable {
    static let methods: [HTTPRequest.Method] = [.get, .head, .put, .post, .delete, .options]
    /// Put before a name in a path, so that the router does not skip the name or take it for a fixed word of a route.
    /// Real names cannot start with it there, because `quotedPlus` percent-encodes this character.
    private static let nameMark = "~"

    private let responder: RouterResponder<APIContext>

    /// Registers every method for each path, so that a method without a route gets a reply that lists the allowed
    /// methods instead of a 404.
    init(_ routes: [APIRoute]) {
        let router = Router(context: APIContext.self)
        for (path, routesOfPath) in Dictionary(grouping: routes, by: \.path) {
            for method in Self.methods {
                // HEAD is answered by the route for GET.
                let routeMethod = method == .head ? .get : method
                let route = routesOfPath.first { $0.method == routeMethod }
                router.on(RouterPath(path), method: method) { _, context -> Response in
                    guard let route else {
                        return Self.allowedMethodsReply(routesOfPath.map(\.method), for: method).response
                    }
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
            // `routedPath` has percent-encoded each segment, and may have put `nameMark` before it. Undo both.
            let encodedValue = String(text.trimmingPrefix(Self.nameMark))
            request.parameters[String(name)] = encodedValue.plusesAsSpaces.percentDecoded
        }
        return request
    }

    /// Runs the route that matches the request, and returns its response.
    /// - Throws: 404 for an unknown path, and the errors of the route.
    func respond(to request: Request, context: APIContext) async throws -> Response {
        var head = request.head
        head.path = Self.routedPath(context.source.request.path, head.method)
        let response = try await responder.respond(to: Request(head: head, body: request.body), context: context)
        // A route throws its 404 instead of returning it, so this one means that no route matches. Replace it with
        // RabbitMQ's 404, which has a JSON body.
        guard response.status != .notFound else { throw APIFailure.notFound }
        return response
    }

    /// Returns the path to pass to the router, with `nameMark` before each name that the router would misread. There
    /// are two such cases. The router skips an empty segment, so `DELETE /api/queues/%2F//contents` would delete the
    /// queue "contents". It also mistakes a name, such as a vhost called "quorum", for the same literal segment of
    /// another route.
    private static func routedPath(_ path: [String], _ method: HTTPRequest.Method) -> String {
        let isThirdSegmentAmbiguous = thirdSegmentOnlyLooksFixed(in: path, method)
        return path.enumerated().map { index, part in
            let looksLikeFixedWord = isThirdSegmentAmbiguous && index == 2
            let needsMark = part.isEmpty || looksLikeFixedWord
            return "/" + (needsMark ? nameMark : "") + part.quotedPlus
        }.joined()
    }

    /// Whether the third segment is a name that is spelt like a fixed word of another route. For example, "quorum" is a
    /// vhost in `/api/queues/quorum/orders`, but a fixed word in `/api/queues/quorum/:vhost/:name/status`. The length
    /// of the path or the method tells the two apart.
    private static func thirdSegmentOnlyLooksFixed(in path: [String], _ method: HTTPRequest.Method) -> Bool {
        // The first segment is "api".
        switch path.dropFirst().prefix(2) {
        // The shortest fixed route, /api/queues/quorum/:vhost/:name/status, has six segments.
        case ["queues", "quorum"]: path.count < 6
        // The fixed route, /api/connections/username/:user, has four segments.
        case ["connections", "username"]: path.count < 4
        case ["users", "bulk-delete"]: method != .post
        case ["users", "without-permissions"]: method != .get && method != .head
        default: false
        }
    }

    /// The reply to OPTIONS, or to a method that the path does not support. Both replies list the supported methods
    /// (RFC 9110 §10.2.1).
    private static func allowedMethodsReply(_ methods: [HTTPRequest.Method], for requestedMethod: HTTPRequest.Method)
        -> APIReply
    {
        var allowedMethods: [HTTPRequest.Method] = methods + [.options]
        if methods.contains(.get) { allowedMethods.insert(.head, at: 0) }
        var reply = requestedMethod == .options ? APIReply(status: 200) : APIFailure.notAllowed.reply
        reply.headers[.allow] = allowedMethods.map(\.rawValue).joined(separator: ", ")
        return reply
    }
}
