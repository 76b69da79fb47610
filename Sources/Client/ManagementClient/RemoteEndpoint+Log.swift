import NIOCore
import NIOHTTP1
package import WarrenManagementModel

extension RemoteEndpoint {
    /// The last lines of the log, which LavinMQ and Warren give to an administrator. Nil for any other broker or user.
    package func recentLog() async throws(EndpointError) -> [UInt8]? {
        let broker = try await capabilities()
        guard [.lavinMQ, .warren].contains(broker.product), broker.user?.has(.administrator) == true else { return nil }
        let request = HTTPTransport.Request(
            method: .GET, path: "/api/logs", resource: "the log", tagNeeded: "administrator")
        do throws(EndpointError) {
            return Array(try await perform(request).body.readableBytesView)
        } catch let error where error.isUnanswered || error.isLoginRefused {
            throw error
        } catch {
            // An older release has no such path, and a proxy may not pass it on.
            return nil
        }
    }
}
