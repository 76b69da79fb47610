/// Makes two requests concurrently.
/// - Throws: The error of the request that failed. If both fail, the error of `first`.
package func concurrently<First: Sendable, Second: Sendable>(
    _ first: @Sendable () async throws(EndpointError) -> First,
    and second: @escaping @Sendable () async throws(EndpointError) -> Second
) async throws(EndpointError) -> (First, Second) {
    // `async let` erases the type of an error, so the error is returned in a `Result`.
    async let secondResult: Result<Second, EndpointError> = {
        do throws(EndpointError) { return .success(try await second()) } catch { return .failure(error) }
    }()
    return (try await first(), try await secondResult.get())
}
