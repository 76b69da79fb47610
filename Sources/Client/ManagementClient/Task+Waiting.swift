extension Task where Success == Void, Failure == Never {
    /// Returns when the task has ended, or after `limit`. The task goes on in either case.
    func wait(atMost limit: Duration) async {
        let timer = Task { _ = try? await Task<Never, Never>.sleep(for: limit) }
        Task {
            await value
            timer.cancel()
        }
        await timer.value
    }
}
