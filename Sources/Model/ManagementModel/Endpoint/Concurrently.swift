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

/// Makes three requests concurrently.
/// - Throws: The error of the first request in this order that failed.
package func concurrently<First: Sendable, Second: Sendable, Third: Sendable>(
    _ first: @Sendable () async throws(EndpointError) -> First,
    and second: @escaping @Sendable () async throws(EndpointError) -> Second,
    and third: @escaping @Sendable () async throws(EndpointError) -> Third
) async throws(EndpointError) -> (First, Second, Third) {
    let (one, (two, three)) = try await concurrently(first) { () throws(EndpointError) in
        try await concurrently(second, and: third)
    }
    return (one, two, three)
}

extension Collection where Element: Sendable {
    /// Sends a request for each element at the same time. The results are in the order of the elements.
    package func mapAtOnce<Value: Sendable>(
        _ request: @escaping @Sendable (Element) async throws(EndpointError) -> Value
    ) async
        -> [Result<Value, EndpointError>]
    {
        await withTaskGroup(of: (Int, Result<Value, EndpointError>).self) { group in
            for (index, element) in enumerated() {
                group.addTask {
                    do throws(EndpointError) {
                        return (index, .success(try await request(element)))
                    } catch {
                        return (index, .failure(error))
                    }
                }
            }
            var results: [(index: Int, result: Result<Value, EndpointError>)] = []
            for await (index, result) in group { results.append((index, result)) }
            return results.sorted { $0.index < $1.index }.map(\.result)
        }
    }
}
