internal import HTTPTypes
internal import Hummingbird
internal import HummingbirdCore
internal import NIOCore

/// Reads the body of a request. Refuses a body that is truncated, too slow or too large, and one that would take the
/// bodies of all current requests over their shared memory limit.
struct BodyReader: RouterMiddleware {
    typealias Context = APIContext

    let bodies: RequestBodies
    /// How long a body may take to arrive. It is limited, because the body holds memory that other requests need.
    let timeout: Duration
    let authentication: BasicAuthentication

    /// Reads the whole body into the context's request and passes the request on. The body's memory stays reserved
    /// until the reply has been produced.
    func handle(
        _ request: Request, context: Context, next: (Request, Context) async throws -> Response
    ) async throws -> Response {
        var body: [UInt8] = []
        defer { bodies.release(body.count) }
        // A client that has sent "Expect: 100-continue" waits for this before it sends the body.
        context.source.inviteBody()
        let deadline = ContinuousClock.now + timeout
        do {
            for try await piece in request.body {
                try reserveMemory(for: piece.readableBytes, after: body.count, until: deadline)
                body += piece.readableBytesView
            }
        } catch {
            throw error as? APIFailure ?? APIFailure.bad("the body ended before its end")
        }
        // A chunked body counts even if it is empty, because its end may have taken a while to arrive.
        let hasBody = !body.isEmpty || request.headers.contains(.transferEncoding)
        guard hasBody else { return try await next(request, context) }
        var context = context
        context.source.request.body = body
        // Authenticate again, because the user may have been changed or deleted while the body was arriving.
        return try await authentication.handle(request, context: context, next: next)
    }

    /// Reserves memory for the next `count` bytes of a body, of which `bytesRead` have arrived so far.
    /// - Throws: 408 after the deadline, 413 if the body is too large, and 503 if other bodies have used up the memory.
    private func reserveMemory(for count: Int, after bytesRead: Int, until deadline: ContinuousClock.Instant) throws {
        guard ContinuousClock.now < deadline else {
            throw APIFailure(status: 408, error: "request_timeout", reason: "the body comes too slowly")
        }
        guard bytesRead + count <= RequestBodies.maxSize else {
            throw APIFailure(
                status: 413, error: "payload_too_large", reason: "a body has up to \(RequestBodies.maxSize) bytes")
        }
        guard bodies.reserve(count) else {
            throw APIFailure(
                status: 503, error: "service_unavailable",
                reason: "the bodies of other requests take all the room there is: try again")
        }
    }
}
