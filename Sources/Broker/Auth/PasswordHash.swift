internal import CWarrenDigest

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// A password as RabbitMQ stores it: four bytes of salt, then the digest of the salt and the password's UTF-8
/// (RabbitMQ, "Credentials and Passwords").
package struct PasswordHash: Hashable, Sendable {
    /// The hash function, by its name in RabbitMQ's API.
    package enum Algorithm: String, Sendable, CaseIterable {
        /// The default.
        case sha256 = "rabbit_password_hashing_sha256"
        /// For definitions from a RabbitMQ that is configured to use SHA-512.
        case sha512 = "rabbit_password_hashing_sha512"
        /// For users that RabbitMQ created before 3.6.
        case md5 = "rabbit_password_hashing_md5"

        fileprivate func digest(of bytes: [UInt8]) -> [UInt8] {
            let longestDigestBytes = 64
            var digest = [UInt8](repeating: 0, count: longestDigestBytes)
            switch self {
            case .sha256: warren_sha256(bytes, bytes.count, &digest)
            case .sha512: warren_sha512(bytes, bytes.count, &digest)
            case .md5: warren_md5(bytes, bytes.count, &digest)
            }
            return Array(digest.prefix(digestBytes))
        }

        private var digestBytes: Int {
            switch self {
            case .sha256: 32
            case .sha512: 64
            case .md5: 16
            }
        }
    }

    private static let saltBytes = 4

    package let algorithm: Algorithm
    private let bytes: [UInt8]

    /// Hashes a password, by default with a random salt.
    package init(password: String, algorithm: Algorithm = .sha256, salt: UInt32 = .random(in: .min ... .max)) {
        let salt = withUnsafeBytes(of: salt.bigEndian) { Array($0) }
        self.algorithm = algorithm
        bytes = salt + algorithm.digest(of: salt + password.utf8)
    }

    /// Reads a hash in base64; nil if it is not base64, or if the algorithm is unknown. An empty hash matches no
    /// password.
    package init?(base64 text: String, algorithm: String) {
        guard let algorithm = Algorithm(rawValue: algorithm), let data = Data(base64Encoded: text) else { return nil }
        self.algorithm = algorithm
        bytes = Array(data)
    }

    /// The hash as it appears in exported definitions.
    package var base64: String { Data(bytes).base64EncodedString() }

    /// Whether `password` matches `hash`. A nil `hash` stands for an unknown user and never matches. The password is
    /// always hashed and every byte is compared, so that the time taken reveals neither user names nor passwords.
    package static func accepts(_ hash: PasswordHash?, password: some Sequence<UInt8>) -> Bool {
        let storedBytes = hash?.bytes ?? []
        let digest = (hash?.algorithm ?? .sha256).digest(of: Array(storedBytes.prefix(saltBytes)) + password)
        let hasValidLength = storedBytes.count == saltBytes + digest.count
        // Without a valid hash, the digest is compared with itself, which takes the same time.
        let expectedDigest = hasValidLength ? storedBytes.dropFirst(saltBytes) : digest[...]
        var differingBits: UInt8 = 0
        for (byte, expectedByte) in zip(digest, expectedDigest) { differingBits |= byte ^ expectedByte }
        return differingBits == 0 && hasValidLength
    }
}
