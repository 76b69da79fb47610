internal import Foundation
internal import NIOCore
internal import NIOSSL
internal import WarrenFiles

/// A file of ``TLSOptions`` cannot be used.
package struct TLSFileError: Error, Hashable, CustomStringConvertible {
    /// Names the file, what is wrong with it, and what to do. It never quotes the file's contents.
    package let description: String

    init(_ description: String) { self.description = description }
}

/// The contents of the files of ``TLSOptions`` at one moment, checked and ready for connections.
struct TLSFiles: Sendable {
    /// For TLS 1.2: only suites with forward secrecy and authenticated encryption (RFC 9325 §4.2).
    private static let cipherSuites = "ECDH+AESGCM:ECDH+CHACHA20"
    /// How long a close waits for the client's `close_notify`. The wait is short because it is optional (RFC 8446
    /// §6.1).
    private static let closeWait = TimeAmount.milliseconds(500)

    let context: NIOSSLContext
    let expiry: ServerTLS.Expiry

    /// Reads the files and builds the server's TLS configuration from them. This blocks the calling thread.
    init(_ options: TLSOptions) throws(TLSFileError) {
        let chain = try Self.certificates(in: options.certificate, "certificate")
        var configuration = TLSConfiguration.makeServerConfiguration(
            certificateChain: chain.map { .certificate($0) }, privateKey: .privateKey(try Self.key(options)))
        configuration.minimumTLSVersion = .tlsv12
        configuration.cipherSuites = Self.cipherSuites
        configuration.shutdownTimeout = Self.closeWait
        var authorities: [NIOSSLCertificate] = []
        if let clients = options.clients {
            authorities = try Self.certificates(in: clients.authorities, "authorities")
            configuration.certificateVerification =
                clients.needCertificate ? .noHostnameVerification : .optionalVerification
            // Send the names of the trusted authorities, so that a client with several certificates can pick one.
            configuration.sendCANameList = true
        }
        // Never trust the system's certificate authorities, because anyone can get a certificate from them.
        configuration.trustRoots = .certificates(authorities)
        context = try Self.makeContext(configuration, options)
        expiry = ServerTLS.Expiry(
            certificates: chain.map { Int($0.notValidAfter) }, authorities: authorities.map { Int($0.notValidAfter) })
    }

    /// Creates the context, and explains a failure in terms of the files in `options`.
    private static func makeContext(_ configuration: TLSConfiguration, _ options: TLSOptions) throws(TLSFileError)
        -> NIOSSLContext
    {
        do {
            return try NIOSSLContext(configuration: configuration)
        } catch NIOSSLError.failedToLoadPrivateKey {
            throw TLSFileError(
                "the key in \(options.key) does not fit the first certificate in \(options.certificate). "
                    + "Put the server's own certificate first, and its intermediate certificates behind it")
        } catch {
            throw TLSFileError(
                "the certificate in \(options.certificate) cannot be used for TLS (\(error)). "
                    + "Use one with an RSA or ECDSA key")
        }
    }

    /// Reads the certificates in a PEM file, and throws if there are none. `role` names the file in errors.
    private static func certificates(in path: String, _ role: String) throws(TLSFileError) -> [NIOSSLCertificate] {
        let bytes = try read(path, role)
        do {
            return try NIOSSLCertificate.fromPEMBytes(bytes)
        } catch {
            throw TLSFileError(
                "the \(role) file \(path) holds no certificate, or a damaged one. "
                    + "Use a PEM file, with the line -----BEGIN CERTIFICATE-----")
        }
    }

    /// Reads the private key, and decrypts it if necessary. The error says whether the key is damaged, needs a
    /// passphrase, or has been given the wrong one.
    private static func key(_ options: TLSOptions) throws(TLSFileError) -> NIOSSLPrivateKey {
        let bytes = try read(options.key, "key")
        let passphrase = try options.passphraseFile.map(passphrase)
        do {
            return try NIOSSLPrivateKey(bytes: bytes, format: .pem) { setPassphrase in setPassphrase(passphrase ?? []) }
        } catch {
            // Both PEM forms of an encrypted key have this word in a header (RFC 7468 §11, RFC 1421 §4.6.1.1).
            let isEncrypted = bytes.contains("ENCRYPTED".utf8)
            guard isEncrypted else {
                throw TLSFileError(
                    "the key file \(options.key) holds no private key, or a damaged one. "
                        + "Use a PEM file, with a line such as -----BEGIN PRIVATE KEY-----")
            }
            guard let file = options.passphraseFile else {
                throw TLSFileError(
                    "the key in \(options.key) is encrypted. Put its passphrase into a file, and name that with "
                        + "--tls-passphrase-file")
            }
            throw TLSFileError("the passphrase in \(file) does not open the key in \(options.key)")
        }
    }

    /// The first line of the passphrase file, without its line break.
    private static func passphrase(in path: String) throws(TLSFileError) -> [UInt8] {
        let text = try reading("passphrase") { () throws(FileError) in try TextFile.read(path, allowsPipe: false) }
        let line = text.utf8.prefix { $0 != UInt8(ascii: "\n") && $0 != UInt8(ascii: "\r") }
        // SwiftNIO SSL accepts no other characters.
        guard line.allSatisfy(Unicode.ASCII.isASCII) else {
            throw TLSFileError("the passphrase in \(path) is not ASCII. Encrypt the key with a passphrase that is")
        }
        return Array(line)
    }

    /// Runs `read`, and names the file's `role` in its error.
    private static func reading<Value>(_ role: String, _ read: () throws(FileError) -> Value) throws(TLSFileError)
        -> Value
    {
        do { return try read() } catch { throw TLSFileError("the \(role) file cannot be used: \(error)") }
    }

    private static func read(_ path: String, _ role: String) throws(TLSFileError) -> [UInt8] {
        try reading(role) { () throws(FileError) in try PEMFile.read(path, allowsPipe: false) }
    }
}
