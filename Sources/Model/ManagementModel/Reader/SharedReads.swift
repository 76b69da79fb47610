import Synchronization

/// Lets the parts of one plan ask their own questions, at the same time or in turn, while the broker gets each only once.
///
/// ```swift
/// let plan = try await SharedReads.use(SharedReads()) { try await readPlan(at: endpoint) }
/// ```
///
/// A reply is reused until a change is sent, so work that waits for the broker to change must not share its reads.
package final class SharedReads: Sendable {
    private typealias Read = Task<Result<any Sendable, EndpointError>, Never>

    private static let current = TaskLocal<SharedReads?>(wrappedValue: nil)

    private let reads = Mutex<[String: Read]>([:])
    /// The calls of ``use(_:for:)`` that are under way. A task that outlives them asks the broker itself.
    private let userCount = Atomic(0)

    package init() {}

    /// Does some work whose requests share `reads`. With nil they share nothing, even if the caller's do.
    package static func use<Value, Failure>(
        _ reads: SharedReads?, for work: () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        reads?.userCount.add(1, ordering: .relaxed)
        defer { reads?.userCount.subtract(1, ordering: .relaxed) }
        // `withValue` erases the type of an error.
        let result = await current.withValue(reads) { () -> Result<Value, Failure> in
            do throws(Failure) { return .success(try await work()) } catch { return .failure(error) }
        }
        return try result.get()
    }

    /// The reply to the request that `key` names. It is sent unless the current work has sent it before.
    package static func reply<Reply: Sendable>(
        to key: String, _ send: @escaping @Sendable () async throws(EndpointError) -> Reply
    ) async throws(EndpointError) -> Reply {
        guard let shared = current.get(), shared.userCount.load(ordering: .relaxed) > 0 else { return try await send() }
        let read = shared.reads.withLock { reads in
            if let read = reads[key], !read.isCancelled { return read }
            let read = Read {
                do throws(EndpointError) { return .success(try await send()) } catch { return .failure(error) }
            }
            reads[key] = read
            return read
        }
        let result = await withTaskCancellationHandler {
            await read.value
        } onCancel: {
            read.cancel()
        }
        // Another part of the work may have given up the same request.
        if case .failure(.cancelled) = result, !Task.isCancelled { return try await send() }
        guard let reply = try result.get() as? Reply else { return try await send() }
        return reply
    }

    /// Drops the replies of the current work, because it is changing the broker.
    package static func forget() { current.get()?.reads.withLock { $0 = [:] } }
}
