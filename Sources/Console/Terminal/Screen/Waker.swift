/// Ends a screen's wait from any thread, for example when a job has finished or a new sample has arrived.
///
/// Any number of calls between two waits count as one.
package final class Waker: Sendable {
    let pipe: SelfPipe

    /// - Throws: If the process has run out of file descriptors.
    package init() throws(ScreenError) { pipe = try SelfPipe() }

    /// Makes ``Screen/events(timeout:)`` return: the call that is waiting now, or else the next one.
    package func wake() { SelfPipe.send(0, to: pipe.writeEnd) }
}
