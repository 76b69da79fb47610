import Dispatch
import WarrenPOSIX

extension DispatchSourceSignal {
    /// Starts the source, and returns once every further signal of its `number` is sure to reach it.
    func takeOver(_ number: Int32) {
        // On Linux, Dispatch installs a handler of its own, which ignoring the signal would replace.
        #if !os(Linux)
            signal(number, SIG_IGN)
        #endif
        let registered = DispatchSemaphore(value: 0)
        setRegistrationHandler { registered.signal() }
        resume()
        registered.wait()
    }
}
