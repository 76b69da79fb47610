extension Task where Failure == Never {
    /// The task's value; nil if it takes too long, or if the caller is cancelled. The task is then cancelled but not
    /// awaited, because it may be waiting for a socket.
    func value(within limit: Duration) async -> Success? {
        let (values, continuation) = AsyncStream<Success>.makeStream()
        Task<Void, Never> { continuation.yield(await value) }
        let timer = Task<Void, any Error> {
            try await Task<Never, Never>.sleep(for: limit)
            continuation.finish()
        }
        defer { timer.cancel() }
        for await value in values { return value }
        cancel()
        return nil
    }
}

/// Runs work to its end, even if the calling task is cancelled.
func uncancelled<Value: Sendable, Failure>(_ work: @escaping @Sendable () async throws(Failure) -> Value)
    async throws(Failure) -> Value
{
    let task = Task { () -> Result<Value, Failure> in
        do throws(Failure) { return .success(try await work()) } catch { return .failure(error) }
    }
    return try await task.value.get()
}
