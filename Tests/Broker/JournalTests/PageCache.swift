#if os(Linux)
    import WarrenPOSIX
    import Testing

    /// How many pages of a file are in memory and not on the disk yet; 0 if the system does not tell (`cachestat`, since
    /// Linux 6.5).
    func unwrittenPages(of path: String) throws -> UInt64 {
        // The C library has no function for it, and Swift does not import `syscall`.
        typealias Call = @convention(c) (Int, Int32, UnsafePointer<UInt64>, UnsafeMutablePointer<UInt64>, UInt32) -> Int
        let syscall = unsafeBitCast(try #require(dlsym(nil, "syscall")), to: Call.self)
        let cachestat = 451
        let file = open(path, O_RDONLY)
        try #require(file >= 0)
        defer { close(file) }
        let wholeFile: [UInt64] = [0, 0]
        // Pages in memory, changed ones, those on their way to the disk, and two more numbers.
        var counts = [UInt64](repeating: 0, count: 5)
        return syscall(cachestat, file, wholeFile, &counts, 0) == 0 ? counts[1] + counts[2] : 0
    }
#endif
