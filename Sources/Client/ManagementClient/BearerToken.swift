import Synchronization
package import WarrenManagementModel

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// A token for login, such as an access token of OAuth 2 (https://www.rabbitmq.com/docs/oauth2).
///
/// It is fetched at its first use, again shortly before it expires, and after the broker has refused it. Requests that
/// need a token at the same time share one fetch. Printing or dumping it does not show the token.
package actor BearerToken {
    /// Gets the newest token. The description of an error is shown to the user.
    package typealias Fetch = @Sendable () async throws -> String

    /// A token is fetched again this many seconds before it expires, because the broker's clock may be ahead.
    private static let margin = 10.0
    /// The minimum number of seconds between two fetches. Without it, a source that fails or returns an expired token
    /// would be asked for every request.
    private static let shortestPause = 3.0

    private let fetch: Fetch
    private let now: @Sendable () -> Double
    private var fetching: Task<Result<String, EndpointError>, Never>?
    /// The outcome of the last fetch, when it finished, and when the next one is due, in seconds since 1970.
    private var lastFetch: (result: Result<String, EndpointError>, at: Double, dueAt: Double)?

    /// Creates the token. `fetch` is not called until a token is needed and `first`, if there is one, has been used.
    package init(first: String? = nil, fetch: @escaping Fetch) {
        let unused = Mutex(first)
        let fetchUnlessUnused: Fetch = {
            if let token = unused.withLock({ $0.take() }) { return token }
            return try await fetch()
        }
        self.init(fetch: fetchUnlessUnused) { Date().timeIntervalSince1970 }
    }

    /// `now` gives the seconds since 1970.
    init(fetch: @escaping Fetch, now: @escaping @Sendable () -> Double) {
        self.fetch = fetch
        self.now = now
    }

    /// The token to send. The result of the last fetch is reused, even if it is a failure, until a new fetch is due and
    /// ``shortestPause`` has passed.
    /// - Throws: ``EndpointError/notBegun(_:reason:)`` if the fetch failed or returned an invalid token.
    package func value() async throws(EndpointError) -> String {
        if let lastFetch {
            let isDue = now() >= lastFetch.dueAt
            // If the clock has been set back, the time since the fetch is negative and does not prolong the pause.
            let wasJustFetched = (0..<Self.shortestPause).contains(now() - lastFetch.at)
            if !isDue || wasJustFetched { return try lastFetch.result.get() }
        }
        let task = fetching ?? Task { await renew() }
        fetching = task
        return try await task.value.get()
    }

    /// Fetches a replacement for a token that the broker has refused; nil if the source returns the same token.
    func replacing(_ refusedToken: String) async throws(EndpointError) -> String? {
        // Make the refused token due for renewal at once.
        if lastFetch?.result == .success(refusedToken) { lastFetch?.dueAt = -.infinity }
        let token = try await value()
        return token == refusedToken ? nil : token
    }

    /// Fetches a token and records the outcome in `lastFetch`. The next fetch is due shortly before the token expires,
    /// never if its expiry is unknown, and at once after a failure.
    private func renew() async -> Result<String, EndpointError> {
        var result: Result<String, EndpointError>
        var dueAt = -Double.infinity
        do {
            let token = try await fetch()
            // The token is sent in an HTTP header, so it must not contain characters such as a line break.
            let isPrintableASCII = token.utf8.allSatisfy { (0x21...0x7E).contains($0) }
            if !token.isEmpty, isPrintableASCII {
                result = .success(token)
                dueAt = (Self.expiry(of: token) ?? .infinity) - Self.margin
            } else {
                result = .failure(.notBegun("the login", reason: "the token must be printable ASCII without spaces"))
            }
        } catch {
            result = .failure(.notBegun("the login", reason: "\(error)"))
        }
        lastFetch = (result, now(), dueAt)
        fetching = nil
        return result
    }

    /// When a JSON Web Token expires, in seconds since 1970 (RFC 7519 §4.1.4); nil for any other kind of token. The
    /// signature is not verified here, because the broker does that.
    private static func expiry(of token: String) -> Double? {
        struct Claims: Decodable { let exp: Double }
        let parts = token.split(separator: ".", omittingEmptySubsequences: false)
        // The three parts are the header, the claims and the signature.
        guard parts.count == 3 else { return nil }
        // The claims are in URL-safe base64 without padding (RFC 7515 §2), so convert them to standard base64.
        let base64 = String(parts[1]).replacing("-", with: "+").replacing("_", with: "/")
        let padding = String(repeating: "=", count: (4 - base64.count % 4) % 4)
        let claims = Data(base64Encoded: base64 + padding)
        return claims.flatMap { try? JSONDecoder().decode(Claims.self, from: $0) }?.exp
    }
}

extension BearerToken: Hashable, CustomReflectable {
    package static func == (left: BearerToken, right: BearerToken) -> Bool { left === right }
    package nonisolated func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
    /// An empty mirror, so that `dump` does not show the token.
    package nonisolated var customMirror: Mirror { Mirror(self, children: [:]) }
}
