/// Ends a screen's wait from any thread, for example when a job has finished or a new sample has arrived.
///
/// Any number of calls between two waits count as one.
package final class Waker: Sendable {
    let pipe: SelfPipe

    /// Creates a waker to pass to a screen.
    /// - Throws: If the process may open no more files.
    package init() throws(ScreenError) { pipe = try SelfPipe() }

    /// Ends the wait that is under way, or the next one.
    package func wake() { SelfPipe.send(0, to: pipe.writeEnd) }
}
