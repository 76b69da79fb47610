internal import WarrenPOSIX

/// Large pieces of memory directly from the system, which gets them back as soon as they are freed. An allocator would
/// keep freed megabytes for later use, and the process would never look smaller.
enum AnonymousMemory {
    /// Zero-filled memory, page-aligned. If the system has no memory left, the process ends.
    static func allocate(_ byteCount: Int) -> UnsafeMutableRawPointer {
        let memory = mmap(nil, byteCount, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
        guard let memory, memory != MAP_FAILED else {
            fatalError("the system has no \(byteCount) bytes of memory left")
        }
        return memory
    }

    static func free(_ memory: UnsafeMutableRawPointer, _ byteCount: Int) { munmap(memory, byteCount) }
}
