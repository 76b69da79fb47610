import WarrenMessagesModel

/// Remembers which write permissions a move has asked the broker about, and limits how far it reads ahead meanwhile. It
/// performs no I/O.
struct PermissionChecks {
    /// During a check, up to this many bytes of messages are read, so that the next one can cover many routing keys.
    private static let maxReadAheadBytes = 4 << 20
    /// The checked permissions are forgotten when there are more than this many.
    private static let maxRemembered = 100_000

    /// Whether the first postponed delivery is waiting for a check.
    private(set) var isRunning = false
    private var checked: Set<WritePermission> = []
    private var bytesReadAhead = 0

    var mayReadAhead: Bool { bytesReadAhead < Self.maxReadAheadBytes }

    func hasChecked(_ permission: WritePermission) -> Bool { checked.contains(permission) }

    /// Returns what to ask about: `required`, and those of the `upcoming` permissions that are unchecked.
    mutating func begin(with required: Set<WritePermission>, upcoming: [WritePermission]) -> Set<WritePermission> {
        if checked.count > Self.maxRemembered { checked.removeAll() }
        isRunning = true
        bytesReadAhead = 0
        return required.union(upcoming.filter { !checked.contains($0) })
    }

    mutating func finish(_ permissions: Set<WritePermission>) {
        checked.formUnion(permissions)
        isRunning = false
    }

    mutating func recordDelivery(bytes: Int) { bytesReadAhead += bytes }
}
