import Dispatch
import Logging
import WarrenLocalCluster
import WarrenPOSIX
import WarrenServerTLS

/// While it exists, SIGHUP reads the TLS files again instead of ending the process.
final class ReloadSignal {
    private let source = DispatchSource.makeSignalSource(signal: SIGHUP, queue: DispatchQueue(label: "warren.reload"))

    init(_ tls: ServerTLS, log: EventLog) {
        source.setEventHandler { @Sendable in
            do {
                try tls.reload()
                log.writeAlways(.info, "tls: reloaded the files; the certificate is valid until \(tls.expiry.text)")
            } catch {
                log.writeAlways(.error, "tls: keeping the old certificate, key and authorities: \(error)")
            }
        }
        source.takeOver(SIGHUP)
    }

    deinit { source.cancel() }
}
