internal import WarrenPOSIX

/// Large blocks of memory that are mapped directly from the operating system, and returned to it as soon as they are
/// freed. An allocator would keep freed blocks for reuse, and the process would never shrink.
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
