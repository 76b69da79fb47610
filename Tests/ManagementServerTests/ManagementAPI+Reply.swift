import Testing

@testable import ManagementServer

extension ManagementAPI {
    /// Answers a request as a listener does.
    func reply(to request: APIRequest) async -> APIReply {
        do throws(APIFailure) {
            return await reply(to: request, from: try await admit(request))
        } catch {
            return error.reply
        }
    }

    /// Answers a request of the user guest.
    func reply(to method: APIRequest.Method, _ target: String, body: String = "") async throws -> APIReply {
        let login = "Basic Z3Vlc3Q6Z3Vlc3Q="
        return await reply(
            to: try #require(APIRequest(method: method, target: target, authorization: login, body: Array(body.utf8))))
    }
}
