import WarrenManagementModel

extension Collection where Element: Sendable {
    /// Sends a request for each element at the same time. The results are in the order of the elements.
    func mapAtOnce<Value: Sendable>(_ request: @escaping @Sendable (Element) async throws(EndpointError) -> Value) async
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
