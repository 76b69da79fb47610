internal import WarrenPOSIX

/// Manages the file descriptors of this process. A broker stops if its journal cannot open the next file, so
/// connections must leave some descriptors free.
package enum OpenFiles {
    /// The limit that RabbitMQ recommends for production ("Networking and RabbitMQ": 65,536 for some 50,000
    /// connections).
    private static let recommendedLimit: rlim_t = 65_536

    /// Raises the process's limit to what a busy broker needs, as far as the system allows. A limit that is already
    /// higher is not changed.
    package static func raiseLimit() {
        guard var limit = limits else { return }
        #if canImport(Darwin)
            let systemMaximum = min(limit.rlim_max, rlim_t(OPEN_MAX))
        #else
            let systemMaximum = limit.rlim_max
        #endif
        let wantedLimit = min(recommendedLimit, systemMaximum)
        guard limit.rlim_cur < wantedLimit else { return }
        limit.rlim_cur = wantedLimit
        // If the system refuses, the old limit stays, and `hasRoom` uses it.
        _ = setrlimit(resource, &limit)
    }

    /// Whether a new connection with this descriptor can be accepted. The system assigns the lowest free number (POSIX,
    /// "File Descriptor Allocation"), so a high number means that few descriptors are left.
    package static func hasRoom(for descriptor: Int32) -> Bool {
        guard let limit = limits else { return true }
        return rlim_t(descriptor) < limit.rlim_cur - reserve(of: limit.rlim_cur)
    }

    /// The process's limit on descriptors, and how many of them connections may take; nil if the system does not say.
    package static var maxCounts: (files: Int, sockets: Int)? {
        guard let limit = limits?.rlim_cur else { return nil }
        return (files: Int(clamping: limit), sockets: Int(clamping: limit - reserve(of: limit)))
    }

    /// How many descriptors are open; nil if the system does not list them. O(n).
    package static var count: Int? {
        guard let directory = opendir("/dev/fd") else { return nil }
        defer { closedir(directory) }
        var entries = 0
        while readdir(directory) != nil { entries += 1 }
        // Do not count ".", ".." and the descriptor that `opendir` itself has opened.
        return entries - 3
    }

    /// The number of descriptors that are kept free for the files of the nodes, so that connections cannot take them.
    /// It is a sixteenth of the limit, at least `minReserve`, but never more than half of the limit.
    static func reserve(of limit: rlim_t) -> rlim_t { min(max(minReserve, limit / 16), limit / 2) }

    private static let minReserve: rlim_t = 128

    private static var limits: rlimit? {
        var limit = rlimit()
        return getrlimit(resource, &limit) == 0 ? limit : nil
    }

    #if canImport(Glibc)
        private static let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
    #else
        private static let resource = RLIMIT_NOFILE
    #endif
}
