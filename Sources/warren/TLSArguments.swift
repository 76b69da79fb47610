import ArgumentParser
import Logging
import WarrenEngine
import WarrenLocalCluster
import WarrenServerTLS

/// The options that give a broker ports with TLS.
struct TLSArguments: ParsableArguments {
    @Option(
        name: .customLong("tls-certificate"),
        help: ArgumentHelp(
            "Open ports for AMQPS and HTTPS with this certificate (PEM, followed by any intermediates).",
            valueName: "file"), completion: .file())
    var certificate: String?

    @Option(
        name: .customLong("tls-key"), help: ArgumentHelp("The private key of that certificate.", valueName: "file"),
        completion: .file())
    var key: String?

    @Option(
        name: .customLong("tls-passphrase-file"),
        help: ArgumentHelp("A file whose first line is the passphrase of an encrypted key.", valueName: "file"),
        completion: .file())
    var passphraseFile: String?

    @Option(
        name: .customLong("tls-authorities"),
        help: ArgumentHelp("Ask clients for a certificate signed by one of these CAs.", valueName: "file"),
        completion: .file())
    var authorities: String?

    @Flag(name: .customLong("tls-require-certificate"), help: "Refuse TLS clients that do not present a certificate.")
    var requiresCertificate = false

    @Option(
        name: .customLong("tls-login"),
        help: ArgumentHelp(
            "Offer SASL EXTERNAL, with the user name from this part of the client certificate. Off by default.",
            valueName: "part"))
    var login: LoginOption?

    @Option(
        name: .customLong("amqps-port"),
        help: ArgumentHelp("Like --amqp-port, for TLS; by default 5671.", valueName: "port"))
    var amqpsPort: Int?

    @Option(
        name: .customLong("https-port"),
        help: ArgumentHelp("Like --http-port, for TLS; by default 15671.", valueName: "port"))
    var httpsPort: Int?

    @Option(
        name: .customLong("plain-bind"),
        help: ArgumentHelp(
            "Address of the ports without TLS. With a certificate, they stay on loopback by default.",
            valueName: "address"))
    var plainBind: String?

    func validate() throws {
        if (certificate == nil) != (key == nil) {
            throw ValidationError("--tls-certificate and --tls-key must be used together")
        }
        let optionsNeedingCertificate = [
            ("--tls-passphrase-file", passphraseFile != nil), ("--tls-authorities", authorities != nil),
            ("--amqps-port", amqpsPort != nil), ("--https-port", httpsPort != nil), ("--plain-bind", plainBind != nil),
        ]
        for (name, isGiven) in optionsNeedingCertificate where isGiven && certificate == nil {
            throw ValidationError("\(name) requires --tls-certificate and --tls-key")
        }
        let optionsNeedingAuthorities = [
            ("--tls-require-certificate", requiresCertificate), ("--tls-login", login != nil),
        ]
        for (name, isGiven) in optionsNeedingAuthorities where isGiven && authorities == nil {
            throw ValidationError("\(name) requires --tls-authorities, the CAs that may sign client certificates")
        }
    }

    /// Reads the certificate, the key and the authorities; nil if TLS is not enabled. Failed handshakes and an expired
    /// certificate are reported to the log, if there is one.
    func load(_ log: EventLog?) throws -> ServerTLS? {
        guard let certificate, let key else { return nil }
        let clients = authorities.map {
            TLSOptions.Clients(
                authorities: $0, needCertificate: requiresCertificate, login: login?.part ?? .off)
        }
        let options = TLSOptions(certificate: certificate, key: key, passphraseFile: passphraseFile, clients: clients)
        let tls: ServerTLS
        do {
            tls = try ServerTLS(options) { address, reason in
                log?.record(.connectionClosed(user: "", address: address, reason: reason), of: "tls")
            }
        } catch {
            throw Failure(error.description, .usage)
        }
        if tls.expiry.hasExpired {
            log?.writeAlways(.error, "tls: the certificate in \(certificate) expired at \(tls.expiry.text)")
        }
        return tls
    }
}

/// The values of `--tls-login`.
enum LoginOption: String, ExpressibleByArgument, CaseIterable {
    case distinguishedName = "distinguished-name"
    case commonName = "common-name"
    case off

    var part: TLSOptions.Login {
        switch self {
        case .distinguishedName: .distinguishedName
        case .commonName: .commonName
        case .off: .off
        }
    }
}
