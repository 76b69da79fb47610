import WarrenManagementModel

extension Collection where Element: Sendable {
    /// Sends a request for each element at the same time. The results are in the order of the elements.
    func mapAtOnce<Value: Sendable>(_ request: @escaping @Sendable (Element) async throws(EndpointError) -> Value) async
        -> [Result<Value, EndpointError>]
    {
        await withTaskGroup(of: (Int, Result<Value, EndpointError>).self) { group in
            for (place, element) in enumerated() {
                group.addTask {
                    do throws(EndpointError) { return (place, .success(try await request(element))) } catch {
                        return (place, .failure(error))
                    }
                }
            }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }
}
